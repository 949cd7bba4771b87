// The synchronous volume that a release has left (test/released/make-mirrored.ts) works in this build, on real kernels:
//   node dist/test/sync/released-main.js VERSION
// It needs root, and `.ci/install drbd uml`. Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { supportedLevel } from '../../src/model/level.ts';
import type { Volume } from '../../src/model/objects.ts';
import { recover } from '../../src/server/offline/recover.ts';
import { currentBuild, isRelease } from '../released/build.ts';
import { unpack } from '../released/home.ts';
import { enterNamespaces, type Step } from './fleet.ts';
import { agentDirectory } from './guest.ts';
import { type Expected, manifest, Pair } from './pair.ts';

const release = process.argv[2] ?? '';
assert.ok(isRelease(release), 'the argument is a released version');
await enterNamespaces();

const pair = new Pair(currentBuild);
unpack(`mirrored/${release}`, pair.directory);
const expected = JSON.parse(readFileSync(join(pair.directory, 'expected.json'), 'utf8')) as Expected;
const laterRows = [100, 101, 102];

const identityOf = ({ metadata, spec, status }: Volume): unknown => [
  metadata.uid,
  spec,
  status.node,
  status.epoch,
];

const steps: Record<string, Step[1]> = {
  async 'after a migration, the volume continues on its owner with every row, and the mirror keeps its image'() {
    const { dataDir, id } = pair.peer;
    await recover({ configFile: join(pair.directory, 'cluster.toml'), id, dataDir, apply: true });
    await pair.start();
    const { volume, owner, mirror } = await pair.untilMirrored();
    assert.deepEqual(identityOf(volume), identityOf(expected.volume));
    assert.deepEqual(await pair.rowsOn(owner), expected.rows);
    await mirror.run(`ls ${agentDirectory}/volumes/.kept/*/data/db`);
  },

  async 'the level rises, and the manifest is unchanged'() {
    await pair.until(
      'the level is that of this build',
      async () => (await pair.client.cluster()).level?.active === supportedLevel,
    );
    const { changes } = await pair.client.apply(manifest, { format: 'json' });
    assert.deepEqual(new Set(changes.map(({ action }) => action)), new Set(['unchanged']));
  },

  async 'after a pulled plug, the mirror has the rows of both builds'() {
    const { owner, mirror } = await pair.untilMirrored();
    await pair.insert(owner, laterRows);
    await owner.pullPlug();
    pair.peer.start();
    assert.deepEqual(await pair.rowsOn(mirror), [...expected.rows, ...laterRows]);
  },
};

await pair.play(Object.entries(steps));
