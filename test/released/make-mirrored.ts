// Keeps a cluster with a synchronous volume (test/sync/pair.ts), as a power cut of all its machines leaves it:
//   node dist/test/released/make-mirrored.js VERSION
// Writes test/released/mirrored/VERSION.tar.br, for test/sync/released-main.ts. It needs root, and `.ci/install drbd uml`.

import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { enterNamespaces } from '../sync/fleet.ts';
import { type Expected, manifest, Pair } from '../sync/pair.ts';
import { buildOf, isRelease, releasedCommits } from './build.ts';
import { pack } from './home.ts';

const release = process.argv[2] ?? '';
assert.ok(isRelease(release), 'the argument is a released version');
const build = await buildOf(releasedCommits[release]);
await enterNamespaces();

const pair = new Pair(build);
await pair.start();
const client = new (await build.client()).OrionClient({ peers: [pair.peer.api] });
await pair.untilAble();
await client.apply(manifest, { format: 'json' });
const { owner } = await pair.untilMirrored();
assert.deepEqual(await pair.rowsOn(owner), []);
const rows = Array.from({ length: 20 }, (_, id) => id);
await pair.insert(owner, rows);
const expected: Expected = { rows, volume: (await pair.untilMirrored()).volume };
await pair.pullPlugs();

for (const guest of pair.guests) await guest.saveAgentDirectory();
writeFileSync(join(pair.directory, 'expected.json'), JSON.stringify(expected));
const names = ['expected.json', pair.peer.id, ...pair.guests.map(({ name }) => name)];
const bytes = pack(`mirrored/${release}`, names, pair.directory);
rmSync(pair.directory, { recursive: true });
process.stdout.write(`test/released/mirrored holds ${release} now: ${Math.ceil(bytes / 1_024)} KiB\n`);
process.exit(0);
