// Three guests in a secure cluster, with an app that has PostgreSQL in a container and SQLite, each on a synchronous volume.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import { losslessTargetOf } from '../../src/model/volumes/mirrors.ts';
import { orion } from '../cli/terminal.ts';
import { Cluster } from '../e2e/cluster.ts';
import { equip, tokenFor } from '../e2e/locked.ts';
import { mainFile } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { run } from '../machines/machine.ts';
import { postgresPrograms, supplyImage } from '../machines/supplies.ts';
import { currentBuild } from '../released/build.ts';
import { byFormerOwners, Client, postgres, sqlite } from './clients.ts';
import { agentDirectory, Guest } from './guest.ts';

const numbers = [1, 2, 3];
export const peerAddresses = numbers.map((number) => `10.78.0.${20 + number}`);

/** Only ends a hang. */
export const patienceMs = 400_000;

/** Runs this program again with a network and processes of its own, unless it has them. Then this one exits. */
export async function enterNamespaces(): Promise<void> {
  if (process.env['SYNC_CONTAINED'] !== undefined) return;
  const addresses = ['10.78.0.1', ...peerAddresses].map((one) => `ip addr add ${one}/24 dev lan`).join('; ');
  const setUp = `mount -t tmpfs tmpfs /dev/shm; ip link set lo up; ip link add lan address 02:78:00:00:00:ff up type bridge; ${addresses}; "$@"; exit`;
  const unshare = ['unshare', '--net', '--pid', '--kill-child', '--mount-proc'];
  const child = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', ...unshare, 'sh', '-ec', setUp, 'sh', ...process.argv],
    {
      env: { ...process.env, SYNC_CONTAINED: '1' },
      stdio: 'inherit',
    },
  );
  await once(child, 'exit');
  process.exit(child.exitCode ?? 1);
}

export const sqliteCommand = (port: number, directory: string): string =>
  `exec busybox nc -ll -p ${port} -e sqlite3 -batch -bail ${directory}/db`;

/** initdb is slow in a guest, and survives no restart. So the image has a database, with which the volume starts. */
const addDatabase = (image: string): Promise<string> =>
  run('sh', [
    '-ec',
    `cd /dev/shm; setpriv --reuid=nobody ${postgresPrograms()}/initdb -U postgres --auth=trust --locale=C --wal-segsize=1 data
    echo 'host all all all trust' >> data/pg_hba.conf; sed -i /timezone/d data/postgresql.conf
    printf 'max_wal_size = 16MB\\nshared_buffers = 8MB\\nrecovery_init_sync_method = syncfs\\n' >> data/postgresql.conf
    tar -f ${image} --delete ./data; tar -rf ${image} --owner=:999 --group=:999 ./data`,
  ]);

export type Step = readonly [name: string, run: () => Promise<unknown>];

export class Fleet {
  readonly cluster: Cluster;
  readonly guests: readonly Guest[];
  readonly clients: readonly [Client, Client];
  readonly client: OrionClient;
  #comparisons = 0;
  readonly #env: Readonly<Record<string, string>>;

  private constructor(cluster: Cluster, guests: readonly Guest[], ca: string, token: string) {
    this.cluster = cluster;
    this.guests = guests;
    this.clients = [new Client(sqlite, guests), new Client(postgres, guests)];
    this.client = new OrionClient({ peers: cluster.peerUrls(), ca, token });
    this.#env = { ORION_TOKEN: token, ORION_CA: ca, ORION_PEERS: cluster.peerUrls().join(',') };
  }

  /** After {@link enterNamespaces}. */
  static async start(build = currentBuild): Promise<Fleet> {
    const cluster = await Cluster.create({ hosts: peerAddresses, agents: 3, mainFile: build.mainFile });
    const { directory } = cluster;
    for (const { dataDir } of cluster.peers) await run('mount', ['-t', 'tmpfs', '--mkdir', 'tmpfs', dataDir]);
    const { certificate } = await equip(cluster);
    const guests = cluster.peers.map(
      (peer, at) => new Guest(at + 1, present(cluster.agents[at], 'it has an agent'), peer),
    );
    const image = join(directory, 'postgres.tar');
    await supplyImage({ root: join(directory, 'image'), busybox: '/bin/busybox', file: image });
    await addDatabase(image);
    for (const guest of guests) await guest.create();
    const load = `podman import -q -c 'CMD ["/start"]' -c 'STOPSIGNAL SIGINT' ${image} localhost/postgres; sync`;
    await Promise.all(guests.map((guest) => guest.powerOn().then(() => guest.run(load))));
    const fleet = new Fleet(cluster, guests, certificate, await tokenFor(cluster, 'ann'));
    await fleet.untilReady();
    return fleet;
  }

  async stop({ keepsLogs = false } = {}): Promise<void> {
    await Promise.all(this.clients.map((client) => client.stop()));
    await this.pullPlugs(...this.guests);
    await run(
      'umount',
      this.cluster.peers.map(({ dataDir }) => dataDir),
    );
    if (!keepsLogs) await run('rm', ['-rf', this.cluster.directory]);
  }

  async startApp(): Promise<void> {
    await this.deploy();
    for (const client of this.clients) client.start();
    await this.untilWrites();
    await this.untilCurrent();
  }

  summary(): string {
    const rows = this.clients.map(({ database, acknowledged }) => `${database.name} ${acknowledged.length}`);
    const owners = this.clients[1].acknowledged.filter(
      ({ guest }, at, all) => at > 0 && guest !== all[at - 1]?.guest,
    );
    return `acknowledged rows: ${rows.join(', ')}; ${owners.length} changes of the owner; ${this.#comparisons} comparisons of the images`;
  }

  /** Returns its output, and throws if it fails. */
  async orion(line: string): Promise<string> {
    const { exitCode, stdout, stderr } = await orion(line.split(' '), this.#env);
    assert.equal(exitCode, 0, `orion ${line}: ${stdout}${stderr}`);
    return stdout;
  }

  shell(line: string): Promise<string> {
    const variables = Object.entries(this.#env).map((pair) => pair.join('='));
    return run('env', [
      ...variables,
      'sh',
      '-ec',
      `orion() { ${process.execPath} ${mainFile} "$@"; }; ${line}`,
    ]);
  }

  async clientWith(role: 'readonly' | 'developer'): Promise<OrionClient> {
    const { token } = await this.client.createToken({ name: role, role });
    return new OrionClient({ peers: this.cluster.peerUrls(), ca: this.#env['ORION_CA'] ?? '', token });
  }

  /** `notes`: the settings of SQLite's volume. `env`: that of its service. */
  async deploy(notes: object = { sync: true, size: '64Mi' }, more: object = {}, env?: object): Promise<void> {
    const services = [
      {
        name: 'db',
        image: 'localhost/postgres',
        container: { pull: 'never', network: 'host' },
        mounts: [{ volume: 'db', target: '/data' }],
      },
      {
        name: 'notes',
        path: '/',
        command: ['sh', '-c', sqliteCommand(sqlite.port, '$ORION_VOLUME_NOTES')],
        mounts: [{ volume: 'notes' }],
        env,
      },
    ];
    const volumes = [
      { name: 'db', sync: true, size: '80Mi' },
      { name: 'notes', ...notes },
    ];
    const alerts = [{ name: 'hot', metric: 'gpu.celsius', above: 85 }]; // Any rule turns the built-in alerts on.
    const manifest = {
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: 'shop' },
      spec: { together: true, services, volumes, alerts, ...more },
    };
    await this.client.apply(JSON.stringify(manifest), { format: 'json' });
  }

  async volume(name = 'db'): Promise<Volume> {
    return until(`${name} is read`, () => this.client.get('volumes', name));
  }

  guest(name: string | undefined): Guest {
    return present(
      this.guests.find((one) => one.name === name),
      `${name} is a guest`,
    );
  }

  async roles(): Promise<Record<'owner' | 'mirror' | 'third' | 'leader', Guest>> {
    const [{ status }, peer] = [await this.volume(), await this.cluster.leader()];
    const [owner, mirror] = [this.guest(status.node), this.guest(status.mirror?.node)];
    const find = (is: (guest: Guest) => boolean): Guest => present(this.guests.find(is), 'there are three');
    return {
      owner,
      mirror,
      third: find((one) => one !== owner && one !== mirror),
      leader: find((one) => one.peer === peer),
    };
  }

  /** Like {@link roles}, and gives owner and mirror different CPUs. */
  async spread(): ReturnType<Fleet['roles']> {
    const roles = await this.roles();
    for (const [cpu, guest] of [roles.owner, roles.mirror, roles.third].entries()) await guest.pin(cpu);
    return roles;
  }

  async pullPlugs(...guests: readonly Guest[]): Promise<void> {
    await Promise.all(guests.map((guest) => guest.pullPlug()));
    for (const client of this.clients) for (const guest of guests) client.hangUp(guest);
  }

  /** Drops what `guest` exchanges with the other guests, the peers, or both. The clients still reach it. */
  async cut({ address }: Guest, ...from: readonly ('guests' | 'peers')[]): Promise<void> {
    const others = from
      .flatMap((kind) => (kind === 'peers' ? peerAddresses : this.guests.map((one) => one.address)))
      .join();
    const rules = `ip saddr ${address} ip daddr { ${others} } drop; ip daddr ${address} ip saddr { ${others} } drop;`;
    const chains = ['prerouting', 'output'].map(
      (hook) => `chain ${hook} { type filter hook ${hook} priority 0; ${rules} };`,
    );
    await run('nft', [`table bridge cuts { ${chains.join(' ')} }`]);
  }

  async uncut(): Promise<void> {
    await run('nft', ['add table bridge cuts; delete table bridge cuts']);
  }

  /** Ends all faults, with no command to orion. */
  async heal(): Promise<void> {
    await this.uncut();
    await Promise.all(
      this.guests.map((guest) =>
        guest.powerOn().then(() => guest.run('rm -f /run/no-agent /var/lib/filler')),
      ),
    );
    await this.untilReady();
  }

  /** Reads seldom, since the guests need the CPU. */
  until<T>(what: string, probe: () => Promise<T | false | undefined>): Promise<T> {
    return until(what, () => sleep(400).then(probe), patienceMs);
  }

  async untilReady(): Promise<void> {
    await this.until('all nodes are ready, and have DRBD', async () => {
      const { items } = await this.client.list('nodes');
      assert.deepEqual(
        items.map(({ status }) => [status.state, status.sync]),
        numbers.map(() => ['ready', {}]),
      );
      return true;
    });
  }

  /** Waits for new acknowledgements of both databases, and returns the guest that has given the last. */
  untilWrites(isWanted: (guest: Guest) => boolean = () => true): Promise<Guest> {
    const sinceMs = performance.now();
    return until(
      'both databases acknowledge writes',
      () => {
        const [first, second] = this.clients.map(({ acknowledged }) => acknowledged.at(-3));
        return (
          first?.guest === second?.guest &&
          [first, second].every((one) => one !== undefined && one.atMs > sinceMs && isWanted(one.guest)) &&
          first?.guest
        );
      },
      patienceMs,
    );
  }

  async untilCurrent(): Promise<void> {
    await this.until('the mirrors are current', async () => {
      const { items } = await this.client.list('volumes');
      const mirrored = items.filter(({ spec }) => spec.sync);
      assert.ok(
        losslessTargetOf(mirrored),
        JSON.stringify(mirrored.map(({ status }) => [status.node, status.mirror, status.warnings])),
      );
      return true;
    });
  }

  /** Damage in a block that no query reads would otherwise go unnoticed. It counts only if no link has ended meanwhile. */
  async compareImages(): Promise<void> {
    const links = async (): Promise<string> =>
      (await this.client.list('volumes')).items
        .map(({ status }) => [status.device?.link, status.mirror?.state])
        .join();
    const [before, { owner, mirror }] = [await links(), await this.roles()];
    const each = (guest: Guest, command: string): Promise<string> =>
      guest.run(`for device in ${agentDirectory}/volumes/.devices/*; do ${command}; done`);
    await each(owner, 'fsfreeze -f $device/root');
    const [ours, theirs] = await Promise.all(
      [owner, mirror].map((guest) => each(guest, 'cksum $device/image')),
    );
    await each(owner, 'fsfreeze -u $device/root');
    await this.untilWrites();
    if (before !== (await links()) || /missing|syncing/.test(before)) return;
    assert.equal(theirs, ours, 'the mirror differs from the owner');
    this.#comparisons += 1;
  }

  /** Only a query that fails is repeated, as when the app moves meanwhile. A result that lacks a row is final. */
  async assertNothingLost(): Promise<void> {
    for (const client of this.clients) {
      const lost = await until(
        'the rows are read',
        async () => client.lostOn(await this.untilWrites()),
        patienceMs,
      );
      assert.equal(lost.length, 0, `${client.database.name} has lost ${lost.length} acknowledged rows`);
    }
    const late = byFormerOwners(this.clients.flatMap(({ acknowledged }) => acknowledged));
    assert.equal(
      late.length,
      0,
      `${late[0]?.guest.name} has acknowledged ${late.length} writes as a former owner`,
    );
  }
}
