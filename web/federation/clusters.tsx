// The overview of all clusters, and the switcher in the top bar.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { listClusters } from '../../src/views/federation/clusters.ts';
import { memberOfRow, overviewTable } from '../../src/views/federation/overview.ts';
import { pollSummaries, type Summaries } from '../../src/views/federation/summary-feed.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { useResponse, useWhileVisible } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { parsePath } from '../paths.ts';
import { clientOf, hub } from '../session/session.ts';
import { Table } from '../ui/table.tsx';
import './clusters.css';
import { member } from './member.ts';

const urlOf = (name: string | undefined, section = ''): string =>
  `/${encodeURIComponent(section)}${name ? `?cluster=${encodeURIComponent(name)}` : ''}`;

export function Clusters(): VNode {
  const [summaries, setSummaries] = useState<Summaries>(undefined);
  useWhileVisible((signal) => pollSummaries(clientOf, setSummaries, signal));
  // With a `target`, the browser loads the page again.
  const nameCell = (key: string): VNode => {
    const name = memberOfRow(key);
    return (
      <span class="row">
        <a class="name" href={urlOf(name)} target="_self">
          {name ?? valueOf(summaries)?.[0]?.name}
        </a>
        {name !== undefined && (
          <a class="small" href={`/clusters/${name}`} target="_self" aria-label={`Details of ${name}`}>
            Details
          </a>
        )}
      </span>
    );
  };
  return (
    <Table label="All clusters" body={overviewTable(summaries, store.world)} cells={{ NAME: nameCell }} />
  );
}

/** Opens the same section of another cluster. */
function switchCluster(select: HTMLSelectElement): void {
  const url = urlOf(select.value, parsePath(location.pathname).section);
  select.value = member ?? ''; // This page stays if the user cancels, and returns with the Back button.
  location.assign(url);
}

export function Switcher(): VNode {
  const clusters = valueOf(useResponse(() => listClusters(hub), store.world.objects.Cluster.size)) ?? [];
  return (
    <select
      class={member === undefined ? 'switcher' : 'switcher member'}
      aria-label="Current cluster"
      value={member ?? ''}
      onChange={(event) => switchCluster(event.currentTarget)}
    >
      {!clusters.some((one) => one.member === member) && (
        <option value={member ?? ''}>{store.clusterName}</option>
      )}
      {clusters.map(({ name, member: value = '', link }) => (
        <option key={value} value={value}>
          {name}
          {link?.status.state !== 'connected' && ` (${link?.status.state ?? 'hub'})`}
        </option>
      ))}
    </select>
  );
}
