// Lists and texts that exceed a limit.

import { expect, test } from 'vitest';
import { z } from 'zod';
import { parseDocuments } from '../../src/model/documents/document.ts';
import { issueMessage } from '../../src/model/documents/issue-message.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { like } from '../wording.ts';

test('a section that is too long names its limit', () => {
  const alerts = Array.from({ length: 201 }, (_, at) => ({ name: `r${at}`, tcp: 'db:9' }));
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'a' },
    spec: { services: [], alerts },
  };
  expect(() => parseManifests(JSON.stringify(manifest), 'json')).toThrow(
    expect.objectContaining({ issues: [{ path: 'spec.alerts', message: like('… too long … 200 …') }] }),
  );
});

const list = z.array(z.int(), 'must be a list').max(2);

test.each<[string, z.ZodType]>([
  ['with a message of its own', list],
  ['in a union', z.union([z.string(), list], 'a text or a list')],
  ['that is transformed in a union', z.union([z.string(), list.transform(String)], 'a text or a list')],
])('so does a list %s', (_, schema) => {
  expect(schema.safeParse([1, 2, 3]).error?.issues.map(issueMessage)).toEqual([like('… too long … 2 …')]);
});

test('the documents of one text share the limit for aliases', () => {
  const document = `a: &a ${'x'.repeat(10_000)}\nb: [${'*a,'.repeat(100)}]\n---\n`;
  expect(parseDocuments(document, 'yaml')).toHaveLength(1);
  expect(() => parseDocuments(document.repeat(3), 'yaml')).toThrow(
    expect.objectContaining({ code: 'TOO_LARGE' }),
  );
});
