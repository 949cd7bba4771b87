// Checks the text of a manifest with the parser of `orion apply`.
//
// This runs while the user types, also in untrusted workspaces, so it never opens the files that a manifest names.

import { posix } from 'node:path';
import { isOrionError } from '../src/lib/errors.ts';
import { parseDocuments } from '../src/model/documents/document.ts';
import { type ParseOptions, readManifests } from '../src/model/manifest/manifest.ts';
import { mistakesIn, mistakeText } from '../src/model/manifest/mistakes.ts';
import { programsOf } from '../src/model/manifest/rules.ts';
import { describeIssue } from '../src/views/issue-text.ts';

/** JSON is parsed as YAML, which gives line numbers. */
export type Format = 'yaml' | 'toml';

export interface Finding {
  /** From 1. */
  readonly line: number;
  readonly severity: 'Error' | 'Warning';
  readonly message: string;
}

/** A longer file is not parsed, since that would block the other extensions. */
const textLengthMax = 1_024 * 1_024;
const unknownDigest = '0'.repeat(64);

const placeholders: ParseOptions = {
  resolvePath: (path = '.') => posix.resolve('/project', path),
  readPage: () => '<html></html>',
  readSource: () => ({ digest: `sha256:${unknownDigest}`, bytes: 0 }),
  readMounted: () => ({ digest: `sha256:${unknownDigest}`, bytes: 1 }),
  readDigest: () => unknownDigest,
  readEnvFile: () => ({}),
};

/** Undefined unless the file is a manifest, by its name or its `apiVersion`. */
export function formatOf(path: string, text: string): Format | undefined {
  const extension = /\.(ya?ml|json|toml)$/i.exec(path)?.[1]?.toLowerCase();
  if (extension === undefined || text.length > textLengthMax) return undefined;
  const isManifest =
    /[/.]orion\.(?:ya?ml|toml)$/i.test(path) || /^[-[{ \t]*"?apiVersion"? *[:=] *["']?orion\//m.test(text);
  if (!isManifest) return undefined;
  return extension === 'toml' ? 'toml' : 'yaml';
}

export function findingsIn(text: string, format: Format): readonly Finding[] {
  try {
    return readManifests(text, format, placeholders).flatMap(({ manifest, document }) =>
      mistakesIn(manifest).map((mistake) => ({
        line: document.lineOf(mistake.path) ?? 1,
        severity: 'Warning',
        message: mistakeText(mistake),
      })),
    );
  } catch (error) {
    if (!isOrionError(error)) throw error;
    if (error.issues.length === 0) return [{ line: 1, severity: 'Error', message: error.message }];
    return error.issues
      .filter(({ message }) => !message.includes(unknownDigest)) // a written sha256 differs from the placeholder
      .map(({ line = 1, ...issue }) => ({ line, severity: 'Error', message: describeIssue(issue) }));
  }
}

/** Empty while the text has a syntax error. */
export function jobsIn(
  text: string,
  format: Format,
): readonly { readonly name: string; readonly line: number }[] {
  try {
    return parseDocuments(text, format).flatMap((document) =>
      programsOf(document.value).flatMap(({ path, fields: { name } }) =>
        path[1] === 'jobs' && typeof name === 'string' ? [{ name, line: document.lineOf(path) ?? 1 }] : [],
      ),
    );
  } catch (error) {
    if (isOrionError(error)) return [];
    throw error;
  }
}
