// Eleven power cuts of a synchronous volume whose images are on one kind of file system (cuts.ts):
//   node dist/test/sync/cuts-main.js ext4|xfs|btrfs [--upgrade] [--no-cuts] [--outages]
// `--upgrade` starts with the previous release. It needs root, and `.ci/install drbd file-systems uml`.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { buildOf, currentBuild, previousRelease, releasedCommits } from '../released/build.ts';
import { Cuts } from './cuts.ts';
import { fileSystems } from './drive.ts';
import { enterNamespaces, type Step } from './fleet.ts';
import { manifest, Pair } from './pair.ts';

const { values, positionals } = parseArgs({
  options: {
    upgrade: { type: 'boolean', default: false },
    outages: { type: 'boolean', default: false },
    'no-cuts': { type: 'boolean', default: false },
  },
  allowPositionals: true,
});
const fileSystem = fileSystems.find((one) => one === positionals[0]);
assert.ok(fileSystem, `the argument is one of ${fileSystems.join(', ')}`);
const build = values.upgrade ? await buildOf(releasedCommits[previousRelease]) : currentBuild;
await enterNamespaces();

const pair = new Pair(build);
const cuts = new Cuts(pair);

async function start(): Promise<void> {
  await pair.start(fileSystem);
  await pair.untilAble();
  await pair.client.apply(manifest, { format: 'json' });
  cuts.writer.start();
  await pair.untilMirrored();
}

const steps: readonly Step[] = [
  [`the volume starts on ${fileSystem}`, start],
  ...(values.upgrade ? cuts.upgrade() : []),
  ...(values['no-cuts'] ? [] : cuts.powerCuts()),
  ...(values.outages ? Object.entries(cuts.outages()) : []),
];
await pair.play(steps.map(([name, step]) => [name, () => step().then(() => cuts.assertNothingLost())]));
