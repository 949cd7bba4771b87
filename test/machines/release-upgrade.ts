// Steps of the scenario `release`: `orion upgrade --cluster` while clients use a service.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Upgrade } from '../../src/features/upgrades/schema.ts';
import { version } from '../../src/model/version.ts';
import { apply, first, machines, onAll, replicasOf, untilResponds } from './fleet.ts';
import { directory, run, share, spawnInNetwork } from './machine.ts';
import { releaseFile } from './release-install.ts';
import type { Scenario } from './scenarios.ts';

const port = 3_100;
const nextBuild = `${version}+0000600d`;

const server = `require("http").createServer((_, response) => response.end("up")).listen(process.env.PORT)`;

/** Asks its URLs until its input ends, over kept and over new connections. */
const client = `let isOver = false, passed = 0;
const failures = [];
process.stdin.resume().on('end', () => (isOver = true));
const ask = async (url, connection) => {
  while (!isOver) {
    const body = await fetch(url, { headers: { connection } }).then((response) => response.text()).catch((error) => String(error.cause));
    if (body === 'up') passed += 1;
    else failures.push(url + ' ' + body);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
};
const askers = process.argv.slice(1).flatMap((url) => [ask(url, 'close'), ask(url, 'keep-alive')]);
Promise.all(askers).then(() => console.log(JSON.stringify({ passed, failures })));`;

export async function startSteady(): Promise<void> {
  const steady = {
    name: 'steady',
    path: '/',
    command: ['node', '-e', server],
    everyNode: true,
    ports: [{ name: 'http', publish: port }],
  };
  await apply(steady);
  await untilResponds(port, 'up');
}

/** No request to the service of {@link startSteady} may fail during `act`. */
export async function underLoad<T>(act: () => Promise<T>): Promise<T> {
  const urls = machines.map(({ address }) => `http://${address}:${port}/`);
  const load = spawnInNetwork(process.execPath, '-e', client, ...urls);
  const output = text(load.stdout);
  const result = await act().finally(() => load.stdin.end());
  const { passed, failures } = JSON.parse(await output) as { passed: number; failures: string[] };
  assert.deepEqual(failures, []);
  assert.ok(passed > 0);
  process.stdout.write(`release: none of ${passed} requests failed\n`);
  return result;
}

/** The tarball of this build under another name, with `prelude` before its program. Returns its path on the machines. */
async function deriveRelease(build: string, prelude = ''): Promise<string> {
  const work = join(directory, 'derived');
  rmSync(work, { recursive: true, force: true });
  mkdirSync(work);
  await run('tar', ['-xzf', releaseFile('tar.gz').replace('/share', share)], work);
  const edit = (file: string, change: (old: string) => string): void =>
    writeFileSync(join(work, 'orion', file), change(readFileSync(join(work, 'orion', file), 'utf8')));
  edit('release.json', (old) => JSON.stringify({ ...(JSON.parse(old) as object), build }));
  edit('dist/src/build-stamp', () => build.slice(-8));
  edit('dist/src/main.js', (old) => old.replace('\n', `\n${prelude}`));
  const pack = 'tar -c orion/release.json $(ls -d orion/* | grep -v release.json) | gzip -1 > "$0"';
  await run('sh', ['-c', pack, join(share, `${build}.tar.gz`)], work);
  return `/share/${build}.tar.gz`;
}

const pids = async (): Promise<unknown> =>
  (await replicasOf('steady')).map(({ spec, status }) => [spec.node, status.pid]);

export const installed = (): Promise<string[]> =>
  onAll((machine) =>
    machine.root(`for unit in peer agent; do readlink /proc/$(systemctl show --value -p MainPID orion-$unit)/exe; done
      readlink /usr/local/bin/orion`),
  );

export const releaseUpgrade: Scenario = () => ({
  'upgrade --cluster and --undo fail no request, and restart no replica': async () => {
    const [file] = await Promise.all([deriveRelease(nextBuild), startSteady()]);
    const before = [await pids(), await installed()];
    await underLoad(() =>
      first.type(`orion upgrade --cluster ${file} --backup before.backup && test -s before.backup`),
    );
    for (const path of (await installed()).join('\n').split('\n')) assert.ok(path.includes(nextBuild), path);
    await first.type('orion exec steady/0 -- npm --version');
    await underLoad(() => first.type('orion upgrade --cluster --undo'));
    assert.deepEqual([await pids(), await installed()], before);
  },

  'a machine whose new peer crashes returns to its release, and the others stay': async () => {
    const before = [await pids(), await installed()];
    const file = await deriveRelease(
      `${version}+00000bad`,
      "if (process.argv[2] === 'peer') process.exit(1);",
    );
    const { isOk, stderr } = await underLoad(() => first.attempt(`orion upgrade --cluster ${file}`));
    assert.match(stderr, /the upgrade stopped: pi-\d: orion-peer crashed.*it runs \S+ again/);
    assert.equal(isOk, false);
    const { status } = JSON.parse(await first.type('orion get upgrade cluster -o json')) as Upgrade;
    assert.deepEqual([status.state, status.done], ['failed', []]);
    assert.deepEqual([await pids(), await installed()], before);
    await first.type('orion delete upgrade cluster && orion delete service steady');
  },
});
