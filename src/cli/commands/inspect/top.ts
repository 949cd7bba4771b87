// `orion top`: resource usage of replicas or nodes, highest first. On a terminal it refreshes until Ctrl-C.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import { membersOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { NodeUsage, ReplicaUsage, Usage } from '../../../protocol/agent/usage.ts';
import { gpuLoads } from '../../../views/gpu-text.ts';
import { didYouMean } from '../../../views/nearest.ts';
import { formatBytes, coresOf } from '../../../views/text.ts';
import { orApp } from '../../apps.ts';
import { interruptible } from '../../interruptible.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { plain } from '../../output/colour.ts';
import { LiveLines } from '../../output/live-lines.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';

const refreshMs = 2_000;

const orders = ['cpu', 'memory', 'restarts', 'lag'] as const;
type Order = (typeof orders)[number];

/** A sorted table of replicas or nodes. */
interface Ranking<T> {
  readonly columnsFor: (rows: readonly T[]) => readonly Column<T>[];
  readonly rowsOf: (usage: Usage) => readonly T[];
  readonly nameOf: (row: T) => string;
}

export class TopCommand extends OutputCommand {
  static override paths = [['top']];
  static override usage = {
    category: 'Inspection',
    description:
      'Show CPU, memory, restarts and event-loop lag of replicas, or CPU, memory, disk and GPUs of nodes.',
    details:
      'In a terminal, the table is refreshed until Ctrl-C; otherwise it is printed once. Agents measure every 5 seconds. A value after a slash is the limit of a replica, or what a node has. The lag is the longest time in the last 10 seconds for which a Node program could not handle events.',
    examples: [
      ['All replicas, sorted by CPU', '$0 top'],
      ['The replicas of one service, sorted by memory', '$0 top services web --sort memory'],
      ['The replicas of an app', '$0 top app/photos'],
      ['All nodes', '$0 top nodes'],
    ] as [string, string][],
  };

  what = Option.String({ name: 'services|nodes', required: false });
  service = Option.String({ name: 'SERVICE', required: false });
  sort = Option.String('--sort', 'cpu', {
    description: `${orders.join(', ')} (the last two: replicas only)`,
  });

  protected override async run(): Promise<void> {
    const order = orderOf(this.sort);
    const { what = 'services', service } = this;
    if (what !== 'nodes') {
      if (what !== 'services' && service !== undefined) {
        throw new OrionError('USAGE', `top takes services or nodes, not "${what}"${didYouMean(what, kinds)}`);
      }
      return this.#reportReplicas(order, what === 'services' ? service : what);
    }
    if (service !== undefined) throw new OrionError('USAGE', 'top nodes takes no name: it shows all nodes');
    return this.#report(nodeRanking(order), await this.client().usage());
  }

  async #reportReplicas(order: Order, text: string | undefined): Promise<void> {
    const client = this.client();
    const usage = await client.usage();
    if (text === undefined) return this.#report(replicaRanking(order, undefined), usage);
    const runs = (names: readonly string[]): boolean =>
      usage.replicas.some(({ service }) => names.includes(service));
    const names = await orApp<readonly string[]>(
      client,
      { text },
      async () => [runs([text]) ? text : (await client.get('services', text)).metadata.name],
      async (app) => membersOf(app).map(serviceNameOfMember),
    );
    if (!runs(names)) this.say(`no replica of ${text} runs`);
    await this.#report(replicaRanking(order, names), usage);
  }

  async #report<T>(ranking: Ranking<T>, usage: Usage): Promise<void> {
    const client = this.client();
    const { stdout } = this.context;
    if (isTerminal(stdout) && this.showsTable) {
      const style = { ...this.tableStyle(this.format), paint: plain };
      return interruptible(({ signal }) => this.#follow(client, { ranking, usage, style, signal }));
    }
    await this.show(ranking.rowsOf(usage), {
      table: (rows, style) => renderTable(ranking.columnsFor(rows), rows, style),
      names: (rows) => rows.map(ranking.nameOf),
    });
  }

  async #follow<T>(
    client: OrionClient,
    options: {
      readonly ranking: Ranking<T>;
      readonly usage: Usage;
      readonly style: TableStyle;
      readonly signal: AbortSignal;
    },
  ): Promise<void> {
    const { ranking, style, signal } = options;
    const lines = new LiveLines(this.context.stdout, this.paint);
    let { usage } = options;
    let problem: string | undefined;
    for (;;) {
      const rows = ranking.rowsOf(usage);
      const table = renderTable(ranking.columnsFor(rows), rows, style).trimEnd().split('\n');
      lines.draw([
        ...table.map((text, at) => ({
          key: String(at),
          text,
          tone: at === 0 ? ('faint' as const) : undefined,
        })),
        ...(problem === undefined ? [] : [{ key: 'problem', text: problem, tone: 'warning' as const }]),
      ]);
      await sleep(refreshMs, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      try {
        usage = await client.usage();
        problem = undefined;
      } catch (error) {
        problem = `not up to date: ${messageOf(error)}`;
      }
    }
  }
}

const kinds = ['services', 'nodes'];

function orderOf(text: string): Order {
  const order = orders.find((one) => one === text);
  if (order !== undefined) return order;
  throw new OrionError(
    'USAGE',
    `--sort is one of ${orders.join(', ')}, not "${text}"${didYouMean(text, orders)}`,
  );
}

/** Highest first; ties keep their order. */
const by =
  <T>(valueOf: (row: T) => number | undefined) =>
  (a: T, b: T): number =>
    (valueOf(b) ?? -1) - (valueOf(a) ?? -1);

function replicaRanking(order: Order, services: readonly string[] | undefined): Ranking<ReplicaUsage> {
  const values: Readonly<Record<Order, (row: ReplicaUsage) => number | undefined>> = {
    cpu: ({ cpu }) => cpu,
    memory: ({ memory }) => memory,
    restarts: ({ restarts }) => restarts,
    lag: ({ eventLoopLagMs }) => eventLoopLagMs,
  };
  return {
    columnsFor: () => [
      { title: 'REPLICA', cell: ({ service: name, index }) => `${name}/${index}` },
      { title: 'NODE', cell: ({ node }) => node, leaves: 1 },
      { title: 'CPU', cell: ({ cpu, limits }) => ofMost(cpu, limits?.cpu, coresOf) },
      {
        title: 'MEMORY',
        cell: ({ memory, limits }) => ofMost(memory, limits?.memory, formatBytes),
      },
      { title: 'RESTARTS', cell: ({ restarts }) => String(restarts), leaves: 2 },
      {
        title: 'LAG',
        cell: ({ eventLoopLagMs: lag }) => (lag === undefined ? '' : `${Math.round(lag)}ms`),
        leaves: 3,
      },
      { title: 'ASSIGNMENT', cell: ({ assignment }) => assignment, isWide: true },
    ],
    rowsOf: ({ replicas }) => {
      const rows = replicas.filter((row) => services?.includes(row.service) !== false);
      return rows.toSorted(by(values[order]));
    },
    nameOf: ({ assignment }) => objectName('assignment', assignment),
  };
}

const gpuColumn: Column<NodeUsage> = {
  title: 'GPUS',
  cell: ({ gpus, capacity }) => gpuLoads(capacity.gpus, gpus),
};

function nodeRanking(order: Order): Ranking<NodeUsage> {
  if (order !== 'cpu' && order !== 'memory') {
    throw new OrionError('USAGE', `nodes are sorted by cpu or memory, not by ${order}`);
  }
  return {
    columnsFor: (rows) => [
      { title: 'NODE', cell: ({ node }) => node },
      { title: 'CPU', cell: ({ cpu, capacity }) => ofMost(cpu, capacity.cpu, coresOf) },
      { title: 'MEMORY', cell: ({ memory, capacity }) => ofMost(memory, capacity.memory, formatBytes) },
      { title: 'DISK', cell: ({ disk, capacity }) => ofMost(disk, capacity.disk, formatBytes) },
      ...(rows.some(({ capacity }) => capacity.gpus !== undefined) ? [gpuColumn] : []),
    ],
    rowsOf: ({ nodes }) => nodes.toSorted(by((row) => row[order])),
    nameOf: ({ node }) => objectName('node', node),
  };
}

/** `0.25/1`; empty when it is not known. */
function ofMost(
  used: number | undefined,
  most: number | undefined,
  textOf: (value: number) => string,
): string {
  if (used === undefined) return '';
  return most === undefined ? textOf(used) : `${textOf(used)}/${textOf(most)}`;
}
