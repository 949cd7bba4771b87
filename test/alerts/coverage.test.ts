// Holds statuses and built-in alerts together. It derives all that a status can show from the schemas and tables of the source, and
// fails for anything that coverage.ts gives neither an alert nor an exemption.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { builtInNames } from '../../src/model/alerts/names.ts';
import { conditionReasons } from '../../src/model/conditions.ts';
import { messageStates } from '../../src/model/jobs/queue-records.ts';
import { objectSchemas } from '../../src/model/objects.ts';
import { replicaReasons } from '../../src/model/services/replica.ts';
import { clusterViewSchema } from '../../src/protocol/api/api.ts';
import { kindNames, kindView } from '../../src/views/kinds/list.ts';
import { coverage } from './coverage.ts';

type Schema = z.core.JSONSchema.JSONSchema;

const keysOf = ({ shows }: { readonly shows: string }): readonly string[] => shows.trim().split(/\s+/);
const listed = new Set(coverage.flatMap(keysOf));

/** A field with such a name needs an entry of its own, wherever it is. */
const telling = /\.(state|phase|reason|message|\w*(error|problem|warning|failure|failed)s?)$/i;

const jsonOf = (schema: z.ZodType): Schema => z.toJSONSchema(schema, { unrepresentable: 'any' });
const isSchema = (value: unknown): value is Schema => typeof value === 'object' && value !== null;

/** Each key that is listed, or that should be. */
function shownBy(schema: Schema, path: string, isWithinListed = false): readonly string[] {
  const variants = [schema.items, schema.anyOf, schema.oneOf].flat().filter(isSchema);
  if (variants.length > 0) return variants.flatMap((one) => shownBy(one, path, isWithinListed));
  const own = listed.has(path) ? [path] : [];
  const isCovered = listed.has(path) || (isWithinListed && !telling.test(path));
  const fields = Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
    isSchema(field) ? shownBy(field, `${path}.${name}`, isCovered) : [],
  );
  if (schema.properties !== undefined) return [...own, ...fields];
  const values = schema.enum?.map((value) => `${path}=${value}`);
  return isCovered ? [...own, ...(values ?? []).filter((one) => listed.has(one))] : (values ?? [path]);
}

const ofStatus = (kind: string, status: z.ZodType): readonly string[] => shownBy(jsonOf(status), kind);
const named = (group: string, names: readonly string[]): readonly string[] =>
  names.map((name) => `${group}=${name}`);

const alertedKinds = new Set(
  coverage.flatMap((entry) => ('exempt' in entry.by ? [] : keysOf(entry).map((key) => key.split('.', 1)[0]))),
);

const shown = new Set([
  ...Object.entries(objectSchemas).flatMap(([kind, { shape }]) => ofStatus(kind, shape.status)),
  ...Object.entries(conditionReasons).flatMap(([type, reasons]) => named(type, reasons)),
  ...named('replica', Object.keys(replicaReasons)),
  ...named('message', messageStates),
  ...named('peer', clusterViewSchema.shape.alarms.unwrap().element.shape.kind.options),
  // The UIs also show problems that follow from other objects.
  ...named(
    'view',
    kindNames.filter((kind) => kindView(kind).problem !== undefined && !alertedKinds.has(kind)),
  ),
]);

test('everything that a status can show has a built-in alert or an exemption in coverage.ts', () => {
  expect([...shown].filter((key) => !listed.has(key))).toEqual([]);
});

test('coverage.ts lists nothing that no status shows', () => {
  expect([...listed].filter((key) => !shown.has(key))).toEqual([]);
});

test('a new phase, a new field, and a problem within a listed field are all found', () => {
  const status = z.object({
    phase: z.enum(['ready', 'stuck']),
    isBroken: z.boolean(),
    pause: z.object({ milliseconds: z.number(), error: z.string() }),
  });
  expect(ofStatus('Volume', status).filter((key) => !listed.has(key))).toEqual([
    'Volume.phase=stuck',
    'Volume.isBroken',
    'Volume.pause.error',
  ]);
});

test('the manual lists every built-in alert', () => {
  const manual = readFileSync(new URL('../../docs/reference/alerts.md', import.meta.url), 'utf8');
  expect(builtInNames.filter((name) => !manual.includes(`\`${name}\``))).toEqual([]);
});
