// `orion version`: shows the versions of this program and of every peer, agent and proxy. Warns about
// mismatches and about peers that hold back the feature level.

import { supportedLevel } from '../../../model/level.ts';
import { version } from '../../../model/version.ts';
import { buildOf } from '../../../platform/build.ts';
import type { ClusterView } from '../../../protocol/api/api.ts';
import type { LeaderStats } from '../../../protocol/api/watch.ts';
import { leaderStats } from '../../connection/leader-view.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type Column, renderTable } from '../../output/table.ts';

interface Build {
  readonly id: string;
  /** Null if the component is not connected, or its release does not report a version. */
  readonly version: string | null;
  /** The highest feature level that it supports. */
  readonly level: number | null;
}

interface Versions {
  readonly client: string;
  readonly level: ClusterView['level'] | null;
  readonly peers: readonly (Build & { readonly api: string })[];
  /** Null if no leader reports them. */
  readonly agents: readonly Build[] | null;
  /** By node. Null if no leader reports them. */
  readonly proxies: readonly Omit<Build, 'level'>[] | null;
}

export class VersionCommand extends OutputCommand {
  static override paths = [['version']];
  static override usage = {
    category: 'Cluster',
    description: 'Show the version of this program, and of every peer, agent and proxy.',
  };

  protected override async run(): Promise<void> {
    const own = buildOf(version);
    if (this.showsTable) this.print(`client  ${own}  level ${supportedLevel}\n`); // needs no peer
    const client = this.client();
    const view = await client.cluster();
    const stats = await leaderStats(client, view);
    const members = (stats?.cluster ?? view).peers;
    const versions: Versions = {
      client: own,
      level: view.level ?? null,
      peers: members.map(({ id, api, version: of, level = null }) => ({ id, api, version: of, level })),
      agents: stats === undefined ? null : agentsOf(stats),
      proxies: stats === undefined ? null : proxiesOf(stats),
    };
    await this.show(versions, {
      table: ({ peers, agents, proxies, level }, style) =>
        `\n${renderTable([...columns('PEER', own), levelColumn, apiColumn], peers, style)}` +
        (agents === null || agents.length === 0
          ? ''
          : `\n${renderTable([...columns('AGENT', own), levelColumn], agents, style)}`) +
        (proxies === null || proxies.length === 0
          ? ''
          : `\n${renderTable(columns('PROXY', own), proxies, style)}`) +
        (level ? `\nactive level ${level.active}\n` : ''),
      names: ({ peers }) => peers.map(({ id }) => objectName('peer', id)),
    });
    for (const warning of warnings(versions)) this.say(warning);
  }
}

const agentsOf = ({ nodes }: LeaderStats): readonly Build[] =>
  Object.entries(nodes).map(([id, { version: of = null, level = null }]) => ({ id, version: of, level }));

const proxiesOf = ({ nodes }: LeaderStats): Versions['proxies'] =>
  Object.entries(nodes).flatMap(([id, { proxy }]) => (proxy === undefined ? [] : [{ id, version: proxy }]));

const columns = (title: string, own: string): readonly Column<Omit<Build, 'level'>>[] => [
  { title, cell: ({ id }) => id },
  {
    title: 'VERSION',
    cell: (build) => build.version ?? 'unknown',
    tone: (build) => (build.version === own ? 'good' : 'warning'),
  },
];

const levelColumn: Column<Build> = {
  title: 'LEVEL',
  cell: ({ level }) => (level === null ? '-' : String(level)),
};

const apiColumn: Column<Versions['peers'][number]> = { title: 'API', cell: (peer) => peer.api, leaves: 1 };

/** Version mismatches, each with a hint. */
function warnings(versions: Versions): readonly string[] {
  return [differing(versions), outdatedProxies(versions), waiting(versions)].filter(
    (warning) => warning !== undefined,
  );
}

function differing({ client, peers }: Versions): string | undefined {
  const known = new Set(peers.map((peer) => peer.version).filter((one) => one !== null));
  if (known.size > 1) {
    return `warning: peers run different versions (${[...known].join(', ')}): bring all to the newest`;
  }
  const [only] = known;
  if (only === undefined || only === client) return undefined;
  return `warning: this program is ${client} and the peers are ${only}: bring both to the same version`;
}

function outdatedProxies({ agents, proxies }: Versions): string | undefined {
  const outdated = (proxies ?? []).filter(
    (proxy) => proxy.version !== agents?.find(({ id }) => id === proxy.id)?.version,
  );
  if (outdated.length === 0) return undefined;
  const names = outdated.map(({ id }) => id).join(', ');
  return `warning: the proxy runs another version than the agent on ${names}: upgrade and restart all agents of that machine; if that does not help, see the proxy's log`;
}

/** Names the peers, including disconnected ones, that keep the cluster below the supported level. */
function waiting({ level, peers }: Versions): string | undefined {
  if (level === null || level === undefined || level.active >= level.supported) return undefined;
  const behind = peers.filter((peer) => (peer.level ?? 0) < level.supported);
  if (behind.length === 0) return undefined; // it rises in a moment
  const names = behind.map((peer) => (peer.level === null ? `${peer.id} (not connected)` : peer.id));
  return `warning: level ${level.supported} waits for ${names.join(', ')}: upgrade them, or remove what will not come back`;
}
