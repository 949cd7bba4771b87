// The Compose file that the cluster keeps for an app, when it is larger than a setting.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { keepProject, readProject } from '../../src/cli/commands/services/kept-compose.ts';
import type { OrionClient } from '../../src/client/index.ts';
import type { ComposeDraft } from '../../src/importing/compose/compose.ts';
import { hash128 } from '../../src/lib/hash.ts';
import { limits } from '../../src/lib/limits.ts';
import { temporaryDirectory } from '../agent/rig.ts';

test('a project with 5,000 variables is kept whole', async () => {
  const variables = new Map(
    Array.from({ length: 5_000 }, (_, at) => [`VARIABLE_${at}`, hash128(String(at))]),
  );
  const lines = [...variables.keys()].map((name) => `      ${name}: \${${name}}\n`);
  const [file, text] = [
    join(temporaryDirectory(), 'compose.yaml'),
    `services:\n  web:\n    environment:\n${lines.join('')}`,
  ];
  writeFileSync(file, text);
  const spec = { data: '' };
  const client = {
    get: async () => ({ spec }),
    putSetting: async (_name: string, data: string) => void (spec.data = data),
  } as unknown as OrionClient;
  const data = { composeName: 'big', composeServices: [] };
  const draft = {
    name: 'big',
    files: [file],
    parts: [],
    variables,
    stored: [],
    data,
  } as unknown as ComposeDraft;
  expect(
    await keepProject(client, { draft, manifests: [], isSecure: false, dryRun: async () => {} }),
  ).toBeUndefined();
  expect(spec.data.length).toBeLessThanOrEqual(limits.settingBytesMax);
  const kept = await readProject(client, 'big');
  expect([kept?.files[0]?.text, kept?.variables.length]).toEqual([text, 5_000]);
});
