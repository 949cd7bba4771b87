// The output of `orion why`: the diagnosis, then replicas, placement and warnings. `-o wide` adds all conditions, checks and events.

import type { Condition } from '../../model/metadata.ts';
import type { Event } from '../../model/objects.ts';
import type { NodeVerdict } from '../../model/scheduling/fit.ts';
import { diagnosisLines, placementLines } from '../../views/explain/diagnosis-lines.ts';
import { type Diagnosis, type Placement, readable } from '../../views/explain/diagnosis.ts';
import type { ReplicaState, Why } from '../../views/explain/why.ts';
import { type Line, span, wrapWords } from '../../views/model/cells.ts';
import { stateTones } from '../../views/model/states.ts';
import { ageOf, printable } from '../../views/text.ts';
import { terminalTone } from './columns.ts';
import { type Column, renderTable, type TableStyle } from './table.ts';

const warningsShown = 3;

/** `why` is undefined for a job. */
export function renderWhy(name: string, diagnosis: Diagnosis, style: TableStyle, why?: Why): string {
  const { isWide, cells = Infinity } = style;
  const { conditions = [], replicas = [], events = [] } = why ?? {};
  const shown = isWide
    ? events
    : events.filter(({ spec }) => spec.type === 'Warning').slice(0, warningsShown);
  return [
    painted(diagnosisLines(name, diagnosis, cells), style),
    isWide && conditions.length > 0 && renderTable(conditionColumns, conditions, style),
    replicas.length > 0 && renderTable(replicaColumns, replicas, style),
    diagnosis.placement && renderPlacement(diagnosis.placement, style),
    shown.length > 0 &&
      `${isWide ? 'Events' : 'Latest warnings'}:\n${painted(
        shown.flatMap((one) => eventLines(one, cells)),
        style,
      )}`,
  ]
    .filter(Boolean)
    .join('\n');
}

const painted = (lines: readonly Line[], { paint }: TableStyle): string =>
  lines
    .map((line) => `${line.map(({ text, tone }) => paint(printable(text), terminalTone(tone))).join('')}\n`)
    .join('');

const conditionColumns: readonly Column<Condition>[] = [
  { title: 'CONDITION', cell: (one) => one.type },
  { title: 'STATUS', cell: (one) => one.status, tone: (one) => (one.status === 'True' ? undefined : 'bad') },
  { title: 'REASON', cell: (one) => one.reason },
  { title: 'SINCE', cell: (one) => ageOf(one.lastTransitionTime, Date.now()) },
  { title: 'MESSAGE', cell: (one) => one.message.split('\n')[0] ?? '', isMessage: true },
];

const replicaColumns: readonly Column<ReplicaState>[] = [
  { title: 'REPLICA', cell: (one) => String(one.index) },
  { title: 'ID', cell: (one) => one.assignment, leaves: 3 },
  { title: 'REVISION', cell: (one) => String(one.revision), leaves: 4 },
  { title: 'NODE', cell: (one) => one.node, leaves: 1 },
  { title: 'STATE', cell: (one) => one.state, tone: (one) => terminalTone(stateTones[one.state]) },
  { title: 'RESTARTS', cell: (one) => String(one.restarts), leaves: 2 },
  { title: 'REASON', cell: (one) => one.reason },
  { title: 'MESSAGE', cell: (one) => one.message.split('\n')[0] ?? '', isWide: true },
];

function renderPlacement(placement: Placement, style: TableStyle): string {
  const { nodes } = placement;
  const failed = painted(placementLines(placement, style.cells ?? Infinity), style);
  if (!style.isWide || nodes[0] === undefined) return failed;
  const columns: readonly Column<NodeVerdict>[] = [
    { title: 'NODE', cell: (one) => one.node },
    { title: 'FITS', cell: (one) => (one.fits ? 'yes' : 'no'), tone: (one) => (one.fits ? 'good' : 'bad') },
    ...nodes[0].filters.map(({ filter }): Column<NodeVerdict> => ({
      title: filter.toUpperCase(),
      cell: ({ filters }) => filters.find((one) => one.filter === filter)?.detail ?? '',
    })),
  ];
  return `${failed}\n${renderTable(columns, nodes, style)}`;
}

function eventLines({ spec, status }: Event, cells: number): readonly Line[] {
  const age = `${ageOf(status.lastSeen, Date.now()).padStart(5)} ago  `;
  const count = status.count > 1 ? ` (${status.count} times)` : '';
  return wrapWords(
    [span(age, 'dim'), span(`${readable(spec.message).split('\n')[0]}${count}`)],
    cells,
    age.length,
  );
}
