// How nodes get a named file when origins, other nodes and leaders fail.

import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { namedFileStep } from '../../../agent/llm/file-step.ts';
import type { NamedFiles } from '../../../agent/llm/named-files.ts';
import type { Launch } from '../../../agent/replicas/step.ts';
import { until } from '../../e2e/until.ts';
import { testCluster } from '../../security/test-cluster.ts';
import { applying } from '../../state/lab.ts';
import { lockedLab } from '../../state/locked-lab.ts';
import { Fleet } from './fleet.ts';
import { MiB, Origin } from './origin.ts';

async function setUp(): Promise<{ fleet: Fleet; origin: Origin; a: NamedFiles; b: NamedFiles }> {
  const fleet = new Fleet();
  return { fleet, origin: await Origin.start(), a: await fleet.add('a'), b: await fleet.add('b') };
}

const stalled = (node: NamedFiles, { sha256, stallAt }: Origin): Promise<boolean> =>
  until('it has all that was sent', () => node.transferOf(sha256)?.progress?.doneBytes === stallAt);

test.each([false, true])(
  'a cut download resumes while another node follows (no ranges: %s)',
  async (isPlain) => {
    const { origin, a, b } = await setUp();
    Object.assign(origin, { isPlain, stallAt: MiB });
    const all = Promise.all([a.get(origin), a.get(origin), b.get(origin)]);
    await stalled(a, origin);
    await stalled(b, origin);
    origin.cut();
    await all;
    expect(origin.offsets).toEqual([0, MiB]);
  },
);

test('a new leader starts no second download, though the downloader reports last', async () => {
  const { fleet, origin, a, b } = await setUp();
  origin.stallAt = MiB;
  const first = a.get(origin);
  await stalled(a, origin);
  fleet.leader = fleet.newLeader();
  const second = b.get(origin);
  await b.report();
  await a.report();
  await stalled(b, origin);
  expect(b.transferOf(origin.sha256)?.text).toBe('copying from a, 25 % of 4Mi');
  origin.cut();
  await Promise.all([first, second]);
  expect(origin.sentBytes).toBe(origin.bytes);
});

test('a download that no replica wants stops, and resumes later', async () => {
  const { origin, a } = await setUp();
  origin.stallAt = MiB;
  const unwanted = new AbortController();
  const first = a.get(origin, unwanted.signal);
  await stalled(a, origin);
  unwanted.abort();
  await expect(first).rejects.toThrow('aborted');
  await a.get(origin);
  expect(origin.offsets).toEqual([0, MiB]);
});

test.each([5, 5 * MiB])('a damaged part of %i bytes is fetched again', async (bytes) => {
  const { origin, a } = await setUp();
  writeFileSync(a.store.partOf(origin.sha256), Buffer.alloc(bytes));
  await a.get(origin);
  expect(origin.offsets).toEqual([bytes, 0]);
});

test('a damaged copy is refused, and the origin is used instead', async () => {
  const { origin, a, b } = await setUp();
  writeFileSync(a.store.pathOf(origin.sha256), 'rotten');
  await a.report();
  await expect(b.get({ sha256: origin.sha256 })).rejects.toThrow('the copy on a is damaged');
  await b.get(origin);
  expect(origin.offsets).toEqual([0]);
});

test('a wrong digest or URL is explained, and leaves nothing behind', async () => {
  const { origin, a } = await setUp();
  const { url, sha256 } = origin;
  await expect(a.get({ url, sha256: '0'.repeat(64) })).rejects.toThrow(`the SHA-256 ${sha256}: check url`);
  await expect(a.get({ url: `${url}-typo`, sha256 })).rejects.toThrow('failed: status 404');
  expect(a.store.list()).toEqual([]);
});

test('the wrong content is downloaded once per revision, however often the replica restarts', async () => {
  const { origin, a } = await setUp();
  const step = namedFileStep(a);
  const workload = { namedFiles: [{ name: 'weights', url: origin.url, sha256: '0'.repeat(64) }] };
  for (const revision of [1, 1, 1, 2]) {
    const launch = {
      replica: { assigned: { service: 'qwen', revision, workload } },
      isWanted: () => true,
      onProgress: () => {},
      waitFor: (_what, work) => work,
    } as Launch;
    expect(await step.run?.(launch)).toMatchObject({ reason: 'FETCH_FAILED' });
  }
  expect(origin.offsets).toEqual([0, 0]);
});

test('a missing upload names the node that had it', async () => {
  const { fleet, origin, a, b } = await setUp();
  const { sha256 } = origin;
  await expect(b.get({ sha256 })).rejects.toThrow('no node has it');
  await a.get(origin);
  await until('it is recorded', () => fleet.lab.state.nodes.get('a')?.status.files);
  fleet.lose('a');
  await expect(b.get({ sha256 })).rejects.toThrow('it is on a, which the leader cannot reach');
});

test('in a secure cluster, a node copies a file only for a replica of its own', async () => {
  const [fleet, origin, home] = [new Fleet(lockedLab()), await Origin.start(1), await testCluster()];
  const add = async (name: string): Promise<NamedFiles> =>
    fleet.add(name, await home.credentialsOf({ role: 'agent', name }));
  const [a, b] = [await add('a'), await add('b')];
  const { sha256 } = origin;
  await a.get(origin);
  await a.report();
  await expect(b.get({ sha256 })).rejects.toThrow('404');
  fleet.lab.run(applying('ai', { model: { namedFiles: [{ name: 'weights', sha256 }] } }));
  fleet.lab.place('model', 0, 'b');
  await b.get({ sha256 });
  expect(b.store.has(sha256)).toBe(true);
});
