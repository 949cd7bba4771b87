// The containers of Compose services have Compose's names, and are restarted, not replaced.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { AppLab, canRunApps, image } from './app-lab.ts';

const base = { image, restart: 'always', stop_grace_period: '1s' };

describe.skipIf(!canRunApps)('the containers of a Compose app', { shuffle: false }, () => {
  let lab: AppLab;

  const cli = (...args: readonly string[]): string => lab.node.engine.cli(...args).trim();
  const idOf = (name: string): string => cli('inspect', '--format={{.Id}}', name);
  const startOf = (name: string): string => cli('inspect', '--format={{.State.StartedAt}}', name);
  const names = (filter: string): readonly string[] =>
    cli('ps', '-a', '--format={{.Names}}', `--filter=label=${filter}`).split('\n').filter(Boolean).toSorted();

  async function orion(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await lab.orion(...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }

  function start(app: string, services: object, top: object = {}): Promise<string> {
    const file = join(lab.directory, app, 'compose.yaml');
    fs.mkdirSync(join(lab.directory, app), { recursive: true });
    fs.writeFileSync(file, JSON.stringify({ services, ...top }));
    return orion('start', file, '--wait');
  }

  const startNotes = (theme: string): Promise<string> =>
    start(
      'notes',
      {
        db: {
          ...base,
          container_name: 'store',
          command: ['sh', '-c', 'echo started; exec httpd -f -h /www'],
          environment: { THEME: theme },
          ports: ['8161:80'],
          volumes: [{ type: 'volume', source: 'rows', target: '/rows', volume: { subpath: 'db' } }],
          secrets: ['key'],
        },
      },
      { volumes: { rows: {} }, secrets: { key: { file: '../key' } } },
    );

  /** Resolves with what the container has once it runs again after `event`. */
  async function after(event: () => unknown): Promise<readonly string[]> {
    const started = startOf('store');
    await event();
    return lab.cluster.until('it runs again', async () => {
      if (startOf('store') === started) return false;
      await lab.fetch(lab.stranger, `http://${lab.node.box.address}:8161/`);
      return [
        idOf('store'),
        cli('exec', 'store', 'sh', '-c', 'cat /plugin /run/secrets/key /rows/row; true'),
      ];
    });
  }

  const untilStopped = (): Promise<unknown> =>
    lab.cluster.until(
      'it has stopped',
      () => cli('inspect', '--format={{.State.Running}}', 'store') === 'false',
    );

  beforeAll(async () => {
    lab = await AppLab.start({ hasNames: true });
    fs.writeFileSync(join(lab.directory, 'key'), 'sesame\n');
  });
  afterAll(() => lab.close());

  test('one keeps its files in a crash, a restart, and a stop, and each line is logged once', async () => {
    await startNotes('light');
    cli('exec', 'store', 'sh', '-c', 'echo plugin > /plugin; echo 1 > /rows/row');
    const kept = [idOf('store'), 'plugin\nsesame\n1'];
    expect(await after(() => cli('kill', 'store'))).toEqual(kept);
    await lab.cluster.until('both starts are logged', async () =>
      /started[^]*started/.test(await orion('logs', 'notes-db')),
    );
    expect((await orion('logs', 'notes-db')).match(/started/g)).toHaveLength(2);
    expect(await after(() => orion('restart', 'app/notes', '--wait'))).toEqual(kept);
    expect((await orion('logs', 'notes-db')).match(/started/g)).toHaveLength(1);
    const stopAndStart = async (): Promise<void> => {
      await orion('stop', 'app/notes');
      await untilStopped();
      expect(() => cli('start', 'store')).toThrow(/no such file|does not exist/);
      await orion('start', 'app/notes');
    };
    expect(await after(stopAndStart)).toEqual(kept);
    cli('cp', 'store:/plugin', join(lab.directory, 'copied'));
  });

  test('nothing else can start it while no agent runs', async () => {
    const { agent } = lab.node;
    const kept = [idOf('store'), 'plugin\nsesame\n1'];
    const whileDown = async (): Promise<void> => {
      await agent.kill();
      cli('kill', 'store');
      await untilStopped();
      expect(() => cli('start', 'store')).toThrow('only-orion-starts-this-container');
      agent.start();
    };
    expect(await after(whileDown)).toEqual(kept);
  });

  test('it gets the data that has replaced that of its volume', async () => {
    const kept = [idOf('store'), 'plugin\nsesame\n2'];
    const directory = join(lab.directory, 'imported');
    fs.mkdirSync(join(directory, 'db'), { recursive: true });
    fs.writeFileSync(join(directory, 'db/row'), '2\n');
    expect(await after(() => orion('volume', 'import', 'notes-rows', '--from', `pi-1:${directory}`))).toEqual(
      kept,
    );
  });

  test('one that fails at its start is replaced only if it names a newer service', async () => {
    const failing = (name: string): object => ({
      ...base,
      command: [
        'sh',
        '-c',
        `[ ! -e /broken ] || { cat /broken; rm /broken; exit 1; }; exec httpd -f -h /www`,
      ],
      container_name: name,
    });
    await start('early', { a: failing('quiet'), b: failing('asking') });
    await start('late', { web: { ...base, ports: ['8169:80'] } });
    const before = [idOf('quiet'), idOf('asking')];
    for (const [name, output] of Object.entries({
      quiet: 'no space',
      asking: 'cannot find late-web.orion',
    })) {
      await lab.cluster.until('it has the new name', () =>
        cli('exec', name, 'grep', 'late-web', '/etc/hosts'),
      );
      cli('exec', name, 'sh', '-c', 'echo "$0" > /broken', output);
      cli('kill', name);
      await lab.cluster.until('it runs again', () => cli('exec', name, 'test', '!', '-e', '/broken') === '');
    }
    expect([idOf('quiet'), idOf('asking')].map((id, at) => id === before[at])).toEqual([true, false]);
    for (const app of ['early', 'late']) await orion('delete', 'app', app, '--yes');
  });

  test('an edit replaces it, and a deletion frees its name', async () => {
    const before = idOf('store');
    const [id, files] = await after(() => startNotes('dark'));
    expect([id === before, files]).toEqual([false, 'sesame\n2']);
    await orion('delete', 'app', 'notes', '--yes');
    await lab.cluster.until('its container is gone', () => names('orion.app=notes').length === 0);
  });

  test('replicas are numbered, a successor gets the name, and a foreign container keeps its own', async () => {
    const foreign = cli('create', '--name=shop-cache-1', image);
    const startShop = (theme: string): Promise<string> =>
      start('shop', {
        web: { ...base, environment: { THEME: theme }, deploy: { update_config: { order: 'start-first' } } },
        worker: { ...base, deploy: { replicas: 2 } },
        cache: base,
      });
    await startShop('light');
    await startShop('dark');
    await lab.cluster.until('the successor has the name', () =>
      cli('exec', 'shop-web-1', 'env').includes('THEME=dark'),
    );
    expect(names('orion.app=shop')).toEqual([
      expect.stringMatching(/^orion-shop-cache-0-/),
      'shop-web-1',
      'shop-worker-1',
      'shop-worker-2',
    ]);
    expect(idOf('shop-cache-1')).toBe(foreign);
    expect(await orion('get', 'assignments', '-o', 'json')).toContain('has the name shop-cache-1');
    await orion('scale', 'shop-worker', '1');
    await lab.cluster.until(
      'the second worker is gone',
      () => names('orion.service=shop-worker').length === 1,
    );
  });
});
