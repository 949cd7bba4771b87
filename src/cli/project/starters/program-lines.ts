// A detected program as commented lines of a service in a manifest.

import { stringify } from 'yaml';
import type { Program } from '../../../project/detect/program.ts';

/** A value in one line of YAML. */
export function inline(value: unknown): string {
  const text = stringify(value, {
    collectionStyle: 'flow',
    flowCollectionPadding: !Array.isArray(value),
    blockQuote: false,
    lineWidth: 0,
  }).trim();
  return text.includes('\n') ? JSON.stringify(value) : text;
}

/** In the order in which they are written. */
const comments: Readonly<Record<string, string | undefined>> = {
  dockerfile: 'One node builds the image, and the others get it from the cluster.',
  build: 'Build command. It runs on each node, once per version.',
  runtime:
    'node, bun or deno run `entry`; `command` runs any program, without a shell; `static` serves files.',
  entry: undefined,
  command: undefined,
  args: undefined,
  path: 'A directory within the source.',
  static: undefined,
};

/** What runs, for a manifest in the program's directory. */
export function programLines({ fields, notes }: Program): string {
  const lines = [
    ...notes.map((note) => `# Note: ${note}.`),
    '# Nodes get the files of this directory, except those listed in .gitignore and .orionignore.',
    'source: .',
  ];
  for (const [field, comment] of Object.entries(comments)) {
    if (fields[field] === undefined) continue;
    if (comment !== undefined) lines.push(`# ${comment}`);
    lines.push(`${field}: ${inline(fields[field])}`);
  }
  return lines.map((line) => `      ${line}`).join('\n');
}

/** The variables that the program needs, as entries of `env`. */
export const variableLines = ({ fields }: Program): string =>
  Object.entries(fields['env'] ?? {})
    .map(([name, value]) => `        ${name}: ${inline(value)}\n`)
    .join('');
