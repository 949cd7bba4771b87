// The packages in the daemons' bundles behave like the originals (src/tooling/slim-packages.ts).

import fc from 'fast-check';
import { createRequire } from 'node:module';
import { runInThisContext } from 'node:vm';
import { build, type Plugin, type Rolldown } from 'vite';
import { expect, test } from 'vitest';
import type * as yaml from 'yaml';
import { z } from 'zod';
import { deferPackages, slimSchemas } from '../../src/tooling/slim-packages.ts';

/** Bundles a module with this text, and returns its exports. */
async function bundled<T>(text: string): Promise<T> {
  const entry: Plugin = { name: 'entry', load: (id) => (id === import.meta.filename ? text : undefined) };
  const { output } = (await build({
    configFile: false,
    logLevel: 'silent',
    plugins: [entry, slimSchemas, deferPackages],
    ssr: { noExternal: true },
    build: { ssr: import.meta.filename, write: false, rolldownOptions: { output: { format: 'cjs' } } },
  })) as Rolldown.RolldownOutput;
  const exports = {};
  const run = runInThisContext(`(exports, require) => {${output[0].code}\n}`) as (...args: unknown[]) => void;
  run(exports, createRequire(import.meta.url));
  return exports as T;
}

const { z: slim } = await bundled<{ z: typeof z }>("export { z } from 'zod';");

const samples: Readonly<Record<string, (zod: typeof z) => z.ZodType>> = {
  'a chain of checks': (zod) => zod.string().describe('name').min(2).max(5).regex(/^\w+$/),
  'a format': (zod) => zod.ipv4().max(9).nullable(),
  'a default': (zod) => zod.int().min(0).describe('count').default(1),
  'a part of an enum': (zod) => zod.enum(['a', 'b', 'c']).exclude(['b']).optional().unwrap(),
  'a derived object': (zod) =>
    zod
      .strictObject({ a: zod.int(), b: zod.null() })
      .describe('pair')
      .omit({ b: true })
      .extend({ c: zod.json() })
      .partial(),
  'a discriminated union': (zod) =>
    zod.discriminatedUnion('a', [zod.object({ a: zod.literal(1) }), zod.object({ a: zod.literal(2) })]),
  'a pipe': (zod) =>
    zod
      .array(zod.unknown())
      .transform(({ length }) => length)
      .refine((count) => count > 1),
};

test.each(Object.entries(samples))('%s is described and parsed as without the patches', (_name, create) => {
  create(slim); // The first instance of a class is not delayed.
  const original = create(z);
  expect(slim.toJSONSchema(create(slim), { io: 'input' })).toEqual(z.toJSONSchema(original, { io: 'input' }));
  expect(create(slim).description).toBe(original.description);
  const inputs = fc.oneof(fc.jsonValue(), fc.constantFrom(undefined, 1, 'a', 'abc', '10.0.0.1', { a: 1 }));
  fc.assert(
    fc.property(inputs, (input) => {
      const [actual, expected] = [create(slim).safeParse(input), original.safeParse(input)];
      expect([actual.data, actual.error?.issues]).toEqual([expected.data, expected.error?.issues]);
    }),
  );
});

test('parsing initializes a schema, but not the one that it was derived from', () => {
  slim.string();
  const base = slim.string();
  const derived = base.min(1);
  const initialized = (): boolean[] => [base, derived].map((schema) => Object.hasOwn(schema, '_zod'));
  expect(initialized()).toEqual([false, false]);
  derived.parse('a');
  expect(initialized()).toEqual([false, true]);
});

test('a deferred package works through named imports', async () => {
  const { parse } = await bundled<Pick<typeof yaml, 'parse'>>(
    "import { parse as read } from 'yaml'; export const parse = (text) => read(text);",
  );
  expect(parse('a: 1')).toEqual({ a: 1 });
});

test('a default import of a deferred package fails the build', async () => {
  await expect(
    bundled("import yaml from 'yaml'; export const parse = () => yaml.parse('');"),
  ).rejects.toThrow('only named imports');
});
