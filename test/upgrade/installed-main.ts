// Three machines that the previous release has set up and filled (released/samples) become machines of this build, one at a time.
// main.ts runs this in namespaces of its own, since the machines serve routes at ports 80 and 443.
//
// It prints a line for each test: `passed: WHAT`, `failed: WHAT` or `skipped: WHAT`.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { messageOf } from '../../src/lib/errors.ts';
import { supportedLevel } from '../../src/model/level.ts';
import { version } from '../../src/model/version.ts';
import { findProxies } from '../../src/platform/process/proxy-processes.ts';
import { noContainers, TestEngine } from '../agent/containers/engine.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { Watcher } from '../e2e/services.ts';
import {
  type Build,
  buildOf,
  currentBuild,
  previousRelease,
  releasedCommits,
  releasedLevels,
} from '../released/build.ts';
import { type Contents, contentsOf, withHostNetworks } from '../released/contents.ts';
import { clientFor, eventually, type Machine } from '../released/installed.ts';
import { assertManifestUnchanged, publishedUrl } from '../released/samples/basics.ts';
import { probeSamples, usesOf, writeSamples } from '../released/samples/list.ts';
import { Site } from '../released/site.ts';
import { headerIn } from './states.ts';

const write = (line: string): boolean => process.stdout.write(`${line.replaceAll('\n', ' ')}\n`);

const released = await buildOf(releasedCommits[previousRelease]);
const releasedLevel = releasedLevels[previousRelease];
const engine = noContainers() === undefined ? await TestEngine.start() : undefined;
if (engine === undefined) write(`skipped: containers and images: ${noContainers()}`);
const site = new Site(mkdtempSync(join(tmpdir(), 'orion-upgrade-')), previousRelease, engine);
const uses = usesOf(site);
let before: { readonly contents: Contents; readonly replicas: readonly string[] };

try {
  await upgrade();
} finally {
  await site.stop();
  await engine?.remove();
  await removeTestDirectory(site.root);
}
process.exit(0); // Replicas and the proxy end with the namespace.

/** Resolves with false after a failure. */
async function step(title: string, run: () => Promise<void>): Promise<boolean> {
  const startedMs = performance.now();
  const failure = await run().then(() => undefined, messageOf);
  const what = `${title} (${((performance.now() - startedMs) / 1_000).toFixed(1)} s)`;
  write(failure === undefined ? `passed: ${what}` : `failed: ${what}: ${failure.slice(0, 4_000)}`);
  if (failure !== undefined) for (const machine of site.machines) process.stderr.write(`${machine.logs()}\n`);
  return failure === undefined;
}

async function upgrade(): Promise<void> {
  const [first, second, last] = site.machines as [Machine, Machine, Machine];
  let users: Watcher;
  let viewer: string;
  let oldProxies: readonly number[];
  const steps: Record<string, () => Promise<void>> = {
    'the release stores every kind of data': async () => {
      await site.install(released);
      await writeSamples(site, released);
      ({ token: viewer } = await site.client.createToken({ name: 'viewer', role: 'readonly' }));
      before = { replicas: await site.untilReplicas(), contents: await contentsOf(site) };
      await assertIntact(releasedLevel);
      oldProxies = findProxies().map(({ pid }) => pid);
      assert.equal(oldProxies.length, 1);
      users = new Watcher(publishedUrl);
    },
    'the first machine is upgraded': () => switchTo(currentBuild, first, releasedLevel),
    'the second machine is upgraded, and leads': async () => {
      await restart(second, currentBuild);
      await lead(second);
      await assertIntact(releasedLevel);
    },
    'it returns to the release, and leads': async () => {
      await restart(second, released);
      await lead(second);
      await assertIntact(releasedLevel);
    },
    'it is upgraded again': () => switchTo(currentBuild, second, releasedLevel),
    'the last machine is upgraded, and the level is that of this build': () =>
      switchTo(currentBuild, last, supportedLevel),
    'the proxy is replaced, and has served every request': async () => {
      const own = `${version}+${readFileSync(join(dirname(currentBuild.mainFile), 'build-stamp'), 'utf8')}`;
      await eventually('all nodes report a proxy of this build', async () => {
        const { nodes } = await site.client.stats();
        return site.machines.every(({ id }) => nodes[id]?.proxy === own);
      });
      await eventually(
        'the old proxy is gone',
        () => !findProxies().some(({ pid }) => oldProxies.includes(pid)),
      );
      await assertIntact(supportedLevel);
      const { answered, failures } = await users.stop();
      assert.deepEqual(failures, []);
      assert.ok(answered > 0);
    },
    'a token and the command line of the release work': async () => {
      assert.equal((await clientFor({ ...site.access, token: viewer }).whoami()).role, 'readonly');
      await assertManifestUnchanged(site, released);
    },
  };
  // After a failure, later steps could only repeat it, each after a timeout.
  for (const [title, run] of Object.entries(steps)) if (!(await step(title, run))) return;
  for (const [title, use] of uses) await step(title, () => use(site));
  await step('`cluster init --foreground` starts the first machine again', async () => {
    await first.stop();
    await first.start(currentBuild, ['init']);
    await assertSameStates();
  });
}

/**
 * Restarts one unit after the other. The agent is then away only for its own restart, and not for that of the peer and an election:
 * after 10 s, its replicas would be replaced.
 */
async function restart(machine: Machine, build: Build): Promise<void> {
  for (const unit of ['peer', 'agent'] as const) {
    await machine.stopUnit(unit);
    await machine.startUnit(unit, build);
  }
}

async function switchTo(build: Build, machine: Machine, level: number): Promise<void> {
  await restart(machine, build);
  await assertIntact(level);
}

async function lead({ id }: Machine): Promise<void> {
  await eventually(`${id} leads`, async () => {
    if ((await site.client.cluster()).leader === id) return true;
    await site.client.transferLeadership(id);
    return false;
  });
}

/** What must hold whichever builds the machines run. */
async function assertIntact(level: number): Promise<void> {
  await eventually(
    `the level is ${level}`,
    async () => (await site.client.cluster()).level?.active === level,
  );
  await probeSamples(site);
  await assertSameStates();
  assert.deepEqual(await site.untilReplicas(), before.replicas);
  const expected = level === supportedLevel ? withHostNetworks(before.contents) : before.contents;
  assert.deepEqual(await contentsOf(site), expected);
}

async function assertSameStates(): Promise<void> {
  const headerOf = async (machine: Machine): ReturnType<typeof headerIn> =>
    headerIn(Readable.from([await site.download(machine, '/api/backup?consistency=stale')]));
  const hashes = await eventually('all peers have applied the same entries', async () => {
    const headers = await Promise.all(site.machines.map(headerOf));
    return new Set(headers.map(({ index }) => index)).size === 1 && headers.map(({ hash }) => hash);
  });
  assert.equal(new Set(hashes).size, 1, `the states of the peers differ: ${hashes.join(', ')}`);
}
