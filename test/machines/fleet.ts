// Three machines as users have them, and what a user does with them.
//
//   pi-1   Node and orion in a home directory, as with nvm
//   pi-2   both installed by root; it runs the database
//   pi-3   like pi-2, with its data on another disk

import assert from 'node:assert/strict';
import type { Finding } from '../../src/cli/install/finding.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { until } from '../e2e/until.ts';
import { Writer } from '../pausing/writer.ts';
import { control, inNetwork, Machine } from './machine.ts';

export const [first, second, third] = [new Machine(1), new Machine(2), new Machine(3)];
export const machines = [first, second, third];
/** A user's own computer, outside the cluster. */
export const computer = new Machine(4);

export const databasePort = 5_432;

/** A client of the database that is published at `port`. */
export const writerAt = (port: number): Writer =>
  new Writer({
    connection: `host=${first.address} port=${port} user=postgres`,
    prefix: inNetwork,
    paceMs: 50,
  });

export const onAll = <T>(act: (machine: Machine) => Promise<T>): Promise<T[]> =>
  Promise.all(machines.map(act));

export const dataOf = (machine: Machine): string => (machine === third ? '/mnt/ssd/orion' : '/var/lib/orion');

const prefixOf = (machine: Machine): string => (machine === first ? '/home/tester/.nvm' : '/usr/local');

export const importDatabaseImage = (machine: Machine): Promise<string> =>
  machine.root(
    `podman import -q -c 'CMD ["/start"]' -c 'STOPSIGNAL SIGINT' -c 'VOLUME /data' /share/postgres.tar localhost/postgres`,
  );

/** Boots empty machines, and installs Node, a build of orion and the image of the database. */
export async function provision(build: 'current' | 'released'): Promise<void> {
  await onAll((machine) => machine.power('wipe'));
  await control('up', '1', '2', '3');
  await first.root(
    `echo 'PATH=${prefixOf(first)}/bin:$PATH' >> /home/tester/.profile; chmod 700 /home/tester`,
  );
  await onAll(async (machine) => {
    await machine.root(`mkdir -p ${prefixOf(machine)}; cp -R /share/node/. ${prefixOf(machine)}`);
    await importDatabaseImage(machine);
    await installBuild(machine, build);
  });
}

export async function installBuild(machine: Machine, build: 'current' | 'released'): Promise<void> {
  await machine.root(`cd ${prefixOf(machine)}
    rm -rf lib/node_modules/orion; cp -R /share/${build} lib/node_modules/orion
    ln -sf ../lib/node_modules/orion/dist/src/main.js bin/orion
    ${machine === first ? 'chown -R tester: .' : ''}`);
}

export const joinLine = (output: string): string =>
  /orion cluster join \S+/.exec(output)?.[0] ?? assert.fail(output);

export async function formCluster(flags = ''): Promise<void> {
  const founded = await first.type(`orion cluster init ${flags}`);
  const joined = await second.type(`${joinLine(founded)} ${flags}`);
  await third.type(`${joinLine(joined)} ${flags} --data-dir ${dataOf(third)}`);
  await untilThreeVote();
  await first.type(`orion node label ${second.name} disk=ssd`);
}

/** Migrates the data of an older release, as docs/operations/upgrading.md says. `orion`: the command of this build. */
export async function migrate(
  orion: string,
  beforeJoin = async (_line: string): Promise<void> => {},
): Promise<void> {
  await onAll((machine) => machine.root('systemctl stop orion-peer'));
  const recovered = await first.type(`${orion} cluster recover --yes`);
  const joinOf = (output: string): string => joinLine(output).replace('orion', orion);
  const line = joinOf(await second.type(joinOf(recovered)));
  await beforeJoin(line);
  await third.type(line);
  await untilThreeVote();
}

export const untilThreeVote = (): Promise<unknown> =>
  until('three peers vote', async () => {
    const { leader, peers } = JSON.parse(await first.type('orion cluster status -o json')) as ClusterView;
    return leader !== null && peers.filter(({ voter }) => voter).length === 3;
  });

/** `sections`: further ones of the manifest. */
export async function apply(service: { readonly name: string }, sections: object = {}): Promise<void> {
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: service.name },
    spec: { services: [service], ...sections },
  };
  await first.type(`echo '${JSON.stringify(manifest)}' | orion apply -f - --wait --timeout 5m`);
}

/** Only its first revision is placed by label: afterwards, nothing but its data keeps it on its node. */
export const database = (revision: number) => ({
  name: 'db',
  image: 'localhost/postgres',
  container: { pull: 'never' },
  env: { REVISION: String(revision) },
  mounts: [{ source: '/srv/db', target: '/data' }],
  ports: [{ name: 'sql', target: databasePort, publish: databasePort }],
  ...(revision === 0 && { placement: { where: 'disk=ssd' } }),
});

/** One replica for each machine, since each builds the app itself. */
export const shop = {
  name: 'shop',
  source: '/share/shop',
  build: 'npm ci',
  command: ['node', 'server.js'],
  everyNode: true,
  ports: [{ name: 'http', publish: 3_000 }],
  health: { ready: { http: '/', everySeconds: 1 } },
};

export async function replicasOf(service: string): Promise<readonly Assignment[]> {
  const { items } = JSON.parse(await first.type('orion get assignments -o json')) as { items: Assignment[] };
  return items.filter(({ spec }) => spec.service === service);
}

export const untilResponds = (port: number, text: string, asked = machines): Promise<unknown> =>
  Promise.all(
    asked.map(({ address }) =>
      until(`${address}:${port} responds`, async () => {
        assert.equal(
          await control('lan', 'curl', '-fsS', '--noproxy', '*', '-m', '5', `http://${address}:${port}/`),
          text,
        );
        return true;
      }),
    ),
  );

/** The checks of `orion doctor` that find a fault, with what they found. The speed of the host's disk is no fault of orion. */
export async function faultsOf(machine: Machine, orion = 'orion'): Promise<Record<string, string>> {
  const { stdout, stderr } = await machine.attempt(`${orion} doctor -o json`);
  assert.notEqual(stdout, '', stderr);
  const faults = (JSON.parse(stdout) as Finding[]).filter(
    ({ state, check }) => state === 'wrong' && check !== 'disk',
  );
  return Object.fromEntries(faults.map(({ check, found }) => [check, found]));
}

export const untilDoctorIsContent = (): Promise<unknown> =>
  onAll((machine) =>
    until(`orion doctor finds nothing on ${machine.name}`, async () => {
      assert.deepEqual(await faultsOf(machine), {});
      return true;
    }),
  );

/** Looks from within a replica of `service` on each machine. */
export async function assertIsolated(service: string): Promise<void> {
  const replicas = await replicasOf(service);
  await onAll(async (machine) => {
    const { spec: replica } =
      replicas.find(({ spec }) => spec.node === machine.name) ?? assert.fail(`no replica on ${machine.name}`);
    const data = dataOf(machine);
    const secrets = [
      `${data}/peer`,
      `${data}/peer/credentials.json`,
      `${data}/agent/credentials.json`,
      '/run/podman/podman.sock',
    ].join(' ');
    await machine.root(`ls -d ${secrets}`);
    const look = `id -un; touch ~/file; for path in ${secrets}; do if [ -r $path ] || [ -w $path ]; then echo $path; fi; done`;
    // A replica from before an upgrade still has the shared user.
    assert.match(
      await first.type(`orion exec ${service}/${replica.index} -- sh -ec '${look}'`),
      /^orion(-shop)?$/,
    );
    const pids = [
      'systemctl show --value -p MainPID orion-peer',
      'systemctl show --value -p MainPID orion-agent',
      `ss -Hltnp 'sport = :3000' | grep -oP 'pid=\\K[0-9]+'`,
    ];
    const users = await Promise.all(pids.map((pid) => machine.root(`ps -o user:20= -p "$(${pid})"`)));
    assert.deepEqual(users, ['orion-peer', 'root', 'orion-proxy']);
  });
}

/** A clean shutdown and a start of the machine with the database. */
export async function rebootDatabaseMachine(): Promise<void> {
  await second.power('off');
  await second.power('up');
  const journal = await second.root('journalctl -q -b -1 -o cat _PID=1');
  assert.match(journal, /Stopped orion-shutdown/);
  assert.deepEqual(journal.match(/^.*timed out.*|^(orion|libpod).*Failed with result.*/gm) ?? [], []);
}
