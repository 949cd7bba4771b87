// Compose files run on two nodes with real engines: the cases in test/importing/cases, and an app with two databases.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';
import { AppLab, canRunApps, type LabNode } from './app-lab.ts';
import { image } from './engines.ts';
import {
  guestbookDirectory,
  guestbookImageName,
  guestbookImages,
  guestbookPort,
  visitsIn,
} from './guestbook.ts';
import { loadImage } from './images.ts';

const cases = join(projectRoot, 'test/importing/cases');

describe.skipIf(!canRunApps)('a Compose file', () => {
  let lab: AppLab;
  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2 });
  });
  afterAll(() => lab.close());

  async function run(directory: string, ...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await lab.orionIn(directory, ...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  /** Copies the case with this number, without the number in its name. */
  function copy(number: string): string {
    const name = present(
      readdirSync(cases).find((one) => one.startsWith(`${number}-`)),
      'the case exists',
    );
    const directory = join(lab.directory, name.slice(number.length + 1));
    cpSync(join(cases, name), directory, { recursive: true });
    return directory;
  }

  async function deploy(directory: string): Promise<string> {
    writeFileSync(join(directory, 'orion.yaml'), await run(directory, 'import', 'compose.yaml'));
    await run(directory, 'apply', '-f', 'orion.yaml', '--wait');
    return directory;
  }

  function edit(directory: string, from: string, to: string): void {
    const file = join(directory, 'compose.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(from, to));
  }

  const responseAt = (port: number, path = '/'): Promise<string> =>
    lab.cluster.until(`port ${port} responds`, () =>
      lab.fetch(lab.stranger, `http://${lab.node.box.address}:${port}${path}`),
    );

  /** What the case has written, once it matches `pattern`. */
  const seenIn = (directory: string, pattern: RegExp): Promise<string> =>
    lab.cluster.until(
      `out/seen has ${pattern}`,
      () => pattern.exec(readFileSync(join(directory, 'out/seen'), 'utf8'))?.input,
    );

  async function nodeOf(service: string): Promise<LabNode> {
    const { node } = (await lab.replicaOf(service)).spec;
    return present(
      lab.nodes.find(({ box }) => box.name === node),
      'it runs on a node of the lab',
    );
  }

  const connects = async (from: Box, address: string, port: number): Promise<boolean> =>
    (await from.run('busybox', ['nc', '-w', '3', address, `${port}`, '-e', 'true'])).exitCode === 0;

  test.each([
    ['keeps its own port when it names another service', '01', 8_101, '/', 'hello\n'],
    ['resolves a name that is written in a mounted file', '02', 8_102, '/got', 'hello\n'],
    ['reaches a host at a port that only the program knows', '03', 8_103, '/got', 'hello\n'],
    ['gets a named volume with the files of the image', '07', 8_107, '/first.txt', 'seed\n'],
    ['publishes plain TCP', '28', 8_128, '/cgi-bin/count', '1\n'],
  ])('%s', async (_title, number, port, path, body) => {
    await deploy(copy(number));
    expect(await responseAt(port, path)).toBe(body);
  });

  test('never has two containers on one directory', async () => {
    const directory = await deploy(copy('04'));
    await seenIn(directory, /one/);
    edit(directory, 'VERSION: one', 'VERSION: two');
    await deploy(directory);
    expect(await seenIn(directory, /(two\n){3}/)).toMatch(/^(one\n)+(two\n)+$/);
  });

  test('stays with its data in an update', async () => {
    const directory = copy('05');
    edit(directory, '/srv/recipes', join(directory, 'recipes'));
    await deploy(directory);
    const node = await nodeOf('data-left-behind-recipes');
    edit(directory, 'VERSION: one', 'VERSION: two');
    await deploy(directory);
    await lab.cluster.until('the update responds', async () => (await responseAt(8_105, '/now')) === 'two\n');
    expect(await nodeOf('data-left-behind-recipes')).toBe(node);
    expect(await responseAt(8_105, '/born')).toBe('one\n');
  });

  test('gets the missing directory of a mount', async () => {
    const directory = await deploy(copy('06'));
    expect(await responseAt(8_106)).toBe('hello\n');
    expect(existsSync(join(directory, 'notes-data'))).toBe(true);
  });

  test('runs a step once, before the service that waits for it', async () => {
    const directory = await deploy(copy('08'));
    const { startedAt = '' } = (await lab.replicaOf('step-before-forum')).status;
    await deploy(directory);
    expect(readFileSync(join(directory, 'out/seen'), 'utf8')).toBe('ran\n');
    expect(Date.parse(startedAt)).toBeGreaterThanOrEqual(statSync(join(directory, 'out/seen')).mtimeMs);
  });

  test('leaves a one-off container ended, and stops a worker before its database', async () => {
    const directory = join(lab.directory, 'lifecycle');
    const service = (script: string, ...after: readonly string[]): object => ({
      image,
      command: ['sh', '-c', script],
      volumes: ['./out:/out'],
      depends_on: after,
    });
    const save = 'sleep 1; wget -qO- db >> /out/seen; exit';
    const services = {
      db: service('trap exit TERM; httpd -h /www; sleep 9999 & wait'),
      seed: service('echo seeded >> /out/seen', 'db'),
      worker: service(`trap '${save}' TERM; sleep 9999 & wait`, 'seed'),
    };
    mkdirSync(directory);
    writeFileSync(join(directory, 'compose.yaml'), JSON.stringify({ services }));
    await deploy(directory);
    await run(directory, 'delete', 'app', 'lifecycle', '--yes');
    expect(await seenIn(directory, /hello/)).toBe('seeded\nhello\n');
  });

  test('restarts a server without a restart policy that its engine has stopped', async () => {
    const directory = join(lab.directory, 'stopped');
    // It is ready after 3 s, because Podman's stop of a shorter run may go unnoticed.
    const web = {
      image,
      command: ['sh', '-c', 'trap "exit 0" TERM; sleep 3; echo > /tmp/up; sleep 9999 & wait'],
      healthcheck: { test: 'cat /tmp/up', interval: '1s', start_period: '30s' },
    };
    mkdirSync(directory);
    writeFileSync(join(directory, 'compose.yaml'), JSON.stringify({ services: { web } }));
    await run(directory, 'start', 'compose.yaml');
    const { engine } = await nodeOf('stopped-web');
    const find = (): string => engine.cli('ps', '-q', '--filter', 'name=stopped-web').trim();
    const first = find();
    engine.cli('stop', first);
    expect(await lab.cluster.until('it runs again', () => find() || undefined)).toBe(first);
  });

  test('keeps a loopback port and an unpublished one closed to other machines', async () => {
    await deploy(copy('09'));
    await seenIn(await deploy(copy('10')), /up/);
    const { box } = await nodeOf('loopback-port-vault');
    expect(await lab.cluster.until('it responds', () => lab.fetch(box, 'http://127.0.0.1:8109/'))).toBe(
      'hello\n',
    );
    await lab.cluster.until(
      'the private service listens',
      async () => (await lab.exec('private-service-search', 'wget -qO- 127.0.0.1:7110')).exitCode === 0,
    );
    const search = await nodeOf('private-service-search');
    expect(await connects(lab.stranger, box.address, 8_109)).toBe(false);
    expect(await connects(lab.stranger, search.box.address, 7_110)).toBe(false);
  });

  test('shares the network of another container', async () => {
    const seen = await seenIn(await deploy(copy('12')), /eth0.*\n/);
    expect(seen).toBe((await lab.exec('network-mode-tunnel', 'ip -o -4 addr')).stdout);
  });

  test('is ready by a health check of another port', async () => {
    await deploy(copy('13'));
    expect((await lab.replicaOf('health-forge')).status.ready).toBe(true);
  });

  test('passes options to the engine', async () => {
    expect(await seenIn(await deploy(copy('14')), /\/dev\/shm/)).toMatch(/^may\n[^]*\s256\s/);
  });

  test('runs beside another project with the same service names', async () => {
    const directory = copy('16');
    for (const project of ['photos', 'papers']) await deploy(join(directory, project));
    expect([await responseAt(8_116), await responseAt(8_117)]).toEqual(['photos\n', 'papers\n']);
    expect((await lab.exec('photos-db', 'wget -qO- db')).stdout).toBe('photos\n');
    expect((await lab.exec('papers-db', 'wget -qO- db')).stdout).toBe('papers\n');
  });

  test.skipIf(!guestbookImages.web.isAvailable)(
    'with a web server, PostgreSQL and Redis responds after orion start, and keeps its data',
    async () => {
      for (const { engine } of lab.nodes) {
        for (const [part, image] of Object.entries(guestbookImages))
          loadImage(engine, image, guestbookImageName(part));
      }
      const visit = (): Promise<readonly number[]> =>
        lab.cluster.until('both databases respond', async () =>
          visitsIn(await responseAt(guestbookPort, '/cgi-bin/visit')),
        );
      await run(guestbookDirectory, 'start', 'compose.yaml');
      const [rows = 0, count = 0] = await visit();
      for (const service of ['guestbook-db', 'guestbook-cache'])
        await run(guestbookDirectory, 'restart', service, '--wait');
      const [rowsAfter, countAfter] = await visit();
      expect(rowsAfter).toBeGreaterThan(rows);
      expect(countAfter).toBeGreaterThan(count);
    },
  );
});
