// What the processes of an app, and the processes and containers of a preview, can connect to.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { commitFiles } from '../git/commit-files.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';

const stop = { graceSeconds: 0 };

/** It responds with the name of its service. */
const server = (name: string, port: object, more: object = {}): object => ({
  name,
  command: [
    'sh',
    '-c',
    'mkdir /tmp/$$; cd /tmp/$$; echo $ORION_SERVICE_NAME > index.html; exec busybox httpd -f -p ${PORT:-80}',
  ],
  ports: [{ name: 'http', ...port }],
  stop,
  ...more,
});

const client = (name: string, more: object): object => ({ name, command: ['sleep', '1000'], stop, ...more });

const manifest = JSON.stringify({
  apiVersion: 'orion/v1',
  kind: 'Config',
  metadata: { name: 'wiki' },
  spec: {
    services: [
      server('pages', { publish: 5_432 }, { source: '.' }),
      client('editor', { source: '.' }),
      server('search', { target: 80 }, { image }),
    ],
  },
});

journey(
  'the connections of processes and previews',
  (step) => {
    let lab: AppLab;
    let ofDatabase: readonly string[];

    /** The service that responds at each address, or `-`. */
    async function reachedBy(service: string, addresses: readonly string[]): Promise<string> {
      const line = `for one in ${addresses.join(' ')}; do busybox wget -qO- http://$one 2> /dev/null || echo -; done`;
      return (await lab.exec(service, line)).stdout.trim().replaceAll('\n', ' ');
    }

    beforeAll(async () => {
      lab = await AppLab.start({ hasNames: true, hasUsers: true });
      const db = server('db', { target: 80 }, { image, reachable: 'networks' });
      await lab.apply('shop', { together: true, services: [db, client('shop', { path: '/' })] });
      await lab.apply('blog', {
        services: [client('blog', { path: '/' }), server('open', {}, { path: '/' })],
      });
      for (const service of ['shop', 'blog', 'open']) await lab.replicaOf(service);
      const { ports } = (await lab.replicaOf('db')).status;
      const [address = ''] =
        /(?<=inet )(?!127)[\d.]+/.exec((await lab.exec('db', 'busybox ip -4 address')).stdout) ?? [];
      ofDatabase = ['db.orion', `127.0.0.1:${ports['http']}`, address];
    });
    afterAll(() => lab?.close());

    step(
      "a closed service serves its app's processes and the machine, but no process of another app",
      async () => {
        await expect.poll(() => reachedBy('shop', ofDatabase), { timeout: 30_000 }).toBe('db db db');
        expect(await reachedBy('blog', [...ofDatabase, 'open.orion:18000'])).toBe('- - - open');
        for (const address of ofDatabase)
          expect(await lab.fetch(lab.node.box, `http://${address}`)).toBe('db\n');
      },
    );

    step(
      'a preview reaches its own services under the names of production, and none of production',
      async () => {
        const repository = join(lab.directory, 'wiki');
        fs.chmodSync(lab.directory, 0o755);
        execFileSync('git', ['init', '-qb', 'main', repository]);
        commitFiles(repository, { 'orion.yaml': manifest, page: '' });
        execFileSync('git', ['-C', repository, 'branch', 'x']);
        execFileSync('chown', ['-R', 'nobody', repository]);
        expect(
          await lab.orion('git', 'follow', 'wiki', `file://${repository}`, '--previews', 'x', '--yes'),
        ).toMatchObject({ exitCode: 0 });
        for (const name of ['pages', 'editor', 'search'])
          for (const one of [name, `${name}--x`]) await lab.replicaOf(one);
        const addresses = [
          'pages.orion:18000',
          `${lab.node.box.address}:5432`,
          'open.orion:18000',
          ...ofDatabase,
        ];
        await expect
          .poll(() => reachedBy('editor', ['pages.orion:5432', ...addresses.slice(1)]), { timeout: 30_000 })
          .toBe('pages pages open - - -');
        for (const service of ['editor--x', 'search--x'])
          expect(await reachedBy(service, addresses)).toBe('pages--x - - - - -');
        expect(await reachedBy('editor--x', ['pages.orion:5432', '127.0.0.1:5432'])).toBe('pages--x -');
      },
    );

    step('a setting for previews opens a service, unless it is closed', async () => {
      await lab.orion('setting', 'set', 'wiki-preview-hosts', 'http://open.orion:18000 db.orion');
      for (const service of ['editor--x', 'search--x'])
        await expect
          .poll(() => reachedBy(service, ['open.orion:18000', 'db.orion']), { timeout: 30_000 })
          .toBe('open -');
    });

    step('the rules survive a flush of the firewall', async () => {
      await lab.node.box.run('nft', ['flush', 'ruleset']);
      expect([
        await reachedBy('blog', ofDatabase.slice(2)),
        await reachedBy('shop', ofDatabase.slice(2)),
      ]).toEqual(['-', 'db']);
    });
  },
  { skip: !canRunApps },
);
