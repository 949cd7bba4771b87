// Clients of the servers in test/real-apps/house, and the addresses with which the servers' own logs show them.
// Each request has a tag of its own, which the server logs.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { until } from '../e2e/until.ts';
import { computer, first, replicasOf } from './fleet.ts';
import { clientsRoot, engineOf, house, publicAddressOf, stranger, visitor } from './house.ts';
import { hostAddress, type Machine, quoted, spawnInNetwork } from './machine.ts';

export interface Client {
  /** A word of its tags. */
  readonly name: string;
  /** As a server must see it. */
  readonly address: string;
  /** Runs a script with the programs of the image. */
  readonly run: (script: string) => Promise<string>;
}

/** Resolves with the logs of all three servers. */
export type ReadLogs = () => Promise<string>;

const protocols = ['udp', 'tcp', 'http', 'smb'];
/** Of a request that must succeed, and of one that may fail. */
const timeoutSeconds = { patient: 20, short: 3 };

export const onHost = (machine: Machine, name = machine.name, address = machine.address): Client => ({
  name,
  address,
  run: (script) => machine.root(`chroot ${clientsRoot} sh -c ${quoted(script)}`),
});

export const fromLan = onHost(computer, 'laptop');
export const fromInternet = onHost(visitor, 'visitor', publicAddressOf(visitor.address));
export const fromStranger = onHost(stranger, 'stranger', publicAddressOf(stranger.address));

/** In a container that orion does not know. */
export const inOwnContainer = (machine: Machine): Client => ({
  name: `${engineOf(machine)}-${machine.name}`,
  address: machine.address,
  run: (script) => machine.root(`${engineOf(machine)} run --rm ${house.image} sh -c ${quoted(script)}`),
});

/** In the replica of `service` on `machine`. */
export const inReplica = (service: string, machine: Machine): Client => ({
  name: `${service}-${machine.name}`,
  address: machine.address,
  async run(script) {
    const { spec } =
      (await replicasOf(service)).find((replica) => replica.spec.node === machine.name) ??
      assert.fail(`no replica of ${service} on ${machine.name}`);
    return first.type(`orion exec ${service}/${spec.index} -- sh -c ${quoted(script)}`);
  },
});

const isPublic = ({ address }: Client): boolean => address.startsWith('203.');
const dashed = (address: string): string => address.replaceAll('.', '-');

const newRound = (): string => randomBytes(4).toString('hex');

/** Makes one request to each port at each of `entrances`, without retries. Resolves with the tags. */
async function visit(
  client: Client,
  entrances: readonly string[],
  seconds: number,
): Promise<Record<'served' | 'failed', readonly string[]>> {
  const round = newRound();
  const visits = entrances
    .map((entrance) => (isPublic(client) ? publicAddressOf(entrance) : entrance))
    .map((address) => ({ address, tag: `${round}-${client.name}-to-${dashed(address)}` }));
  const script = visits.map(({ address, tag }) => `visit ${seconds} ${address} ${tag} &`).join(' ');
  const served = (await client.run(`${script} wait`)).match(/\S+/g) ?? [];
  const all = visits.flatMap(({ tag }) => protocols.map((protocol) => `${tag}-${protocol}`));
  return { served, failed: all.filter((tag) => !served.some((one) => one === tag)) };
}

/** How dnsmasq, nginx and Samba log a request. */
const formats = [
  /query\[A\] (?<tag>[\w-]+)\.house\.test from (?<address>\S+)/g,
  /^(?<address>\S+) .*"GET \/hello\?(?<tag>[\w-]+) /gm,
  /Auth: .* user \[\w*\]\\\[(?<tag>[\w-]+)\] .* remote host \[ipv\d:(?<address>\S+):\d+\]/g,
];

/** The addresses of the clients, by tag. */
export function clientsIn(logs: string): ReadonlyMap<string, ReadonlySet<string>> {
  const clients = new Map<string, Set<string>>();
  for (const { groups: { tag = '', address = '' } = {} } of formats.flatMap((one) =>
    Array.from(logs.matchAll(one)),
  ))
    clients.set(tag, (clients.get(tag) ?? new Set<string>()).add(address));
  return clients;
}

/** A line for each of `tags` that the logs do not show with exactly `address`. */
function misattributed(logs: string, tags: readonly string[], address: string): readonly string[] {
  const clients = clientsIn(logs);
  return tags.flatMap((tag) => {
    const seen = [...(clients.get(tag) ?? [])].join(' and ');
    return seen === address ? [] : [`${tag}: logged as ${seen || 'nothing'}, not as ${address}`];
  });
}

function assertNone(faults: readonly string[]): void {
  if (faults.length > 0) assert.fail(`${faults.length} requests went wrong:\n${faults.join('\n')}`);
}

export class Visits {
  readonly #readLogs: ReadLogs;
  /** The addresses of the cluster at which the servers must respond. */
  entrances: readonly string[];

  constructor(readLogs: ReadLogs, entrances: readonly string[]) {
    this.#readLogs = readLogs;
    this.entrances = entrances;
  }

  /** Every request must succeed at its first attempt. */
  async assertSeen(clients: readonly Client[], seconds = timeoutSeconds.patient): Promise<void> {
    const results = [];
    for (const client of clients) results.push({ client, ...(await visit(client, this.entrances, seconds)) });
    const logs = await this.#readLogs();
    assertNone(
      results.flatMap(({ client, served, failed }) =>
        failed.map((tag) => `${tag}: no response`).concat(misattributed(logs, served, client.address)),
      ),
    );
  }

  /** Waits for the end of a change. The proxy may serve the visitor meanwhile, but never with a private address. */
  async untilVisitorIsSeen(timeoutMs?: number): Promise<void> {
    const isSeen = (): Promise<boolean> =>
      this.assertSeen([fromInternet], timeoutSeconds.short).then(() => true);
    await until('the servers see the visitor at each address', isSeen, timeoutMs);
    assertNone(
      [...clientsIn(await this.#readLogs())]
        .filter(([tag]) => tag.includes(fromInternet.name))
        .flatMap(([tag, addresses]) => [...addresses].map((address) => ({ tag, address })))
        .filter(({ address }) => address !== fromInternet.address && !address.startsWith('192.88.99.'))
        .map(({ tag, address }) => `${tag}: logged as ${address}`),
    );
  }

  /** No request may get a response, or reach a server. */
  async assertBlocked(client: Client): Promise<void> {
    const { served, failed } = await visit(client, this.entrances, timeoutSeconds.short);
    const clients = clientsIn(await this.#readLogs());
    assertNone([...served, ...failed.filter((tag) => clients.has(tag))].map((tag) => `${tag}: not blocked`));
  }

  /** A UDP client keeps sending during `change`, which must end when new clients are served. Then it must be served, too. */
  async assertFlowsSurvive(change: () => Promise<void>): Promise<void> {
    const program = join(import.meta.dirname, 'steady-client-main.js');
    const child = spawnInNetwork(process.execPath, program, ...this.entrances);
    let responses = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (responses += text));
    const assertServed = async (moment: string): Promise<void> => {
      const round = newRound();
      const tags = this.entrances.map((address) => `${round}-${moment}-${dashed(address)}`);
      child.stdin.write(`${round}-${moment}\n`);
      const isServed = (): boolean => {
        assertNone(tags.filter((tag) => !responses.includes(`${tag}\n`)).map((tag) => `${tag}: no response`));
        return true;
      };
      await until(`the steady client is served ${moment} the change`, isServed, 5_000);
      assertNone(misattributed(await this.#readLogs(), tags, hostAddress));
    };
    try {
      await until('the steady client has started', () => responses !== '');
      await assertServed('before');
      await change();
      await assertServed('after');
    } finally {
      child.kill();
    }
  }
}
