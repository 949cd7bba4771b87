// Keeps a machine of `orion cluster init` with every kind of data (sample.ts), as a release leaves it:
//   node dist/test/released/make-installed.js VERSION
// Writes test/released/installed/VERSION.tar.br, for test/e2e/released-installed.test.ts. Its keys belong to no other cluster.

import { writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { present } from '../../src/lib/assert.ts';
import { buildOf, releasedCommits } from './build.ts';
import { home, pack, takeHome } from './home.ts';
import { accessTo, clientFor, Machine } from './installed.ts';
import { addPlugin, contentsOf, writeSample } from './sample.ts';
import { stateIn } from './state-in.ts';

const [version, commit] = present(
  Object.entries(releasedCommits).find(([one]) => one === process.argv[2]),
  'the argument is a released version',
);
const build = await buildOf(commit);
const leave = await takeHome();
const machine = new Machine({ root: home.directory, id: home.peerId, address: home.address });
try {
  const output = await machine.start(build, ['init']);
  writeFileSync(
    home.path('recovery.key'),
    present(/\w{7}(-\w{7}){7}/.exec(output)?.[0], 'it prints a recovery key'),
  );
  await machine.stop();
  addPlugin(machine);
  await machine.start(build, ['init']);
  const access = accessTo(home.directory, [machine]);
  await writeSample({ build, root: home.directory, access, hasEngine: false });
  const client = clientFor(access);
  const contents = await contentsOf(client);
  writeFileSync(home.path('home.backup'), await buffer(client.backup()));
  await machine.stop();
  writeFileSync(
    home.path('expected.json'),
    JSON.stringify({ contents, last: await stateIn(`${machine.id}/peer`) }),
  );
  const bytes = pack(`installed/${version}`, [
    machine.id,
    '.config',
    'app',
    'data',
    'home.backup',
    'recovery.key',
    'expected.json',
  ]);
  process.stdout.write(`test/released/installed holds ${version} now: ${Math.ceil(bytes / 1_024)} KiB\n`);
} finally {
  await machine.stop();
  await leave();
}
