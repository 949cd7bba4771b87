// Validates a document as an editor would.

import { Ajv } from 'ajv';
import { expect } from 'vitest';
import { parseDocuments } from '../../src/model/documents/document.ts';
import { fileSchema } from '../../src/model/manifest/file-schema.ts';
import { parseManifests as parse } from '../../src/model/manifest/manifest.ts';

const validate = new Ajv({ allowUnionTypes: true }).compile(fileSchema());

export const schemaProblems = (document: unknown): string[] =>
  validate(document)
    ? []
    : (validate.errors ?? []).map(({ instancePath, message }) => `${instancePath} ${message}`);

/** The parser of manifests, which also fails the test if the schema rejects what it accepts. */
export const parseManifests: typeof parse = (text, format, options) => {
  const manifests = parse(text, format, options);
  expect(parseDocuments(text, format).flatMap(({ value }) => schemaProblems(value))).toEqual([]);
  return manifests;
};
