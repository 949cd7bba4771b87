// Takes a real cluster through healthy and broken states, and records each for agreement.test.ts. It needs restic.
// Run `node dist/test/web/recorded/record.js` after a build.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { collectionOf } from '../../../src/model/kinds.ts';
import type { Status } from '../../../src/views/explain/status.ts';
import { shownKinds } from '../../../src/views/kinds/list.ts';
import { freePorts } from '../../e2e/ports.ts';
import { madeDirectory } from '../../made-directory.ts';
import { notesService, VolumeRig } from '../../volumes/rig.ts';
import { fileOf, type Recording } from './recording.ts';

const [http, https, dns, closed] = await freePorts(4);
const rig = await VolumeRig.start({
  agentArgs: ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`],
});
const { client, cluster } = rig;
const [home = '', other = ''] = cluster.agents.map(({ id }) => id);

/** Records the cluster once its problems are about these objects. */
async function record(name: string, ...subjects: readonly string[]): Promise<void> {
  await cluster.until(`the cluster is ${name}`, async () => {
    const { stdout } = await rig.cli('status', '-o', 'json');
    const { problems, inProgress } = JSON.parse(stdout) as Status;
    if (inProgress.length === 0 && problems.map(({ object }) => object).join() === subjects.join())
      return true;
    throw new Error(stdout);
  });
  const lists = shownKinds
    .filter((kind) => kind !== 'Event')
    .map((kind) => client.listAll(collectionOf(kind)));
  const objects = (await Promise.all(lists)).flatMap(({ items }): Recording['objects'] => items);
  const up = objects.filter((one) => one.kind === 'Node' && one.status.state === 'ready');
  const losses = up.map(
    async ({ metadata }) => [metadata.name, await client.planLoss(metadata.name)] as const,
  );
  const recording: Recording = {
    stats: await client.stats(),
    objects,
    apps: await client.apps(),
    losses: Object.fromEntries(await Promise.all(losses)),
  };
  writeFileSync(fileOf(name), `${JSON.stringify(recording)}\n`);
}

async function saveTarget(repository: string): Promise<void> {
  await rig.apply('setup', [], { backupTargets: [{ name: 'nas', repository, password: 'key' }] });
  await client.testTarget('nas');
}

try {
  await rig.succeeds('node', 'cordon', other);
  for (const app of ['blog', 'shop', 'wiki']) await rig.apply(app, [notesService(app)]);
  for (const app of ['blog', 'shop', 'wiki']) await cluster.untilRuns(app, 1);
  await rig.succeeds('node', 'uncordon', other);
  await record('without-target', 'backuptargets');

  await client.putSecret('key', 'sesame');
  await saveTarget(`rest:http://127.0.0.1:${closed}/`);
  await record('failing-target', 'backuptarget/nas');

  await saveTarget(madeDirectory(join(cluster.directory, 'nas')));
  await client.startBackup();
  await record('without-sheet', 'alert/recovery-sheet-outdated');

  await client.recoverySheet();
  await record('healthy');

  await client.stopApp('shop', { ejecting: true });
  await rig.apply('mail', [{ name: 'mail', script: 'process.exit(1)' }]);
  await record('ejecting-and-crashing', 'app/shop', 'service/mail');

  await client.stopApp('shop');
  await client.stopApp('wiki');
  for (const name of ['blog', 'mail']) await client.delete('services', name);
  await cluster.until('nothing runs', async () => (await cluster.running('wiki')).length === 0);
  await record('stopped-and-deleted');

  await client.startApp('wiki');
  await cluster.untilRuns('wiki', 1);
  await rig.pullPlug(home);
  await rig.untilDown(home);
  await record('machine-down', `node/${home}`);
} finally {
  await rig.stop();
}
