// docs/guides/install.md, typed on machines of their own: a cluster of three, a fourth machine that runs services alone, and what happens to them.

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import type { Outcome } from '../cli/terminal.ts';
import { echoScript } from '../e2e/services.ts';
import { until } from '../e2e/until.ts';
import type { Box } from './box.ts';
import { canHost, Hosts } from './hosts.ts';
import { annId, Machine } from './machine.ts';
import { copiesIn } from './replicas.ts';

const open: Hosts[] = [];
afterEach(async () => {
  for (const hosts of open.splice(0)) await hosts.close();
});

const manifest = `
apiVersion: orion/v1
kind: Config
metadata: { name: web }
spec:
  services:
    - { name: web, runtime: node, path: /opt/web, entry: server.mjs, replicas: 4, ports: [{ name: http }] }
`;

const tokenIn = ({ stdout }: Outcome): string => /orion cluster join \S+/.exec(stdout)?.[0] ?? 'no token';

test.skipIf(!canHost)(
  'three machines become a cluster by one line each, and survive a pulled plug, an empty disk and a power cut',
  async () => {
    const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3', 'worker']);
    open.push(hosts);
    const machines = hosts.boxes.map((box) => new Machine(box));
    const [first, second, third, worker] = machines as [Machine, Machine, Machine, Machine];
    let typed = 0;
    const type = async (machine: Machine, line: string): Promise<Outcome> => {
      typed += 1;
      const outcome = await machine.type(line);
      if (outcome.exitCode === 0) return outcome;
      throw new Error(`${machine.box.name}: ${line}: ${outcome.stderr}${outcome.stdout}`);
    };
    const view = async (machine: Machine): Promise<ClusterView> =>
      JSON.parse((await machine.type('orion cluster status -o json')).stdout);
    /** `gone`: the peer that another one replaces. */
    const untilThreeVote = (machine: Machine, gone = ''): Promise<unknown> =>
      until('three peers vote', async () => {
        const { leader, peers } = await view(machine);
        const voters = peers.filter(({ voter, storeId }) => voter && storeId !== gone);
        if (leader !== null && voters.length === 3) return true;
        throw new Error(JSON.stringify(peers));
      });
    const untilRuns = (machine: Machine): Promise<unknown> =>
      until('the service runs as asked', async () => {
        const { exitCode, stderr, stdout } = await machine.type(
          'orion wait service web --for condition=Available --timeout 10s',
        );
        if (exitCode === 0) return true;
        throw new Error(stderr + stdout);
      });

    // Killed when its services run, and so hold the ports: the next one begins anew.
    await type(
      first,
      'orion cluster init & while [ ! -e /run/units/orion-peer.service ] && kill -0 $!; do sleep 0.1; done; kill -9 $!',
    );
    typed = 0;

    const startMs = performance.now();
    const second2 = tokenIn(await type(first, 'orion cluster init'));
    const third3 = tokenIn(await type(second, second2));
    const fourth = tokenIn(await type(third, third3));
    await untilThreeVote(second);
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    process.stdout.write(`a cluster of three machines: ${typed} lines typed, ${seconds} s\n`);
    expect(typed).toBe(3);
    const kept = ['config.toml', 'credentials.json'].map((name) =>
      first.ownerOf(`/home/ann/.config/orion/${name}`),
    );
    expect(kept).toEqual([annId, annId]);

    const invitation = (await type(first, 'orion cluster invite --agent')).stdout.trim();
    await type(worker, `orion cluster join ${invitation}`);
    for (const machine of machines) machine.put('/opt/web/server.mjs', echoScript());
    first.put('/home/ann/orion.yaml', manifest);
    await type(first, 'orion apply -f orion.yaml');
    await untilRuns(first);

    const replaced = (await view(first)).peers.find(({ id }) => id === 'pi-1')?.storeId ?? '';
    // As after an upgrade: peer and agent start again, and services continue.
    const copies = copiesIn(second.box);
    expect((await type(second, 'orion cluster init')).stderr).toContain(
      'belongs to cluster home already, as pi-2',
    );
    expect(copiesIn(second.box)).toEqual(copies);

    await first.crash();
    await untilRuns(second);

    // Another machine with the same name takes its place.
    first.format();
    first.put('/opt/web/server.mjs', echoScript());
    await first.boot();
    await until('the cluster has given up the earlier one', async () => {
      const { exitCode, stderr } = await first.type(fourth);
      if (exitCode === 0) return true;
      expect(stderr).toContain('"pi-1" runs');
      return false;
    });
    await untilThreeVote(second, replaced);

    for (const machine of machines) await machine.crash();
    for (const machine of machines) await machine.boot();
    await untilThreeVote(first);
    await untilRuns(first);

    // These machines have no engine and no cgroups of their own: test/machines covers the other checks.
    const checked = await first.type('orion doctor');
    expect(checked.stdout).toContain('3 of 3 peers answer');
    expect(checked.stdout).toMatch(/^users +good/m);
    await type(worker, 'orion uninstall --data --yes');
    expect(worker.files('/etc/systemd/system', '/var/lib', '/opt')).toEqual([
      'multi-user.target.wants',
      'web',
    ]);
  },
);

test.skipIf(!canHost)(
  'an installed machine has the names of services, and uninstall removes them, also without a running agent',
  async () => {
    const hosts = await Hosts.start(['pi-1']);
    open.push(hosts);
    const machine = new Machine(hosts.box('pi-1'));
    const changes = async (): Promise<string> =>
      (await machine.type('cat /etc/hosts; ip -4 route show table all; nft list tables')).stdout;
    const untouched = await changes();
    expect((await machine.type('orion cluster init')).exitCode).toBe(0);
    expect(await changes()).toBe(untouched);

    machine.put('/opt/web/server.mjs', echoScript());
    machine.put('/home/ann/orion.yaml', manifest.replace(/replicas: .*/, 'ports: [3000] }'));
    expect((await machine.type('orion apply -f orion.yaml --wait')).exitCode).toBe(0);
    const ask = 'orion exec web -- busybox wget -qO- http://web.orion:3000/';
    await until('a service reaches it by name', async () => (await machine.type(ask)).exitCode === 0);

    await machine.type('systemctl stop orion-agent.service');
    expect(await changes()).toContain('web.orion');
    expect((await machine.type('orion uninstall --yes')).exitCode).toBe(0);
    expect(await changes()).toBe(untouched);
  },
);

test.skipIf(!canHost)(
  'a volume outlives uninstall, and the next installation continues with its data',
  async () => {
    const hosts = await Hosts.start(['pi-1']);
    open.push(hosts);
    const machine = new Machine(hosts.box('pi-1'));
    const command = `[sh, -c, 'id -un >> "$ORION_VOLUME_NOTES/starts"; exec sleep 1000']`;
    machine.put(
      '/home/ann/orion.yaml',
      manifest.replace(/runtime: .*/, `path: /, command: ${command}, mounts: [{ volume: notes }] }`),
    );
    const volume = '/var/lib/orion/agent/volumes/notes';
    const install = async (): Promise<void> => {
      expect((await machine.type('orion cluster init')).exitCode).toBe(0);
      await until(
        'the cluster takes volumes',
        async () => (await machine.type('orion apply -f orion.yaml')).exitCode === 0,
      );
    };
    const untilShows = (line: string, text: string): Promise<unknown> =>
      until(`${line} shows ${text}`, async () => (await machine.type(line)).stdout.includes(text));

    await install();
    await untilShows(`cat ${volume}/data/starts`, 'orion-web\n');
    expect((await machine.type('orion cluster backup')).exitCode).toBe(0);
    expect((await machine.type('orion uninstall --data --yes')).stderr).toContain('--volumes');
    expect(machine.files('/var/lib/orion/kept-backups')).toHaveLength(1);
    await install();
    await untilShows(`cat ${volume}/data/starts`, 'orion-web\norion-web\n');
    machine.put('/home/ann/archive/photo', 'lake');
    const mountShare = `mount --mkdir --bind /home/ann/archive ${volume}/data/share`;
    const withShare = await machine.type(`${mountShare} && orion uninstall --data --volumes --yes`);
    expect(withShare.stderr).toContain(`${volume}/data/share is a mount point, and is kept`);
    expect([machine.files('/home/ann/archive'), machine.files(`${volume}/data`)]).toEqual([
      ['photo'],
      ['share'],
    ]);
    expect((await machine.type('orion uninstall --data --volumes --yes')).exitCode).toBe(0);
    expect(machine.files('/var/lib')).toEqual([]);
  },
);

test.skipIf(!canHost)(
  'in a terminal, Ctrl-C leaves services running, and the same line starts the box again',
  async () => {
    const hosts = await Hosts.start(['pi-1']);
    open.push(hosts);
    const [box] = hosts.boxes as [Box];
    const terminal = box.program('home', [
      'cluster',
      'init',
      '--foreground',
      '--id',
      'pi-1',
      '--data-dir',
      box.directory,
    ]);
    const untilReady = (times: number): Promise<unknown> =>
      until('it runs', () => {
        if (!terminal.running) throw new Error(terminal.log());
        return terminal.log().split('Ctrl-C stops').length > times;
      });
    terminal.start();
    await untilReady(1);
    writeFileSync(join(box.directory, 'server.mjs'), echoScript());
    writeFileSync(
      join(box.directory, 'orion.yaml'),
      manifest.replace('/opt/web', box.directory).replace('replicas: 4', 'replicas: 1'),
    );
    expect((await box.orion('apply', '-f', 'orion.yaml')).exitCode).toBe(0);
    const untilRuns = async (): Promise<readonly string[]> => {
      const { exitCode, stderr } = await box.orion(
        'wait',
        'service',
        'web',
        '--for',
        'condition=Available',
        '--timeout',
        '3m',
      );
      expect([exitCode, stderr]).toEqual([0, '']);
      return copiesIn(box);
    };
    expect(await untilRuns()).toEqual(['web-0']);
    await terminal.kill('SIGINT');
    expect(copiesIn(box)).toEqual(['web-0']);
    const token = /orion cluster join (\S+)/.exec(terminal.log())?.[1] ?? '';
    terminal.start();
    await untilReady(2);
    expect(await untilRuns()).toEqual(['web-0']);

    const other = join(box.directory, 'other');
    const join2 = ['cluster', 'join', token, '--foreground', '--data-dir', other];
    const taken = await box.orion(...join2, '--id', 'pi-2', '--address', `${box.address}:6060`);
    expect([taken.exitCode, taken.stderr]).toEqual([5, expect.stringContaining('port 6060 is taken')]);
    const twin = await box.orion(...join2, '--id', 'pi-1', '--address', `${box.address}:6061`);
    expect([twin.exitCode, twin.stderr]).toEqual([
      5,
      expect.stringContaining('"pi-1" is running: name this machine with --id'),
    ]);
    expect(readdirSync(other)).toEqual([]);
    const again = ['cluster', 'init', '--foreground', '--data-dir', box.directory];
    expect((await box.orion(...again)).stderr).toContain('pi-1 in cluster home runs already');
    expect((await box.orion(...again, '--name', 'other')).stderr).toContain(
      'belongs to cluster home already',
    );
  },
);
