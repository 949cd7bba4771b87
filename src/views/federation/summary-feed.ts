// Polls a summary of each cluster while the overview is shown. A slow cluster delays no other.

import type { OrionClient } from '../../client/client.ts';
import { isFiringProblem } from '../explain/alert-text.ts';
import { failureText, fetched } from '../live/failure-text.ts';
import type { Fetched } from '../model/response.ts';
import { listClusters, type NamedCluster } from './clusters.ts';

const pollMs = 3_000;

export interface Share {
  readonly ready: number;
  readonly all: number;
}

interface Health {
  readonly nodes: Share;
  /** Those that should have replicas. */
  readonly services: Share;
  /** The names of the alerts that fire. */
  readonly alerts: readonly string[];
}

export interface ClusterSummary extends NamedCluster {
  readonly health: Fetched<Health>;
}

export type Summaries = Fetched<readonly ClusterSummary[]>;

/** `open` returns a client for the hub or a member. */
export function pollSummaries(
  open: (member: string | undefined) => OrionClient,
  onChange: (summaries: Summaries) => void,
  stop: AbortSignal,
): void {
  const hub = open(undefined);
  const healths = new Map<string | undefined, Fetched<Health>>();
  const pending = new Set<string | undefined>();
  let clusters: readonly NamedCluster[] | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const summaryOf = (one: NamedCluster): ClusterSummary => ({ ...one, health: healths.get(one.member) });
  const refresh = async (member: string | undefined): Promise<void> => {
    pending.add(member);
    healths.set(member, await fetched(readHealth(open(member))));
    pending.delete(member);
    if (!stop.aborted && clusters !== undefined) onChange({ value: clusters.map(summaryOf) });
  };
  const poll = async (): Promise<void> => {
    try {
      clusters = await listClusters(hub);
      for (const { member } of clusters) if (!pending.has(member)) void refresh(member);
    } catch (error) {
      clusters = undefined;
      if (!stop.aborted) onChange({ error: failureText(error) });
    }
    if (!stop.aborted) timer = setTimeout(() => void poll(), pollMs);
  };

  stop.addEventListener('abort', () => clearTimeout(timer));
  void poll();
}

async function readHealth(client: OrionClient): Promise<Health> {
  const nodes = (await client.listAll('nodes')).items;
  const services = (await client.listAll('services')).items.filter(({ status }) => status.desired > 0);
  const alerts = (await client.listAll('alerts')).items.filter(isFiringProblem);
  return {
    nodes: shareOf(nodes, ({ status }) => status.state === 'ready'),
    services: shareOf(services, ({ status }) => status.ready >= status.desired),
    alerts: alerts.map(({ metadata }) => metadata.name),
  };
}

const shareOf = <T>(items: readonly T[], isReady: (item: T) => boolean): Share => ({
  ready: items.filter(isReady).length,
  all: items.length,
});
