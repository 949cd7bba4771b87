// `orion image push` from the engine of one node, for a service on the other.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Image } from '../../src/model/objects.ts';
import { blobsOf } from '../../src/model/services/stored-image.ts';
import { mainFile } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';
import { isDocker } from './engine-name.ts';

journey(
  'pushed images',
  (step) => {
    let lab: AppLab;

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2 });
      const steps = [
        'COPY large /large',
        'COPY page /www/index.html',
        'EXPOSE 80',
        'STOPSIGNAL SIGKILL',
        'HEALTHCHECK --interval=1s CMD true',
      ];
      fs.writeFileSync(join(lab.directory, 'Dockerfile'), [`FROM ${image}`, ...steps].join('\n'));
      fs.writeFileSync(join(lab.directory, 'large'), randomBytes(4_000_000));
      await orion('node', 'cordon', 'pi-1');
    });

    afterAll(() => lab.close());

    async function orion(...args: readonly string[]): Promise<string> {
      const env = [
        `ORION_PEERS=http://${lab.stranger.address}:6060`,
        `CONTAINER_HOST=unix://${lab.node.engine.socket}`,
      ];
      const { exitCode, stdout, stderr } = await lab.stranger.run('env', [
        ...env,
        process.execPath,
        mainFile,
        ...args,
      ]);
      if (exitCode !== 0) throw new Error(stdout + stderr);
      return stdout + stderr;
    }

    function push(text: string): Promise<string> {
      fs.writeFileSync(join(lab.directory, 'page'), text);
      lab.node.engine.cli('build', ...(isDocker ? [] : ['--format=docker']), '--tag=shop', lab.directory);
      return orion('image', 'push', 'shop');
    }

    async function page(): Promise<string> {
      await lab.replicaOf('shop');
      return (await lab.exec('shop', 'cat /www/index.html')).stdout;
    }

    step('another node runs it, with its port and its health check', async () => {
      await expect(orion('image', 'push', 'shop')).rejects.toThrow(/no engine .*shop:latest/);
      expect(await push('one')).toMatch(/image\/shop-latest pushed for \w+: sent [\d.]+ ?M/);
      await orion('start', 'localhost/shop:latest');
      expect(await lab.replicaOf('shop')).toMatchObject({
        spec: { node: 'pi-2', workload: { ports: [{ target: 80 }] } },
        status: { image: { hasCheck: true } },
      });
      expect(await page()).toBe('one');
    });

    step('a change of the last layer transfers kilobytes, to the peers and to the node', async () => {
      const output = await push('two');
      expect(output).toMatch(/sent [\d.]+ ?K/);
      expect(output).toContain('orion restart shop --pull');
      await orion('restart', 'shop', '--pull', '--wait');
      expect(await page()).toBe('two');
      expect(await orion('logs', 'shop')).toMatch(/after fetching [\d.]+ ?K/);
    });

    step('a Dockerfile can build on a pushed image', async () => {
      lab.node.engine.cli('tag', image, 'base');
      await orion('image', 'push', 'base');
      const source = fs.mkdtempSync(join(lab.directory, 'job-'));
      fs.writeFileSync(
        join(source, 'Dockerfile'),
        'FROM base\nRUN --mount=from=shop,target=/shop cat /shop/www/index.html > /page',
      );
      const jobs = [{ name: 'derived', source, dockerfile: 'Dockerfile', command: 'grep two /page' }];
      const manifest = {
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'derived' },
        spec: { jobs },
      };
      fs.writeFileSync(join(source, 'orion.json'), JSON.stringify(manifest));
      await orion('apply', '-f', join(source, 'orion.json'));
      try {
        expect(await orion('run', 'derived', '--follow')).toMatch(/\btwo\b/);
      } finally {
        await orion('delete', 'job', 'derived');
        await orion('delete', 'image', 'base-latest');
      }
    });

    step('revisions keep their layers after the image is deleted, for backups and for an undo', async () => {
      const { body: pushed } = await lab.cluster.get<Image>('/api/images/shop-latest');
      await orion('delete', 'image', 'shop-latest');
      const backup = await fetch(`${(await lab.cluster.leader()).api}/api/backup`);
      const bytes = pushed.spec.variants.flatMap(blobsOf).reduce((sum, blob) => sum + blob.bytes, 0);
      expect((await backup.arrayBuffer()).byteLength).toBeGreaterThan(bytes);
      await orion('rollout', 'undo', 'shop', '--wait');
      expect(await page()).toBe('one');
    });

    step('a node that has the image starts it without peers', async () => {
      const { engine } = lab.nodes[1]!;
      const running = (): string => engine.cli('ps', '--quiet').trim();
      const before = running();
      await Promise.all(lab.cluster.peers.map((peer) => peer.kill()));
      engine.cli('kill', before);
      await lab.cluster.until('a new container runs', () => !['', before].includes(running()));
      expect(engine.cli('exec', running(), 'cat', '/www/index.html')).toBe('one');
    });
  },
  { skip: !canRunApps },
);
