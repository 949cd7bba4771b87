// What a command loads before it runs: a `get` that pulled in the server would take a second on a small board.

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { expect, test } from 'vitest';

const root = resolve(import.meta.dirname, '../..');

/** Files and packages that `file` loads by static imports of values, and what those load. */
function staticallyLoaded(file: string, seen = new Set<string>()): Set<string> {
  if (seen.has(file)) return seen;
  seen.add(file);
  const text = readFileSync(file, 'utf8');
  for (const [, specifier = ''] of text.matchAll(/^(?:import|export)(?! type)[^;]*?from '([^']+)';/gm)) {
    if (specifier.startsWith('.')) staticallyLoaded(resolve(dirname(file), specifier), seen);
    else seen.add(specifier);
  }
  return seen;
}

const loadedBy = (file: string): readonly string[] =>
  [...staticallyLoaded(resolve(root, file))].map((name) => name.replace(`${root}/`, ''));

test('what runs before the command is known loads no command', () => {
  const loaded = loadedBy('src/programs.ts');
  expect(loaded).toContain('src/cli/commands.ts');
  const commandFiles = loaded.filter((name) => /^export class \w+Command /m.test(textOf(name)));
  expect([
    ...commandFiles,
    ...loaded.filter((name) => /^(clipanion|zod|yaml|ws|smol-toml)$/.test(name)),
  ]).toEqual([]);
});

const textOf = (name: string): string =>
  name.startsWith('src/') ? readFileSync(resolve(root, name), 'utf8') : '';

test.each(['inspect/get', 'inspect/logs', 'services/delete', 'services/scale'])(
  '%s loads neither server, agent nor log',
  (command) => {
    const loaded = loadedBy(`src/cli/commands/${command}.ts`);
    expect(loaded).toContain('src/client/index.ts');
    const heavy = loaded.filter((name) =>
      /^(src\/server\/|agent\/|raft\/|fastify|pino|(classic-)?level|msgpackr|zod|yaml)/.test(name),
    );
    expect(heavy).toEqual([]);
  },
);

test('a peer loads at its start nothing that an idle one does not need', () => {
  const loaded = ['src/cli/commands/cluster/peer-start.ts', 'src/server/main.ts'].flatMap(loadedBy);
  expect(loaded).toContain('fastify');
  const heavy = loaded.filter((name) =>
    /^(@peculiar\/|acme-client|nodemailer|openid-client|prom-client|dns-packet|blessed|agent\/|tui\/|src\/server\/api\/spec\/openapi|src\/protocol\/api\/(api|json-schemas)\.ts)/.test(
      name,
    ),
  );
  expect(heavy).toEqual([]);
});
