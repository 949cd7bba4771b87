// The command line of the daily benchmark, which docs/internals/benchmarks.md explains.

import { realpathSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { type NamedRow, rowsNamed } from './rows.ts';

const count = z.coerce.number().int().positive();

const optionsSchema = z.object({
  rounds: count.default(3),
  size: z.coerce.number().positive().default(1),
  'file-kib': count.default(4),
  engine: z.enum(['docker', 'podman']).default('docker'),
  disks: z.enum(['memory', 'real']).default('memory'),
  apps: z.coerce.number().int().nonnegative().default(0),
  megabits: count.optional(),
  before: z
    .string()
    .transform((path) => realpathSync(path))
    .optional(),
  remote: z.boolean().default(false),
  keep: z.boolean().default(false),
});

export type Setting = z.infer<typeof optionsSchema> & { readonly rows: readonly NamedRow[] };

export function parseSetting(args: readonly string[]): Setting {
  const typeOf = (name: string): 'boolean' | 'string' =>
    name === 'remote' || name === 'keep' ? 'boolean' : 'string';
  const { values, positionals } = parseArgs({
    args,
    options: Object.fromEntries(
      Object.keys(optionsSchema.shape).map((name) => [name, { type: typeOf(name) }]),
    ),
    allowPositionals: true,
  });
  const options = optionsSchema.parse(values);
  return { ...options, rows: options.keep && positionals.length === 0 ? [] : rowsNamed(positionals) };
}
