// `orion start` with files next to a Compose file: from a node, and from a machine that is not one.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { mainFile } from '../e2e/program.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';

describe.skipIf(!canRunApps)('files next to a Compose file', () => {
  let lab: AppLab;
  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2 });
  });
  afterAll(() => lab.close());

  function project(name: string, mount: string, port: number): string {
    const directory = join(lab.directory, name);
    mkdirSync(join(directory, 'site'), { recursive: true });
    writeFileSync(join(directory, 'site/index.html'), `${name}\n`);
    const web = {
      image,
      ports: [`${port}:80`],
      volumes: [mount],
      healthcheck: { test: 'wget -qO- localhost' },
    };
    writeFileSync(join(directory, 'compose.yaml'), JSON.stringify({ services: { web } }));
    return directory;
  }

  test('started on a node, an app with a writable directory stays there, and says so', async () => {
    const { box } = present(lab.nodes[1], 'the lab has two nodes');
    const peers = `http://${lab.stranger.address}:6060`;
    const directory = project('here', './site:/www', 8081);
    const started = await box.run('env', [
      '-C',
      directory,
      `ORION_PEERS=${peers}`,
      process.execPath,
      mainFile,
      'start',
      '.',
    ]);
    expect(started).toMatchObject({ exitCode: 0, stdout: expect.stringContaining(':8081') as string });
    const client = new OrionClient({ peers: [(await lab.cluster.leader()).api] });
    const { items } = await client.listAll('assignments');
    expect(items.filter(({ spec }) => spec.service === 'here-web').map(({ spec }) => spec.node)).toEqual([
      'pi-2',
    ]);
    expect((await client.get('services', 'here-web')).spec.placement.labels).toEqual({});
    expect(started.stderr).toMatch(/here does not survive the loss of pi-2[^]*--protect/);
  });

  test('started elsewhere, a file is sent, and a writable directory needs confirmation', async () => {
    const refused = await lab.orionIn(project('directory', './site:/www', 8082), 'start', '.');
    expect(refused.stderr).toMatch(/EDIT: .*directory\/site .*not a node[^]*--yes/);
    expect(refused.exitCode).not.toBe(0);
    const sent = await lab.orionIn(
      project('file', './site/index.html:/www/index.html:ro', 8083),
      'start',
      'compose.yaml',
    );
    expect(sent).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('file survives the loss of') as string,
    });
    expect((await lab.exec('file-web', 'wget -qO- web')).stdout).toBe('file\n');
  });
});
