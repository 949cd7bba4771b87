// Every field of a manifest has a test of what it does. field-tests.tsv names it: the field, the file, and how the test's name begins.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { manifestRouteSchema } from '../../src/model/manifest/route-schema.ts';
import { manifestPortSchema, manifestServiceSchema } from '../../src/model/manifest/schema.ts';
import { placementSchema } from '../../src/model/scheduling/placement-schema.ts';
import { containerSchema } from '../../src/model/services/container-schema.ts';
import { checkSchema, healthSchema } from '../../src/model/services/health.ts';
import { hookActionSchema, hooksSchema } from '../../src/model/services/hooks.ts';
import { resourceLimitsSchema } from '../../src/model/services/resource-limits.ts';
import { rolloutPolicySchema } from '../../src/model/services/rollout-schema.ts';
import { scaleSchema } from '../../src/model/services/scaling.ts';

const textOf = (file: string): string => readFileSync(join(import.meta.dirname, '../..', file), 'utf8');

const rows = textOf('test/protocol/field-tests.tsv')
  .trimEnd()
  .split('\n')
  .map((line) => line.split('\t') as [string, string, string]);

test('every field of a service or route has a test of its behaviour', () => {
  const within = (prefix: string, { shape }: { shape: object }): string[] =>
    Object.keys(shape).map((field) => `${prefix}.${field}`);
  const fields = [
    ...Object.keys(manifestServiceSchema.shape),
    ...within('ports', manifestPortSchema),
    ...within('container', containerSchema),
    ...within('route', manifestRouteSchema),
    ...within('limits', resourceLimitsSchema),
    ...within('placement', placementSchema),
    ...within('health', healthSchema),
    ...within('check', checkSchema),
    ...within('rollout', rolloutPolicySchema),
    ...within('hooks', hooksSchema),
    ...within('hook', hookActionSchema),
    ...within('scale', scaleSchema),
  ];
  expect(rows.map(([field]) => field).toSorted()).toEqual(fields.toSorted());
});

test.each(rows)('%s: the test is there', (_field, file, name) => {
  expect(textOf(file).replaceAll(/\(\s+'/g, "('")).toContain(`('${name}`);
});
