// The cluster map: a row for each service and volume, and a column for each machine.
//
// Why not a free graph: in a grid the wires from services to nodes never cross, and a screen reader gets a real table.

import './map.css';
import type { ComponentChildren, VNode } from 'preact';
import { parseFilter } from '../../src/views/model/filter.ts';
import { refText } from '../../src/views/model/refs.ts';
import { plural } from '../../src/views/model/wording.ts';
import { quorumSpan } from '../../src/views/pages/pulse.ts';
import { printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { pathOf } from '../paths.ts';
import { useParam } from '../router.ts';
import { Icon } from '../ui/icon.tsx';
import { FilterField, usePage } from '../ui/paging.tsx';
import { Empty } from '../ui/parts.tsx';
import { Badge, Link, spans } from '../ui/text.tsx';
import { type Machine, mapMachines } from './machines.ts';
import { type Item, type MapRow, mapRows, needsAttention, type Placed } from './rows.ts';
import { type Wire, Wires } from './wires.tsx';

const chipsMax = 3;
const legend = { traffic: 'Traffic', uses: 'Needs', copy: 'Volume data', raft: 'Raft' };
/** The column of the machines that have none of their own. No node can have this name. */
const elsewhere = 'other nodes';

const anchorOf = ({ subject }: MapRow, column = ''): string => `${refText(subject.ref)} ${column}`.trim();

const placedIn = (row: MapRow, column: string, columns: readonly string[]): readonly Placed[] =>
  row.placed.filter(({ node }) => (columns.includes(node) ? node : elsewhere) === column);

function rowWires(row: MapRow, columns: readonly string[]): readonly Wire[] {
  const own = anchorOf(row);
  const stops = columns
    .filter((one) => placedIn(row, one, columns).length > 0)
    .map((one) => anchorOf(row, one));
  const kind = row.subject.ref.kind === 'Volume' ? 'copy' : 'traffic';
  return [
    { kind: 'traffic', from: anchorOf(row, 'its routes'), to: own },
    ...stops.map((to, at): Wire => ({ kind, from: stops[at - 1] ?? own, to })),
    ...(row.parent ? [{ kind: 'uses', from: refText(row.parent), to: own } as const] : []),
  ];
}

const raftWires = (machines: readonly Machine[], leader: string): readonly Wire[] =>
  machines
    .filter(({ name, raft }) => raft !== undefined && name !== leader)
    .map(({ name, raft }) => ({ kind: raft?.tone === 'bad' ? 'broken' : 'raft', from: leader, to: name }));

export function ClusterMap(): VNode {
  const { world, wallMs } = store;
  const [filter] = useParam('filter');
  const { rows, pager } = usePage(mapRows(world, wallMs, parseFilter(filter)));
  const { shown, hidden } = mapMachines(world, rows);
  const columns = [...shown.map(({ name }) => name), ...(hidden > 0 ? [elsewhere] : [])];
  const wires = [
    ...raftWires(shown, world.cluster?.leader ?? ''),
    ...rows.flatMap((row) => rowWires(row, columns)),
  ];
  return (
    <section class="card stack map">
      <header class="row spread">
        <h2 class="row">Cluster map {Badge(quorumSpan(world))}</h2>
        <p class="row small dim legend" aria-hidden="true">
          {Object.entries(legend).map(([kind, text]) => [
            <svg>
              <path class={`wire ${kind}`} d="M0 4h20" />
            </svg>,
            text,
          ])}
        </p>
        <FilterField label="the map" />
      </header>
      <div class="scroller">
        <div class="sheet">
          <table aria-label="Cluster map">
            <thead>
              <tr>
                <th scope="col">Routes</th>
                <th scope="col">Services and volumes</th>
                {shown.map((machine) => (
                  <MachineHead key={machine.name} {...machine} />
                ))}
                {hidden > 0 && (
                  <th scope="col" class="machine">
                    <a href="/nodes">{plural(hidden, 'other node')}</a>
                  </th>
                )}
              </tr>
            </thead>
            <tbody>
              {rows.map((row) => (
                <Row key={anchorOf(row)} row={row} columns={columns} wires={wires} />
              ))}
            </tbody>
          </table>
          <Wires wires={wires} />
        </div>
      </div>
      {rows.length === 0 && (
        <Empty text={filter === '' ? 'No services yet.' : 'No row matches the filter.'} />
      )}
      {pager}
    </section>
  );
}

const MachineHead = ({ name, node, raft }: Machine): VNode => (
  <th scope="col" class="machine" data-anchor={name}>
    <p class="row">
      <Icon name="server" />
      <Link to={{ kind: node === undefined && raft !== undefined ? 'Peer' : 'Node', name }} />
      {node && <Badge {...node.state} />}
    </p>
    {raft && <p>Raft {spans([raft])}</p>}
    <p>{node?.heartbeat ?? 'no agent'}</p>
  </th>
);

function Row(props: {
  readonly row: MapRow;
  readonly columns: readonly string[];
  readonly wires: readonly Wire[];
}): VNode {
  const { row, columns, wires } = props;
  const { subject, routes, uses, depth = 0 } = row;
  const anchor = anchorOf(row);
  const isWired = (used: string): boolean => wires.some(({ from, to }) => from === anchor && to === used);
  return (
    <tr class={subject.ref.kind.toLowerCase()}>
      <td>
        <Chips items={routes} anchor={anchorOf(row, 'its routes')} allAt="/routes" />
      </td>
      <th scope="row" style={{ '--depth': depth }} data-row>
        <div data-anchor={anchor}>
          <Chip item={subject}>
            {subject.ref.kind !== 'Route' && (
              <Icon name={subject.ref.kind === 'Volume' ? 'disk' : 'box'} tone="dim" />
            )}
          </Chip>
          {uses.map(refText).map((used) => (
            <p class={isWired(used) ? 'needs wired' : 'needs'}>needs {used}</p>
          ))}
        </div>
      </th>
      {columns.map((column) => (
        <td key={column} class="machine" data-title={column}>
          <Chips
            items={placedIn(row, column, columns)}
            anchor={anchorOf(row, column)}
            allAt={pathOf(subject.ref)}
          />
        </td>
      ))}
    </tr>
  );
}

function Chips(props: {
  readonly items: readonly Item[];
  readonly anchor: string;
  readonly allAt: string;
}): VNode | null {
  const items = props.items.toSorted(
    (a, b) => Number(needsAttention(b.state)) - Number(needsAttention(a.state)),
  );
  if (items.length === 0) return null;
  return (
    <div class="chips" data-anchor={props.anchor}>
      {items.slice(0, chipsMax).map((item) => (
        <Chip item={item}>
          <span class={`dot ${item.state.tone}`} />
        </Chip>
      ))}
      {items.length > chipsMax && (
        <a class="item" href={props.allAt}>
          {items.length - chipsMax} more
        </a>
      )}
    </div>
  );
}

/** Any state but a good one is also written out. */
const Chip = ({ item, children }: { readonly item: Item; readonly children: ComponentChildren }): VNode => (
  <a class={'isCopy' in item ? 'item copy' : 'item'} href={pathOf(item.ref)}>
    {children}
    <span>
      {printable(item.text)} {item.state.tone !== 'good' && spans([item.state])}
    </span>
  </a>
);
