// Events on a timeline, with a lane for each service, node or peer, and as a table.

import './events.css';
import type { VNode } from 'preact';
import type { Event } from '../../src/model/objects.ts';
import { closest } from '../../src/views/kinds/owners.ts';
import { refOf, refText } from '../../src/views/model/refs.ts';
import { eventsOf, latestFirst, regardingText } from '../../src/views/pages/events.ts';
import { listView } from '../../src/views/pages/kind-list.ts';
import { printable } from '../../src/views/text.ts';
import { minuteText, timeText } from '../../src/views/time.ts';
import { store } from '../live/store.ts';
import { useParam } from '../router.ts';
import { Empty, Panel } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { plainText, Link } from '../ui/text.tsx';
import { Regarding } from './latest-events.tsx';
import type { About } from './lists.tsx';

const eventsView = listView('Event');
const lanesMax = 8;
/** Events of one kind within one slot of a lane share a mark. */
const slots = 200;
const rangesMs = new Map([
  ['4m', 240_000],
  ['20m', 1_200_000],
  ['2h', 7_200_000],
  ['24h', 86_400_000],
]);

export const isDeployment = ({ spec }: Event): boolean =>
  spec.regarding.kind === 'Service' && ['Created', 'Updated'].includes(spec.reason);

const cell =
  (show: (event: Event) => VNode) =>
  (name: string): VNode | undefined => {
    const event = store.world.events.get(name);
    return event && show(event);
  };

const cells = {
  LAST: cell((event) => <Link to={refOf(event)} text={timeText(event.status.lastSeen)} />),
  OBJECT: cell((event) => <Regarding event={event} />),
  FIRST: null,
};

export function Events({ subject }: Partial<About>): VNode {
  const context = store.context(subject);
  return (
    <>
      <Timeline events={eventsOf(context).toSorted(latestFirst)} />
      <Table
        label={subject ? 'Events' : 'All events'}
        body={eventsView.body(context)}
        sort={eventsView.sort}
        cells={cells}
        titles={{ LAST: 'Time' }}
        agesAsTimes="LAST"
      />
    </>
  );
}

/** A replica shares the lane of its service; those that are gone share one lane. */
function laneOf(event: Event): string {
  const service = closest(store.world, refOf(event), 'Service')?.name;
  if (service !== undefined) return refText({ kind: 'Service', name: service });
  return event.spec.regarding.kind === 'Assignment' ? 'former replicas' : regardingText(event, store);
}

const ageOf = ({ status }: Event): number => Math.max(0, store.wallMs - Date.parse(status.lastSeen));

function Lane({ events, spanMs }: { readonly events: readonly Event[]; readonly spanMs: number }): VNode {
  const marks = new Map<string, VNode>();
  for (const event of events) {
    const { spec, status } = event;
    const tone = isDeployment(event) ? 'accent' : spec.type === 'Warning' ? 'warn' : 'dim';
    const right = `${(100 * Math.round((slots * ageOf(event)) / spanMs)) / slots}%`;
    if (marks.has(tone + right)) continue;
    const title = plainText(`${timeText(status.lastSeen)} ${spec.reason}: ${spec.message}`);
    marks.set(tone + right, <span class={`mark ${tone}`} style={{ right }} title={title} />);
  }
  return <div class="lane">{[...marks.values()]}</div>;
}

function Timeline({ events }: { readonly events: readonly Event[] }): VNode {
  const [range, setRange] = useParam('range');
  const { wallMs } = store;
  const spanMs =
    rangesMs.get(range) ??
    [...rangesMs.values()].find((ms) => events.every((one) => ageOf(one) <= ms)) ??
    Math.max(...rangesMs.values());
  const lanes = [
    ...Map.groupBy(
      events.filter((one) => ageOf(one) <= spanMs),
      laneOf,
    ),
  ];
  const ranges = [...rangesMs].map(([name, ms]) => (
    <button aria-pressed={ms === spanMs} onClick={() => setRange(name)}>
      {name}
    </button>
  ));
  return (
    <Panel
      title="Timeline"
      aside={
        <div class="row" role="group" aria-label="Range">
          {ranges}
        </div>
      }
    >
      {lanes.length === 0 ? (
        <Empty text="No events in this range" />
      ) : (
        <div class="timeline small" role="img" aria-label="Events over time; the table below lists them">
          {lanes
            .slice(0, lanesMax)
            .sort(([a], [b]) => (a < b ? -1 : 1))
            .map(([name, own]) => (
              <>
                <span>{printable(name)}</span>
                <Lane events={own} spanMs={spanMs} />
              </>
            ))}
          <span class="dim">{lanes.length > lanesMax && `and ${lanes.length - lanesMax} more`}</span>
          <div class="row spread dim">
            {[1, 0.5].map((share) => (
              <span>{minuteText(wallMs - share * spanMs)}</span>
            ))}
            <span>now</span>
          </div>
        </div>
      )}
      <p class="row small dim">
        <span class="mark accent" />
        Deployment
        <span class="mark warn" />
        Warning
        <span class="mark dim" />
        Other
      </p>
    </Panel>
  );
}
