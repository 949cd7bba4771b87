// "Why does it fail?" for real failures, in the dashboard and with `orion why`.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Locator } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { noContainers, TestEngine } from '../../agent/containers/engine.ts';
import type { ScriptService } from '../../e2e/cluster.ts';
import { Program } from '../../e2e/program.ts';
import { button, hasChromium, screenDefects, see, visit } from '../browser.ts';
import { startRig, type TaskRig } from './rig.ts';

const forever = 'setInterval(() => {}, 1e6);';
const crashing = `console.log('reading the configuration');
  const load = (depth) => { if (depth === 0) throw new Error('DATABASE_URL is not set'); load(depth - 1); };
  load(20);`;
const responding = (status: number): string => `import { createServer } from 'node:http';
  console.log('waiting for the database');
  createServer((_, response) => response.writeHead(${status}).end()).listen(process.env.PORT, '127.0.0.1');`;

describe.skipIf(!hasChromium)('why does it fail?', () => {
  let rig: TaskRig;
  let engine: TestEngine | undefined;
  /** Occupies a port, and is a registry without images. */
  const other = createServer(({ url }, response) => response.writeHead(url === '/v2/' ? 200 : 404).end());
  const takenPort = (): number => (other.address() as AddressInfo).port;

  beforeAll(async () => {
    await once(other.listen(0, '127.0.0.1'), 'listening');
    rig = await startRig();
  });
  afterEach(() => expect(rig.errors).toEqual([]));
  afterAll(async () => {
    other.close();
    await rig?.stop();
    await engine?.remove();
  });

  const panel = (): Locator => rig.page.getByRole('region', { name: 'Diagnosis' });

  async function deploy(service: ScriptService): Promise<void> {
    await rig.orion.apply(service.name, [service]);
    onTestFinished(async () => void (await rig.orion.cli('delete', 'service', service.name, '--yes')));
  }

  const untilMatch = (pattern: RegExp, read: () => Promise<string>): Promise<string> =>
    rig.orion.cluster.until(`the text matches ${pattern}`, async () => {
      const text = await read();
      if (!pattern.test(text)) throw new Error(text);
      return text;
    });

  const untilPrinted = (command: string, pattern: RegExp): Promise<string> =>
    untilMatch(pattern, async () => (await rig.orion.cli(...command.split(' '))).stdout);

  /** Waits until `orion why` and the summary both give `explanation`. */
  async function explained(object: string, state: string, explanation: RegExp): Promise<string> {
    const text = await untilPrinted(
      `why ${object}`,
      new RegExp(`^${object}: ${state}\nCause: +[^\n]*${explanation.source}`, 's'),
    );
    await visit(rig.page, `/${object.replace('/', 's/')}`);
    await see(panel(), /Next:/);
    await untilMatch(new RegExp(explanation, 'si'), () => panel().innerText());
    return text;
  }

  test('a crash at start: one click shows the error, the last lines and the next step', async () => {
    const { page } = rig;
    await deploy({ name: 'shop', script: crashing });
    await explained(
      'service/shop',
      'crashing',
      /Error: DATABASE_URL is not set \(exited with code 1\).*at load.*Next: +Fix the error/,
    );
    await untilPrinted('why shop', /fits 1 of 1 node \(\d+ checks passed\)\n(\n|$)/);
    const clicks = await rig.clicksOf(async () => {
      await page.locator('main a[href="/services/shop"]').first().click();
      await see(panel(), 'DATABASE_URL is not set');
    });
    expect(clicks).toBe(1);
    expect(await screenDefects(page, 'why-crash')).toEqual([]);
    await panel().getByRole('link', { name: 'Full output' }).click();
    await see(page.locator('.log-restart'), /restart \d+: exited with code 1/);
    expect(await screenDefects(page, 'why-logs')).toEqual([]);
  });

  test('a service that crashes now and then is not listed as ready in between', async () => {
    const script = `console.log('FATAL: lost the queue'); setTimeout(() => process.exit(2), 3000);`;
    await deploy({ name: 'worker', script });
    expect(await untilPrinted('get service worker', /^worker +node +1 +1 +1 .* crashing /m)).toContain(
      'FATAL: lost the queue (exited with code 2)',
    );
  });

  const notNode = { runtime: undefined, entry: undefined };
  test.each<readonly [string, string, RegExp, () => Partial<ScriptService>]>([
    [
      'missing-program',
      'failed',
      /no-such-program.*Next: +Correct the manifest/,
      () => ({ more: { ...notNode, command: ['no-such-program'] } }),
    ],
    [
      'port-in-use',
      'failed',
      /port \d+.*Next: +Stop the program/,
      () => ({ more: { ports: [{ name: 'http', port: takenPort() }] } }),
    ],
    [
      'own-port-in-use',
      'crashing',
      /EADDRINUSE.*Next: +Make the program listen/,
      () => ({ script: responding(200).replace('process.env.PORT', `${takenPort()}`) }),
    ],
    [
      'published-port-in-use',
      'ready',
      /on node-1: .*Next: +Stop that program/,
      () => ({ script: responding(200), more: { ports: [{ name: 'http', publish: takenPort() }] } }),
    ],
    [
      'out-of-memory',
      'crashing',
      /out of memory: .*100Mi.*Next: +Raise/,
      () => ({
        script: `globalThis.held = Buffer.alloc(200 * 2 ** 20, 1); ${forever}`,
        more: { resources: { limits: { memory: '100Mi' } } },
      }),
    ],
    [
      'never-ready',
      'unready',
      /GET \/healthz .*503.*waiting for the database.*Next: .*health\.ready/,
      () => ({
        script: responding(503),
        ports: ['http'],
        health: { ready: { http: '/healthz' }, startSeconds: 1 },
      }),
    ],
  ])('%s', async (name, state, explanation, service) => {
    await deploy({ name, script: forever, ...service() });
    expect(await explained(`service/${name}`, state, explanation)).not.toContain('wrote last');
  });

  test.skipIf(noContainers() !== undefined)('a missing image', async () => {
    engine = await TestEngine.start();
    const agent = rig.orion.agent('node-1');
    await agent.kill();
    const { id, args, dataDir, logFile } = agent;
    const withEngine = new Program({
      id,
      args,
      dataDir,
      logFile,
      prefix: ['env', `CONTAINER_HOST=unix://${engine.socket}`],
    });
    rig.orion.cluster.agents[0] = withEngine;
    withEngine.start();
    const image = `127.0.0.1:${takenPort()}/nothing:1`;
    await deploy({ name: 'typo', script: '', more: { ...notNode, path: undefined, image } });
    expect(
      await explained('service/typo', 'failed', /nothing:1.*Next: +Check the name and tag/),
    ).not.toContain('Output:');
  });

  test('a missing secret is refused before anything runs', async () => {
    const service = { name: 'locked', script: forever, files: [{ secret: 'api-key', path: 'key' }] };
    await expect(rig.orion.apply('locked', [service])).rejects.toMatchObject({
      issues: [{ message: expect.stringContaining('orion secret set api-key') }],
    });
  });

  test('no node fits: the failed check leads, passed ones are folded, and no graph is empty', async () => {
    const { page } = rig;
    await deploy({ name: 'huge', script: forever, more: { resources: { cpu: 9000 } } });
    const usage = page.waitForResponse(/huge\/usage/);
    await explained('service/huge', 'unplaced', /node-1 \(cpu: needs 9000, has .*Next: +Lower/);
    await usage;
    expect(await screenDefects(page, 'why-unplaced')).toEqual([]);
    expect(await page.locator('.chart').count()).toBe(0);
    await visit(page, '/services/huge/why');
    await see(page, 'fits 0 of 1 node');
    await untilMatch(/^cpu$/, async () => (await page.locator('dt:visible').allInnerTexts()).join());
    expect(await screenDefects(page, 'why-checks')).toEqual([]);
    await page.getByText(/checks passed/).click();
    await see(page, 'takes replicas');
  });

  test('a reverted rollout shows the output of the replica that is gone', async () => {
    const service = {
      name: 'blog',
      script: `if (process.env.BROKEN) { ${crashing} } ${forever}`,
      more: { rollout: { onFailure: 'revert', healthySeconds: 60 } },
    };
    await deploy(service);
    await rig.orion.cli('rollout', 'status', 'blog');
    await rig.orion.apply('blog', [{ ...service, env: { BROKEN: '1' } }]);
    expect(
      await explained('service/blog', 'reverted', /DATABASE_URL.*reverted to revision 1.*at load.*Next:/),
    ).toContain('orion logs blog --previous');
  });

  test('a failed job', async () => {
    const command = ['sh', '-c', 'echo the disk is full; exit 3'];
    await rig.orion.apply('dump', [], { jobs: [{ name: 'dump', path: '/', command }] });
    await rig.orion.cli('run', 'dump');
    expect(
      await explained('job/dump', 'failed', /dump-1 failed.*code 3.*the disk is full.*Next: .*dump.*new run/),
    ).toContain('orion logs run/dump-1');
  });

  test('on a phone, log lines wrap, and earlier ones load on request', async () => {
    const { page } = rig;
    const script = `for (let n = 1; n <= 400; n++) console.log('line ' + n + ':', 'word '.repeat(20)); ${forever}`;
    await deploy({ name: 'talk', script });
    await untilPrinted('logs talk --tail 1', /line 400:/);
    onTestFinished(async () => {
      await page.setViewportSize({ width: 1280, height: 800 });
      await visit(page, '/');
    });
    await page.setViewportSize({ width: 375, height: 700 });
    await visit(page, '/services/talk/logs');
    await see(page, 'line 400:');
    expect(
      await page.evaluate(
        `(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)(document.querySelector('.log'))`,
      ),
    ).toBe(0);
    expect(await page.getByText('line 1:').count()).toBe(0);
    await page.getByRole('log').press('Home');
    await button(page, 'Earlier lines').click();
    await see(page, 'line 1:');
  });
});
