// Pipelines in a secure cluster of real processes, with Podman and Chromium where they are installed.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { OrionClient, type Run } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { jobLimits } from '../../src/lib/limits.ts';
import { payloadBytes } from '../../src/model/jobs/payload.ts';
import { image, noContainers, TestEngine } from '../agent/containers/engine.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { type Jobs, jobsText } from '../protocol/job-manifests.ts';
import { button, hasChromium, launchBrowser, screenDefects, see, visit } from '../web/browser.ts';
import { logIn } from '../web/shop.ts';
import { makeAgent } from './agent.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';
import { type Program, projectRoot } from './program.ts';

let cluster: Cluster;
let agent: Program;
let engine: TestEngine | undefined;
let client: OrionClient;
let ca: string;
let token: string;

beforeAll(async () => {
  const locked = await startLocked({ peers: 3, agents: 1 });
  cluster = locked.cluster;
  ca = locked.signer.certificate;
  agent = present(cluster.agents[0], 'the cluster has an agent');
  await cluster.atHighestLevel();
  token = await tokenFor(cluster, 'ann');
  client = await clientWith(token);
});

afterAll(async () => {
  await cluster.stop();
  await engine?.remove();
});

/** Resolves when every peer has applied the new token. */
async function clientWith(bearer: string): Promise<OrionClient> {
  const clientOf = (peers: string[]): OrionClient => new OrionClient({ peers, ca, token: bearer });
  for (const url of cluster.peerUrls())
    await cluster.until(`${url} accepts the token`, () => clientOf([url]).list('jobs'));
  return clientOf(cluster.peerUrls());
}

const cli = (args: readonly string[], input = ''): Promise<Outcome> =>
  orion(args, { ORION_PEERS: cluster.peerUrls().join(), ORION_CA: ca, ORION_TOKEN: token }, {}, { input });

const apply = (jobs: Jobs): Promise<unknown> => client.apply(jobsText(jobs), { format: 'json' });

const shell = (line: string, more: object = {}): object => ({ command: ['sh', '-c', line], ...more });
const copy = 'cat > "$ORION_OUTPUT"';

const reaches = (name: string, state: Run['status']['state'] = 'succeeded'): Promise<Run> =>
  cluster.until(`${name} is ${state}`, async () => {
    const run = await client.get('runs', name);
    if (run.status.state !== state) throw new Error(JSON.stringify(run.status));
    return run;
  });

test('examples/pipeline passes its input through both branches, and `readonly` sees none of it', async () => {
  await cli(['apply', '-f', join(projectRoot, 'examples/pipeline/orion.yaml')]);
  expect(await cli(['run', 'words', '--input', '-'], 'Plum, fig, plum; kiwi, fig, plum.')).toMatchObject({
    exitCode: 0,
  });
  expect((await reaches('summary-1')).status.lastLines).toContain('6 words; most frequent: plum, fig, kiwi');
  expect((await cli(['describe', 'run', 'total-1'])).stdout).toMatch(
    /Input from: +words-1.*Input: +plum\n +fig\n.*Output file: +6\n/s,
  );
  const reader = await clientWith((await client.createToken({ name: 'bob', role: 'readonly' })).token);
  expect(JSON.stringify(await client.get('runs', 'frequent-1'))).toContain('plum');
  expect(JSON.stringify(await reader.get('runs', 'frequent-1'))).not.toContain('plum');
});

test('bad inputs and outputs are explained', async () => {
  await apply({ large: shell(`head -c ${jobLimits.outputBytesMax + 1} /dev/zero > "$ORION_OUTPUT"`) });
  expect(await cli(['run', 'large', '-f'])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('it wrote more than 64 KiB to $ORION_OUTPUT'),
  });
  expect((await cli(['why', 'job/large'])).stdout).toContain('write its path or URL');
  expect((await cli(['run', 'large', '--input', '/dev/zero'])).stderr).toContain('larger than 256 KiB');
  expect((await cli(['run', 'large', '--input', join(cluster.directory, 'none')])).stderr).toContain(
    'cannot read',
  );
  await expect(client.runJob('large', { input: { data: '?', encoding: 'base64' } })).rejects.toMatchObject({
    code: 'INVALID',
  });
});

test.skipIf(!hasChromium)(
  'the dashboard draws the runs of a pipeline, and resumes it after a failure (needs chromium)',
  async () => {
    await apply({
      fetch: shell(copy),
      resize: shell(copy, { after: 'fetch' }),
      scan: shell(`${copy}; [ $ORION_RUN_NAME != scan-1 ]`, { after: 'fetch' }),
      publish: shell(copy, { after: ['resize', 'scan'] }),
    });
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const { page, errors } = await logIn(browser, { api: (await cluster.leader()).api, token });
    const pipeline = page.getByRole('region', { name: 'Pipeline' });
    const shows = async (...steps: readonly string[]): Promise<void> => {
      for (const [at, step] of steps.entries())
        await pipeline
          .getByRole('listitem')
          .nth(at)
          .filter({ hasText: new RegExp(step.replaceAll(' ', '\\s*')) })
          .waitFor();
    };
    await visit(page, '/jobs/fetch');
    await shows('fetch no run');
    await client.runJob('fetch', { input: { data: '<b>photo</b>' } });
    await shows('succeeded fetch-1', 'succeeded resize-1', 'failed scan-1', 'publish no run');
    await pipeline.getByRole('link', { name: 'scan-1' }).click();
    await see(page, '<b>photo</b>');
    await pipeline.locator('path').nth(3).waitFor({ state: 'attached' });
    expect(await screenDefects(page)).toEqual([]);
    await button(page, 'Run again').click();
    await see(page.getByRole('dialog'), 'with the input of run/scan-1');
    await button(page.getByRole('dialog'), 'Run').click();
    expect((await reaches('publish-1')).status.output?.data).toBe(
      '{"resize":"<b>photo</b>","scan":"<b>photo</b>"}\n',
    );
    await client.runJob('fetch');
    await visit(page, '/jobs/fetch');
    await shows('fetch-2', 'resize-2', 'scan-3', 'succeeded publish-2');
    await visit(page, '/runs/publish-1');
    await shows('fetch-1', 'resize-1', 'scan-2', 'publish-1');
    expect(errors).toEqual([]);
  },
);

test.skipIf(noContainers() !== undefined)(
  'the largest binary output passes through a read-only container of another user',
  async () => {
    engine = await TestEngine.start();
    await agent.kill();
    const prefix = ['env', `CONTAINER_HOST=unix://${engine.socket}`];
    agent = makeAgent({ directory: cluster.directory, id: agent.id, peers: cluster.peerUrls(), prefix });
    cluster.agents[0] = agent;
    agent.start();
    await apply({
      first: shell(copy),
      contained: shell(copy, { after: 'first', image, container: { user: 'app', readOnly: true } }),
    });
    const bytes = Buffer.alloc(jobLimits.outputBytesMax, Buffer.from([0, 0xff, 13, 10, 4]));
    const file = join(cluster.directory, 'input');
    writeFileSync(file, bytes);
    await cli(['run', 'first', '--input', file]);
    expect(payloadBytes((await reaches('contained-1')).status.output).equals(bytes)).toBe(true);
  },
);

test('an output that is written while the agent and the leader are dead reaches the next job', async () => {
  const gate = join(cluster.directory, 'gate');
  await apply({
    slow: shell(`until [ -e ${gate} ]; do sleep 0.05; done; echo late > "$ORION_OUTPUT"; rm ${gate}`),
    next: shell('cat', { after: 'slow' }),
  });
  await client.runJob('slow');
  await reaches('slow-1', 'running');
  await agent.kill();
  const leader = await cluster.leader();
  await leader.kill();
  onTestFinished(() => {
    leader.start();
    return cluster.ready();
  });
  writeFileSync(gate, '');
  await cluster.until('it has written', () => !existsSync(gate));
  agent.start();
  expect((await reaches('next-1')).status.lastLines).toEqual(['late']);
});
