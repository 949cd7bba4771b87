// Named files in a secure cluster of real processes. FILE_MIB sets the size of the downloads.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { followRollouts } from '../../src/cli/commands/services/rollout-follow.ts';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { Assignment, Node } from '../../src/model/objects.ts';
import { MiB, Origin } from '../agent/llm/origin.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { tinyGguf } from './gguf.ts';
import { hasLlama, llamaCommand, llamaServer, openaiClient, reply } from './rig.ts';

const mebibytes = Number(process.env['FILE_MIB'] ?? 8);
const transferMs = 60_000 + mebibytes * 200;

let cluster: Cluster;
let client: OrionClient;
let env: Record<string, string>;
let project: string;

beforeAll(async () => {
  const locked = await startLocked({ peers: 1, agents: 3 });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  const [token, ca] = [await tokenFor(cluster, 'ann'), locked.signer.certificate];
  env = { ORION_TOKEN: token, ORION_CA: ca, ORION_PEERS: cluster.peerUrls().join() };
  client = new OrionClient({ peers: cluster.peerUrls(), ca, token });
  project = join(cluster.directory, 'project');
  mkdirSync(project);
});

afterAll(() => cluster.stop());

async function apply(name: string, fields: object): Promise<Outcome> {
  const file = join(project, 'orion.json');
  const spec = { services: [{ name, ...fields }] };
  writeFileSync(file, JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec }));
  const outcome = await orion(['apply', '-f', file], env);
  expect(outcome).toMatchObject({ exitCode: 0 });
  return outcome;
}

/** Each replica prints the digest of its file. */
const readers = ({ url, sha256 }: Pick<Origin, 'url' | 'sha256'>): object => ({
  everyNode: true,
  command: ['sh', '-c', 'sha256sum < "$WEIGHTS"; exec sleep 3600'],
  env: { WEIGHTS: '${files.weights}' },
  files: [{ name: 'weights', url, sha256 }],
});

const untilRead = (service: string, { sha256 }: Origin, replicas: number): Promise<boolean> =>
  cluster.until(
    `${replicas} replicas have read the file`,
    async () => (await orion(['logs', service], env)).stdout.split(sha256).length === replicas + 1,
    transferMs,
  );

const untilHeld = (sha256: string, count: number): Promise<boolean> =>
  cluster.until(
    `${count} nodes have the file`,
    async () => {
      const nodes = await cluster.list<Node>('nodes');
      return nodes.filter(({ status }) => status.files?.includes(sha256)).length === count;
    },
    transferMs,
  );

const replicasOf = async (service: string): Promise<readonly Assignment[]> =>
  (await cluster.list<Assignment>('assignments')).filter(({ spec }) => spec.service === service);

/** The first line that `apply --wait` would show. */
async function rolloutLine(service: string): Promise<unknown> {
  const stop = new AbortController();
  await followRollouts(client, [service], {
    lines: { show: ([line]) => stop.abort(line?.text), note: () => {} },
    signal: stop.signal,
  });
  return stop.signal.reason;
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

const partsOf = ({ sha256 }: Origin): number[] =>
  cluster.agents.map(({ dataDir }) => sizeOf(join(dataDir, 'files', `${sha256}.part`)));

test('three nodes get a file with one download', { timeout: 2 * transferMs }, async () => {
  const origin = await Origin.start(mebibytes);
  await apply('three', readers(origin));
  await untilHeld(origin.sha256, 3);
  await untilRead('three', origin, 3);
  expect(origin.offsets).toEqual([0]);
});

test.skipIf(!hasLlama)(
  'llama-server loads a local file, which is uploaded once and is in no archive',
  async () => {
    const weights = tinyGguf('I was uploaded');
    writeFileSync(join(project, 'tiny.gguf'), weights);
    writeFileSync(join(project, 'README'), 'The source has only this.');
    const fields = {
      source: '.',
      command: llamaCommand('${files.weights}'),
      ports: [{ name: 'http' }],
      health: { ready: { http: '/health', everySeconds: 0.2, timeoutSeconds: 30 } },
      files: [{ name: 'weights', from: './tiny.gguf' }],
    };
    expect((await apply('files-llama', fields)).stderr).toContain('uploading tiny.gguf: 100 %');
    const [replica] = await cluster.untilRuns('files-llama', 1);
    const openai = openaiClient(`http://127.0.0.1:${replica?.status.ports?.['http']}`);
    expect(await reply(openai, 'any')).toBe('I was uploaded');
    expect((await apply('files-llama', fields)).stderr).not.toContain('uploading');

    const archives = join(present(cluster.peers[0], 'it has a peer').dataDir, 'archives');
    const sizes = readdirSync(archives).map((name) => sizeOf(join(archives, name)));
    expect(Math.max(...sizes)).toBeLessThan(weights.length / 10);
  },
);

test.skipIf(!hasLlama)('llama-server loads a split model', async () => {
  // Not in the project, which another test uploads as a source.
  const parts = join(cluster.directory, 'parts');
  mkdirSync(parts);
  writeFileSync(join(parts, 'whole.gguf'), tinyGguf('I was split'));
  const split = ['--split-max-tensors', '4', 'whole.gguf', 'part'];
  execFileSync(join(llamaServer, '../llama-gguf-split'), split, { cwd: parts, stdio: 'ignore' });
  await apply('files-split', {
    path: '/',
    command: llamaCommand('${files.weights}'),
    ports: [{ name: 'http' }],
    model: {},
    files: [{ name: 'weights', from: '../parts/part-00001-of-00003.gguf' }],
  });
  const [replica] = await cluster.untilRuns('files-split', 1);
  const openai = openaiClient(`http://127.0.0.1:${replica?.status.ports?.['http']}`);
  expect(await cluster.until('it has loaded', () => reply(openai, 'any'))).toBe('I was split');
});

test(
  'an interrupted upload resumes, and a second node gets a copy',
  { timeout: 2 * transferMs },
  async () => {
    const file = await Origin.start(mebibytes);
    const { sha256, bytes } = file;
    const offsets: number[] = [];
    async function* read(offset: number): AsyncGenerator<Buffer, void, undefined> {
      if (offsets.push(offset) > 1) return yield* file.read(offset);
      yield* file.read(0, MiB);
      await cluster.until('a node has the first part', () => partsOf(file).includes(MiB));
      throw new Error('interrupted');
    }
    await expect(client.uploadFile({ sha256, bytes, read })).rejects.toThrow('interrupted');
    await client.uploadFile({ sha256, bytes, read });
    expect(offsets).toEqual([0, MiB]);
    await untilHeld(sha256, 2);
    const other = { sha256: '0'.repeat(64), bytes: MiB, read: () => read(bytes - MiB) };
    await expect(client.uploadFile(other)).rejects.toThrow('does not match its digest');
  },
);

test(
  'replicas show progress, and one resumes the download of a node that died',
  { timeout: 3 * transferMs },
  async () => {
    const origin = await Origin.start(mebibytes);
    const half = origin.bytes / 2;
    origin.stallAt = half;
    await apply('survivors', readers(origin));
    const { spec } = await cluster.until(
      'all nodes have half of it',
      async () => {
        const halfway = (await replicasOf('survivors')).filter(({ status }) =>
          status.message?.includes(', 50 % of'),
        );
        return halfway.length === 3 && halfway.find(({ status }) => status.message?.includes('downloading'));
      },
      transferMs,
    );
    expect((await orion(['why', 'survivors'], env)).stdout).toMatch(/the file weights: .* 50 %/);
    expect(await rolloutLine('survivors')).toMatch(/the file weights: .* 50 %/);
    const agent = present(
      cluster.agents.find(({ id }) => id === spec.node),
      'the node has an agent',
    );
    await agent.kill();
    await untilHeld(origin.sha256, 2);
    expect(origin.offsets).toEqual([0, half]);

    // The other tests need all three nodes.
    agent.start();
    await untilHeld(origin.sha256, 3);
  },
);
