// Strict isolation on three nodes with real engines: compared with real Compose, under faults, and with the features that use a network.

import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { Prng } from '../../src/lib/prng.ts';
import { routedAddressOf } from '../../src/model/network/service-address.ts';
import type { Assignment, Node } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { freshSeed } from '../seed.ts';
import { AppLab, canRunApps, image, type LabNode } from './app-lab.ts';
import { packBusybox } from './engines.ts';
import { forwardPort } from './forward-port.ts';
import { caddyImage, loadImage } from './images.ts';
import { textOf, underCompose, underOrion } from './isolation/expectations.ts';
import {
  composeFileOf,
  containerNameOf,
  type Layout,
  type Network,
  projectsOf,
  randomLayout,
  serviceOf,
} from './isolation/layout.ts';
import { type Container, Survey } from './isolation/survey.ts';
import { hasRegistry, RealRegistry } from './real-registry.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const hasPrograms = fs.existsSync(composeProgram) && caddyImage.isAvailable && hasRegistry;

const generated = randomLayout(new Prng(freshSeed));

const outer = { owner: 'shop', key: 'outer' };
const backend = { owner: 'shop', key: 'backend', isInternal: true };
const ofBlog = { owner: 'blog', key: 'default' };
/** The blog has one network. */
const homelab: Layout = [
  { project: 'shop', title: 'front', networks: [outer], restart: 'no' },
  { project: 'shop', title: 'web', networks: [outer, backend] },
  { project: 'shop', title: 'db', networks: [backend] },
  { project: 'blog', title: 'pages', networks: [ofBlog] },
  { project: 'stats', title: 'report', networks: [{ owner: 'stats', key: 'default' }, backend] },
];

journey(
  `strict isolation, with the seed ${freshSeed}`,
  (step) => {
    let lab: AppLab;
    let survey: Survey;
    let registry: RealRegistry;

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 3, hasNames: true });
      survey = await Survey.start(lab);
      registry = await RealRegistry.start(join(lab.directory, 'registry'));
    });
    afterAll(async () => {
      registry?.close();
      await lab?.close();
    });

    async function orion(line: string): Promise<string> {
      const { exitCode, stdout, stderr } = await lab.orion(...line.split(' '));
      if (exitCode !== 0) throw new Error(`orion ${line}: ${stdout}${stderr}`);
      return stdout + stderr;
    }

    async function shell({ box, engine }: LabNode, script: string): Promise<string> {
      const variables = [`DOCKER_HOST=unix://${engine.socket}`, `HOME=${lab.directory}`];
      const command = ['-C', lab.directory, ...variables, 'sh', '-ec', script];
      const { exitCode, stdout, stderr } = await box.run('env', command);
      if (exitCode !== 0) throw new Error(`${script}: ${stderr}`);
      return stdout;
    }

    const compose = (project: string, words: string): Promise<string> =>
      shell(lab.node, `${composeProgram} -f ${project}/compose.yaml ${words}`);

    function write(project: string, file: object): void {
      fs.mkdirSync(join(lab.directory, project), { recursive: true });
      fs.writeFileSync(join(lab.directory, project, 'compose.yaml'), JSON.stringify(file));
    }

    function writeAll(layout: Layout): void {
      const extension = { 'x-orion': { optional: [survey.directory] } }; // The mount must not tie an app to its node.
      for (const project of projectsOf(layout))
        write(project, { ...composeFileOf(layout, project, survey.serverFor), ...extension });
    }

    async function openOnly(...open: readonly LabNode[]): Promise<void> {
      for (const node of lab.nodes)
        await orion(`node ${open.includes(node) ? 'uncordon' : 'cordon'} ${node.box.name}`);
    }

    async function remove(...apps: readonly string[]): Promise<void> {
      for (const app of apps) await orion(`delete app/${app} --yes`);
      await lab.cluster.until('their replicas are gone', async () =>
        (await lab.cluster.list<Assignment>('assignments')).every(
          ({ spec }) => !apps.includes(spec.workload.app ?? ''),
        ),
      );
    }

    /** Throws unless each service has one that is ready. */
    async function replicasOf(layout: Layout): Promise<readonly Assignment[]> {
      const all = await lab.cluster.list<Assignment>('assignments');
      return layout.map(serviceOf).map((service) => {
        const own = all.filter(({ spec }) => spec.service === service);
        return present(
          own.find(isReady),
          `${service} is ready: ${JSON.stringify(own.map((one) => one.status))}`,
        );
      });
    }

    const containersOf = async (layout: Layout): Promise<readonly Container[]> =>
      (await replicasOf(layout)).map(({ spec, status }) => ({
        service: spec.service,
        pid: present(status.pid, 'it runs'),
        nodePorts: Object.values(status.ports),
      }));

    const expectIsolation = (layout: Layout): Promise<void> =>
      survey.expectReach(layout, underOrion(layout), () => containersOf(layout));

    const pidsOf = async (layout: Layout): Promise<readonly number[]> =>
      (await containersOf(layout)).map(({ pid }) => pid);

    /** Those that hold the table which a flush spares. */
    const holdersOn = ({ box }: LabNode): readonly number[] =>
      box.pids().filter((pid) => readOr(`/proc/${pid}/cmdline`) === 'nft\0-i\0');

    const tablesOn = async (node: LabNode): Promise<readonly string[]> =>
      (await shell(node, 'nft list tables')).match(/orion\S+/g) ?? [];

    const untilEnforced = (): Promise<unknown> =>
      lab.cluster.until('every node has both tables', async () => {
        const tables = (await Promise.all(lab.nodes.map(tablesOn))).flat();
        return tables.filter((one) => one.startsWith('orion_isolation')).length === 2 * lab.nodes.length;
      });

    /** Sets the setting, and resolves when the shop has restarted by itself. The other apps have one segment, and keep running. */
    async function switchTo(mode: 'strict' | 'off'): Promise<void> {
      const [shop, others] = [homelab.slice(0, 3), homelab.slice(3)];
      const [before, kept] = [await pidsOf(shop), await pidsOf(others)];
      await orion(`setting set orion-isolation ${mode}`);
      await lab.cluster.until('the shop has restarted', async () =>
        (await pidsOf(shop)).every((pid) => !before.includes(pid)),
      );
      expect(await pidsOf(others)).toEqual(kept);
    }

    async function expectNoIsolation(): Promise<void> {
      const open = ['blog-pages reaches shop-db by NAME.orion', 'shop-front reaches shop-db by an address'];
      const wanted = [...open, 'shop-db reaches outside by an address'].map((one) => `${one} over udp`);
      await lab.cluster.until('every container reaches the database', async () => {
        const contacts = await survey.probe(homelab, await containersOf(homelab));
        expect(contacts.map(textOf)).toEqual(expect.arrayContaining(wanted));
        return true;
      });
    }

    step('random projects reach each other under Compose as the model says', async () => {
      writeAll(generated);
      for (const project of projectsOf(generated)) await compose(project, 'up -d');
      const containers = generated.map((member) => ({
        service: serviceOf(member),
        pid: Number(lab.node.engine.cli('inspect', '--format', '{{.State.Pid}}', containerNameOf(member))),
        nodePorts: [],
      }));
      await survey.expectReach(generated, underCompose(generated), () => Promise.resolve(containers));
      for (const project of projectsOf(generated).toReversed()) await compose(project, 'down');
    });

    step('they do the same under orion, on one node', async () => {
      survey.forget();
      await openOnly(lab.node);
      for (const project of projectsOf(generated)) await orion(`start ${project}/compose.yaml`);
      await expectIsolation(generated);
    });

    step('they do the same on three nodes', async () => {
      const projects = projectsOf(generated);
      await remove(...projects.slice(1));
      for (const [at, node] of [...lab.nodes.entries()].slice(1)) {
        await openOnly(node);
        await orion(`start ${projects[at]}/compose.yaml`);
      }
      await expectIsolation(generated);
      expect(new Set((await replicasOf(generated)).map(({ spec }) => spec.node)).size).toBe(3);
      await remove(...projects);
    });

    step('the setting isolates running apps, and restarts only those with several networks', async () => {
      await orion('setting set orion-isolation off');
      await openOnly(lab.node);
      writeAll(homelab);
      for (const project of projectsOf(homelab)) await orion(`start ${project}/compose.yaml`);
      await expectNoIsolation();
      await switchTo('strict');
      await untilEnforced();
      survey.forget();
      await expectIsolation(homelab);
    });

    const services = homelab.map(serviceOf);
    const flush = async (): Promise<void> => {
      await shell(lab.node, 'nft flush ruleset');
      await survey.untilProbed(services);
    };
    const withoutAgent = (fault: () => Promise<unknown>) => async (): Promise<void> => {
      await lab.node.agent.kill();
      await fault();
      await survey.untilProbed(services);
      lab.node.agent.start();
    };
    const endHolder = (): Promise<unknown> => {
      process.kill(present(holdersOn(lab.node)[0], 'the table has a holder'), 'SIGKILL');
      return lab.cluster.until('the holder has ended', () => holdersOn(lab.node).length === 0);
    };

    step.for([
      ['a flush of the firewall', flush],
      ['a flush while no agent runs', withoutAgent(flush)],
      ['the end of the agent and of the holder of its rules', withoutAgent(endHolder)],
      ['a restart of the engine', () => lab.node.engine.restart()],
    ] as const)('no forbidden connection succeeds during %s, and the others return', async ([, fault]) => {
      survey.keepProbing(await containersOf(homelab), underOrion(homelab));
      await survey.untilProbed(services);
      await fault();
      await untilEnforced();
      await expectIsolation(homelab);
    });

    step('none succeeds during a failover', async () => {
      const { box, engine } = lab.node;
      await openOnly(...lab.nodes);
      box.cut();
      await lab.cluster.until('all apps run on other nodes', async () =>
        (await replicasOf(homelab)).every(({ spec }) => spec.node !== box.name),
      );
      box.mend();
      await lab.cluster.until('the node has stopped its containers', () => engine.cli('ps', '-q') === '');
      await survey.untilProbed(services);
      await expectIsolation(homelab);
      survey.stopProbing();
    });

    step('an edit of the networks opens and closes connections', async () => {
      const moved: Readonly<Record<string, readonly Network[]>> = {
        front: [backend],
        report: [ofBlog],
      };
      const edited = homelab.map((one) =>
        Object.assign({}, one, { networks: moved[one.title] ?? one.networks }),
      );
      for (const layout of [edited, homelab]) {
        const before = await pidsOf(layout.slice(0, 1));
        writeAll(layout);
        for (const project of projectsOf(layout)) await orion(`start ${project}/compose.yaml`);
        await lab.cluster.until('the edit has taken effect', async () => {
          const contacts = await survey.probe(layout, await containersOf(layout));
          expect(await pidsOf(layout.slice(0, 1))).not.toEqual(before);
          return contacts.every(underOrion(layout).permits);
        });
        survey.forget();
        await expectIsolation(layout);
      }
    });

    const wget = (url: string): string => `timeout 5 wget -qO- ${url}`;

    step('a hook is on the networks of its service, and on no others', async () => {
      const on = (name: string, ...networks: readonly string[]): object => ({
        name,
        image,
        stop: { graceSeconds: 0 },
        reachable: 'networks',
        networks: networks.map((one) => ({ name: one })),
        ports: [{ name: 'web', target: 80 }],
      });
      const script = `${wget('near')} && ${wget('near.orion')} && ! ${wget('far')} && ! ${wget('far.orion')}`;
      const hooks = { beforeStart: { command: ['sh', '-c', script] } };
      const hooked = { ...on('hooked', 'a'), hooks, dependsOn: ['near', 'far'] };
      await openOnly(lab.node);
      await lab.apply('hooks', { together: true, services: [on('near', 'a', 'b'), on('far', 'b'), hooked] });
      await lab.replicaOf('hooked');
      await remove('hooks');
    });

    const page = (url: string): Promise<string> =>
      lab.cluster.until(`${url} responds`, () => lab.fetch(lab.stranger, url));

    async function publish(version: string): Promise<void> {
      const files = packBusybox(fs.mkdtempSync(join(lab.directory, 'image-')));
      const script = `trap exit TERM; echo ${version} > /www/index.html; httpd -f -h /www & wait`;
      const config = { Env: ['PATH=/bin'], Cmd: ['sh', '-c', script] };
      await registry.push('notes', version, [fs.readFileSync(files)], config, new Date());
      for (const { box } of lab.nodes) await forwardPort(box, registry.address);
    }

    step('health checks, a published port, a route, exec, forward and an own proxy work', async () => {
      await publish('1.0');
      const { engine, box } = lab.node;
      loadImage(engine, caddyImage, 'localhost/caddy:2');
      const command = 'caddy reverse-proxy --from :80 --to web:80';
      write('proxy', {
        services: { caddy: { image: 'localhost/caddy:2', command, ports: ['81:80'], networks: ['edge'] } },
        networks: { edge: { name: 'edge' } },
      });
      await compose('proxy', 'up -d');
      await lab.cluster.until('the node reports the network', async () =>
        (await lab.cluster.list<Node>('nodes')).some(({ status }) => status.engineNetworks?.includes('edge')),
      );
      const checking = (url: string): object => ({
        restart: 'always',
        healthcheck: { test: wget(url), interval: '2s' },
      });
      const db = { image, stop_grace_period: '0s', expose: [80], volumes: ['db:/state'], networks: ['back'] };
      const web = {
        image: `${registry.address}/notes:1.0`,
        depends_on: { db: { condition: 'service_healthy' } },
        ports: ['8080:80'],
        labels: ['traefik.enable=true', 'traefik.http.routers.notes.rule=Host(`notes.example.org`)'],
        networks: ['edge', 'back'],
      };
      write('notes', {
        services: { db: { ...db, ...checking('127.0.0.1') }, web: { ...web, ...checking('db') } },
        networks: { edge: { external: true }, back: { internal: true } },
        volumes: { db: {} },
        'x-orion': { update: { tags: '^1' }, copies: 1 },
      });
      await lab.orion('setting', 'set', 'orion-middlewares', 'default@entrypoint: {}');
      await orion('start notes/compose.yaml --wait');
      await openOnly(...lab.nodes);

      expect(await page(`http://${box.address}:81/`)).toBe('1.0\n');
      for (const { box: one } of lab.nodes) {
        expect(await page(`http://${one.address}:8080/`)).toBe('1.0\n');
        const options = ['-sf', '-m', '5', '--noproxy', '*', '-H', 'Host: notes.example.org', one.address];
        const routed = async (): Promise<string | false> =>
          (await lab.stranger.run('curl', options)).stdout || false;
        expect(await lab.cluster.until('the route responds', routed)).toBe('1.0\n');
      }
      expect((await lab.exec('notes-web', wget('notes-db.orion'))).stdout).toBe('hello\n');
      expect((await lab.exec('notes-db', wget('web'))).stdout).toBe('1.0\n');
      const { stdout: addresses } = await lab.exec(
        'notes-db',
        'ip -o -4 addr | grep -o "inet [0-9.]*" | cut -c6-',
      );
      const hosts = ['db', routedAddressOf('notes-db'), ...addresses.split('\n').slice(1, -1)];
      const tries = hosts.map((host) => `${wget(host)} &`).join(' ');
      expect(engine.cli('exec', 'proxy-caddy-1', 'sh', '-c', `${tries} ${wget('web')}; wait`)).toBe('1.0\n');

      const peers = `ORION_PEERS=http://${lab.stranger.address}:6060`;
      const forward = [peers, process.execPath, mainFile, 'forward', 'notes-db', '8099:80'];
      const child = spawn('env', [...lab.stranger.prefix, ...forward], { stdio: 'ignore' });
      onTestFinished(() => void child.kill());
      expect(await page('http://127.0.0.1:8099/')).toBe('hello\n');
    });

    step('an update passes its trial, and a rehearsal passes', async () => {
      await publish('1.1');
      expect(await orion('update app/notes --yes --verbose')).toMatch(
        /it now runs \S+notes:1\.1@[^]*trying them on a copy/,
      );
      expect(await page(`http://${lab.node.box.address}:81/`)).toBe('1.1\n');
      expect(await orion('rehearse app/notes')).toContain('passed on');
    });

    step('a container on a network of the engine reaches its services again after a flush', async () => {
      await shell(lab.node, 'nft flush ruleset');
      const script = `${wget(`${lab.stranger.address}:6060/api/nodes`)} > /dev/null && ${wget('notes-db.orion')}`;
      await lab.cluster.until(
        'it reaches another machine, and then the database',
        async () => (await lab.exec('notes-web', script)).stdout === 'hello\n',
      );
      await remove('notes');
    });

    step('without the setting, all is open again, and no network, table or process is left', async () => {
      await switchTo('off');
      await expectNoIsolation();
      await lab.cluster.until('only the usual network of each app is left', async () => {
        const networks = lab.nodes.flatMap(
          ({ engine }) =>
            engine.cli('network', 'ls', '--format', '{{.Name}}').match(/(?<=^orion-).*(?=-)/gm) ?? [],
        );
        expect(networks.toSorted()).toEqual(projectsOf(homelab).toSorted());
        const tables = (await Promise.all(lab.nodes.map(tablesOn))).flat();
        // A network that apps share has a table, too.
        const created = lab.nodes.flatMap(
          ({ engine }) =>
            engine.cli('network', 'ls', '-q', '--filter', 'label=orion.agent').match(/\S+/g) ?? [],
        );
        expect(tables.filter((one) => /^orion(_isolation|[\da-f]{10})/.test(one))).toHaveLength(
          created.length,
        );
        expect(lab.nodes.flatMap(holdersOn)).toEqual([]);
        return true;
      });
    });
  },
  { skip: !canRunApps || !hasPrograms },
);
