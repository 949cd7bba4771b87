// The networks of apps, on a real engine.

import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { isActive } from '../../src/model/jobs/jobs.ts';
import type { Assignment, Run } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';

const stop = { graceSeconds: 0 };

/** Serves `text` on port 7103, which it does not declare. */
const serving = (name: string, text: string, more: object = {}): object => ({
  name,
  image,
  stop,
  command: ['sh', '-c', `echo ${text} > /www/index.html; exec httpd -f -p 7103 -h /www`],
  ...more,
});

const database = (app: string, text = app): object =>
  serving(`${app}-db`, text, { container: { aliases: ['db', 'Main_DB.local'] } });

const web = (app: string, publish: number): object => ({
  name: `${app}-web`,
  image,
  stop,
  env: { PORT: '1' },
  ports: [{ name: 'web', target: 80, publish }],
  health: { ready: { http: '/', port: 80 } },
  metrics: { port: 'web', path: '/index.html' },
});

journey(
  'apps on one engine',
  (step) => {
    let lab: AppLab;
    beforeAll(async () => {
      lab = await AppLab.start();
      await lab.apply('photos', { together: true, services: [database('photos'), web('photos', 8_081)] });
      await lab.apply('papers', { together: true, services: [database('papers'), web('papers', 8_082)] });
      for (const name of ['photos-db', 'photos-web', 'papers-db', 'papers-web']) await lab.replicaOf(name);
    });
    afterAll(() => lab.close());

    const outputOf = async (service: string, script: string): Promise<string> =>
      (await lab.exec(service, script)).stdout.trim();
    const addressOf = (service: string): Promise<string> =>
      outputOf(service, 'ip -o -4 addr show eth0 | grep -o "inet [0-9.]*" | cut -c6-');
    const networks = (): readonly string[] =>
      lab.node.engine
        .cli('network', 'ls', '--format', '{{.Name}}')
        .match(/(?<=^orion-)[a-z]+/gm)
        ?.toSorted() ?? [];

    step("a new network takes a subnet of orion's ranges that no route or other network has", async () => {
      const { engine, box } = lab.node;
      expect(await addressOf('photos-db')).toMatch(/^172\.16\./);
      await box.run('ip', ['route', 'add', '172.16.0.0/16', 'dev', 'lo', 'table', '52']);
      engine.cli('network', 'create', '--subnet=10.188.0.0/16', 'other');
      await lab.apply('notes', { together: true, services: [database('notes')] });
      await lab.replicaOf('notes-db');
      expect(await addressOf('notes-db')).toMatch(/^10\.191\./);
      await lab.apply('notes', { services: [] });
      await lab.cluster.until('its network is gone', () => !networks().includes('notes'));
      engine.cli('network', 'rm', 'other');
      await box.run('ip', ['route', 'flush', 'table', '52']);
    });

    step('a container is scraped through the API, and its HTML is served as text', async () => {
      const scraped = await lab.cluster.until('the scrape succeeds', async () => {
        const { api } = await lab.cluster.leader();
        const { metadata } = await lab.replicaOf('photos-web');
        const response = await fetch(`${api}/api/assignments/${metadata.name}/metrics`);
        const body = await response.text();
        return response.ok && `${response.headers.get('content-type')} ${body}`;
      });
      expect(scraped).toMatch(/^text\/plain;.* hello/);
    });

    step(
      'each container answers under its name and aliases, on any port, and only in its own app',
      async () => {
        const names = ['db', 'photos-db', 'Main_DB.local'];
        const asking = names.map((name) => `wget -qO- ${name}:7103`).join('; ');
        expect(await outputOf('photos-web', asking)).toBe('photos\nphotos\nphotos');
        expect(await outputOf('papers-web', 'wget -qO- db:7103')).toBe('papers');
        const other = await addressOf('photos-db');
        expect(await outputOf('photos-web', `wget -qO- ${other}:7103`)).toBe('photos');
        expect(await outputOf('papers-web', `timeout 2 wget -qO- ${other}:7103 || echo closed`)).toBe(
          'closed',
        );
      },
    );

    step('a container keeps its own port, and its variable PORT', async () => {
      const url = `http://${lab.node.box.address}:8081/`;
      expect(await lab.cluster.until('it responds', () => lab.fetch(lab.stranger, url))).toBe('hello\n');
      expect(await outputOf('photos-web', 'env | grep ^PORT')).toBe('PORT=1');
    });

    step('other machines reach no other port, even with a route, and containers reach them', async () => {
      const { stranger, node } = lab;
      const [db, front] = [await addressOf('photos-db'), await addressOf('photos-web')];
      for (const address of [db, front])
        await stranger.run('ip', ['route', 'add', address, 'via', node.box.address]);
      expect(await lab.fetch(node.box, `http://${db}:7103/`)).toBe('photos\n');
      const { web: port } = (await lab.replicaOf('photos-web')).status.ports;
      const closed = [`${node.box.address}:7103`, `${node.box.address}:${port}`, `${db}:7103`, `${front}:80`];
      const results = await Promise.allSettled(closed.map((host) => lab.fetch(stranger, `http://${host}/`)));
      expect(results.map(({ status }) => status)).toEqual(closed.map(() => 'rejected'));
      expect(await outputOf('photos-db', `nc -w 5 ${stranger.address} 6060 -e true && echo open`)).toBe(
        'open',
      );
    });

    step('the gateway keeps its MAC address when a link with a lower one joins the bridge', async () => {
      const onNode = async (script: string): Promise<string> => {
        const { exitCode, stdout, stderr } = await lab.node.box.run('sh', ['-ec', script]);
        expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
        return stdout.trim();
      };
      const bridge = await onNode(`ip route get ${await addressOf('photos-db')} | grep -o 'orion[^ ]*'`);
      const readMac = `ip link show ${bridge} | grep link/ether`;
      const before = await onNode(readMac);
      const join = `ip link add lowest address 02:00:00:00:00:01 master ${bridge} type veth peer name other-end`;
      expect(await onNode(`${join}; ${readMac}; ip link delete lowest`)).toBe(before);
      expect(await outputOf('photos-db', 'wget -qO- photos-web')).toBe('hello');
    });

    step(
      'a replaced container gets no traffic, and hooks and jobs join the network without taking a name',
      async () => {
        const asking = ['sh', '-c', 'for i in 1 2 3 4 5 6; do wget -qO- db:7103 || exit; done'];
        const hooks = {
          beforeStart: {
            command: ['sh', '-c', 'wget -qO- papers-web && [ $(nslookup -type=a db | grep -c ^Name) -le 1 ]'],
          },
        };
        await lab.apply('papers', {
          together: true,
          services: [{ ...database('papers', 'new'), hooks }, web('papers', 8_082)],
          jobs: [{ name: 'dump', image, command: asking }],
        });
        await lab.cluster.until('only the new revision is left', async () => {
          const all = await lab.cluster.list<Assignment>('assignments');
          const own = all.filter(({ spec }) => spec.service === 'papers-db');
          return own.length === 1 && own[0]?.spec.revision === 2 && own[0].status.ready !== false;
        });
        expect((await lab.orion('run', 'dump')).exitCode).toBe(0);
        const run = await lab.cluster.until('the run has ended', async () =>
          (await lab.cluster.list<Run>('runs')).find((one) => !isActive(one)),
        );
        expect(run.status.lastLines).toEqual(Array.from({ length: 6 }, () => 'new'));
      },
    );

    const api = (text: string, more: object = {}): object =>
      serving('api', text, {
        health: {
          ready: {
            command: ['sh', '-c', '! grep broken /www/index.html && [ ! -e /tmp/sick ]'],
            everySeconds: 1,
            timeoutSeconds: 30,
          },
        },
        ...more,
      });
    const applyShop = (service: object): Promise<void> =>
      lab.apply('shop', {
        together: true,
        services: [service, serving('front', 'front')],
        jobs: [{ name: 'probe', image, command: ['sh', '-c', 'hostname -i'] }],
      });
    const replicasOfApi = async (): Promise<readonly Assignment[]> =>
      (await lab.cluster.list<Assignment>('assignments')).filter(({ spec }) => spec.service === 'api');
    const untilAnswer = (address: string, text: string): Promise<unknown> =>
      lab.cluster.until(
        `${address} leads to "${text}"`,
        async () => (await outputOf('front', `timeout 2 wget -qO- ${address}:7103`)) === text,
      );
    /** One call to each address of the name. */
    const callAll =
      'for at in $(nslookup -type=a api | sed -n "/^Name/,\\$s/^Address: *//p"); do timeout 2 wget -qO- $at:7103; done';
    const networkOfShop = (): string =>
      present(
        /^orion-shop-.*/m.exec(lab.node.engine.cli('network', 'ls', '--format', '{{.Name}}')),
        'it exists',
      )[0];
    let first: string;

    step(
      'a service keeps its address through a crash, an update, and a stop during which a job runs',
      async () => {
        const rollout = { strategy: 'recreate' };
        await applyShop(api('one', { rollout }));
        await lab.replicaOf('front');
        const { status } = await lab.replicaOf('api');
        first = await addressOf('api');
        await untilAnswer(first, 'one');
        process.kill(present(status.pid, 'it runs'), 'SIGKILL');
        await lab.cluster.until(
          'it was restarted',
          async () => (await lab.replicaOf('api')).status.restarts === 1,
        );
        expect(await addressOf('api')).toBe(first);

        await applyShop(api('two', { rollout }));
        await untilAnswer(first, 'two');
        expect((await lab.orion('stop', 'api')).exitCode).toBe(0);
        await lab.cluster.until('it has stopped', async () => (await replicasOfApi()).length === 0);
        await lab.node.agent.kill();
        lab.node.agent.start();
        expect((await lab.orion('run', 'probe')).exitCode).toBe(0);
        const run = await lab.cluster.until('the run has ended', async () =>
          (await lab.cluster.list<Run>('runs')).find((one) => one.spec.job === 'probe' && !isActive(one)),
        );
        expect(run.status.lastLines).toEqual([expect.stringMatching(/^[\d.]+$/)]);
        expect(run.status.lastLines).not.toContain(first);
        await lab.orion('start', 'api');
        await lab.replicaOf('api');
        expect(await addressOf('api')).toBe(first);
      },
    );

    step('with start-first, every address of a service leads to its ready container', async () => {
      await applyShop(api('broken'));
      await lab.cluster.until(
        'both versions run',
        async () => (await replicasOfApi()).filter(({ status }) => status.state === 'running').length === 2,
      );
      expect(await outputOf('front', callAll)).toBe('two\ntwo');
      const network = networkOfShop();
      const limits = ['--ulimit', 'nofile=1024', '--ulimit', 'nproc=1024'];
      expect(
        lab.node.engine.cli('run', '--rm', ...limits, '--network', network, image, 'sh', '-c', callAll),
      ).toBe('two\ntwo\n');

      await applyShop(api('three'));
      await lab.cluster.until(
        'only the new revision is left',
        async () => (await lab.replicaOf('api')).spec.revision > 3,
      );
      expect(await addressOf('api')).not.toBe(first);
      expect(await outputOf('front', `wget -qO- ${first}:7103`)).toBe('three');
    });

    step('a replica that turns unready gets no calls until it is ready again', async () => {
      await applyShop(api('three', { replicas: 2 }));
      await lab.cluster.until(
        'both are ready',
        async () => (await replicasOfApi()).filter(isReady).length === 2,
      );
      const inSecond = async (script: string): Promise<void> =>
        expect((await lab.exec('api/1', script)).exitCode).toBe(0);
      const untilAnswers = (texts: string): Promise<unknown> =>
        lab.cluster.until(
          `the name leads to ${texts}`,
          async () => (await outputOf('front', `(${callAll}) | sort | xargs`)) === texts,
        );
      await inSecond('echo second > /www/index.html; touch /tmp/sick');
      await untilAnswers('three three');
      await inSecond('rm /tmp/sick');
      await untilAnswers('second three');
    });

    step(
      'on a network without a configured subnet, as 0.3.0 creates it, an old address still leads to its service',
      async () => {
        const { engine } = lab.node;
        const network = networkOfShop();
        const agent = engine
          .cli('network', 'inspect', '--format', '{{index .Labels "orion.agent"}}', network)
          .trim();
        await lab.apply('shop', { services: [] });
        await lab.cluster.until('its network is gone', () => !networks().includes('shop'));
        engine.cli(
          'network',
          'create',
          '--label',
          `orion.agent=${agent}`,
          '--label',
          'orion.app=shop',
          network,
        );
        await applyShop(api('four'));
        await Promise.all([lab.replicaOf('front'), lab.replicaOf('api')]);
        const old = await addressOf('api');
        await applyShop(api('five'));
        await lab.cluster.until(
          'only the new revision is left',
          async () => (await lab.replicaOf('api')).spec.revision === 2,
        );
        await untilAnswer(old, 'five');
        await lab.apply('shop', { services: [] });
        await lab.cluster.until('its network is gone', () => !networks().includes('shop'));
      },
    );

    step('after a flush of the firewall, names, ports and the way out return without a restart', async () => {
      const { stranger, node } = lab;
      const pidOfWeb = async (): Promise<unknown> => (await lab.replicaOf('photos-web')).status.pid;
      const before = await pidOfWeb();
      expect((await node.box.run('nft', ['flush', 'ruleset'])).exitCode).toBe(0);
      const script = `nc -w 1 ${stranger.address} 6060 -e true && timeout 2 wget -qO- db:7103`;
      await lab.cluster.until(
        'it reaches another machine, and then its database',
        async () => (await outputOf('photos-web', script)) === 'photos',
      );
      await lab.cluster.until('its port responds', () =>
        lab.fetch(stranger, `http://${node.box.address}:8081/`),
      );
      expect(await pidOfWeb()).toBe(before);
    });

    step('an agent restores the firewall of its networks', async () => {
      const { agent, box } = lab.node;
      const tables = async (): Promise<readonly string[]> =>
        (await box.run('nft', ['list', 'tables'])).stdout.match(/orion[\da-f]{10}$/gm) ?? [];
      await agent.kill();
      for (const table of await tables()) await box.run('nft', ['delete', 'table', 'inet', table]);
      expect(await tables()).toEqual([]);
      agent.start();
      await lab.cluster.until('both tables are back', async () => (await tables()).length === 2);
    });

    step('a network goes with its app, also if the agent has crashed meanwhile', async () => {
      expect(networks()).toEqual(['papers', 'photos']);
      await lab.apply('papers', { services: [] });
      await lab.cluster.until('its network is gone', () => networks().join() === 'photos');

      const { agent, engine, box } = lab.node;
      await agent.kill();
      await lab.apply('photos', { services: [] });
      // As if it had crashed after it removed the last container.
      engine.cli('rm', '--force', ...engine.cli('ps', '--all', '--quiet').trim().split('\n'));
      agent.start();
      await lab.cluster.until('no network is left', () => networks().length === 0);
      const tables = async (): Promise<string> => (await box.run('nft', ['list', 'tables'])).stdout;
      await lab.cluster.until(
        'no firewall table is left',
        async () => !/orion[\da-f]{10}$/m.test(await tables()),
      );
    });

    step('service:NAME shares a network, and follows its owner through a crash and a rollout', async () => {
      const loader = {
        name: 'loader',
        image,
        stop,
        command: 'sleep 9999',
        container: { network: 'service:tunnel' },
      };
      const apply = (text: string): Promise<void> =>
        lab.apply('vpn', { together: true, services: [loader, serving('tunnel', text)] });
      const untilShared = async (text: string): Promise<void> => {
        await lab.cluster.until(`it has the loopback of the tunnel "${text}"`, async () => {
          const { stdout } = await lab.exec('loader', 'ip -o -4 addr; wget -qO- 127.0.0.1:7103');
          seen.push(stdout);
          return stdout.endsWith(`${text}\n`);
        });
      };
      const seen: string[] = [];
      await apply('one');
      await lab.replicaOf('loader');
      await untilShared('one');

      process.kill(present((await lab.replicaOf('tunnel')).status.pid, 'it runs'), 'SIGKILL');
      await lab.cluster.until(
        'it was restarted',
        async () => (await lab.replicaOf('loader')).status.restarts === 1,
      );
      await untilShared('one');

      await lab.node.agent.kill();
      lab.node.agent.start();
      await apply('two');
      await untilShared('two');
      expect(seen.join()).not.toContain(lab.node.box.address);

      await lab.apply('vpn', { services: [] });
      await lab.cluster.until('no network is left', () => networks().length === 0);
    });
  },
  { skip: !canRunApps },
);
