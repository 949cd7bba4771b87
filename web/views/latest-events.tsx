// A short list of the newest events.

import type { VNode } from 'preact';
import type { Event } from '../../src/model/objects.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { objectOf } from '../../src/views/model/world.ts';
import { latestFirst, regardingText } from '../../src/views/pages/events.ts';
import { printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { Empty, Panel } from '../ui/parts.tsx';
import { Ago, Link, withCode } from '../ui/text.tsx';

const eventsMax = 6;

/** The object of an event: a link while it exists. */
export function Regarding({ event }: { readonly event: Event }): VNode {
  const ref = event.spec.regarding as Ref;
  const text = regardingText(event, store);
  return ref.kind === 'Peer' || objectOf(store.world, ref) ? (
    <Link to={ref} text={text} />
  ) : (
    <span>{withCode(text)}</span>
  );
}

export function LatestEvents({
  isShown = () => true,
}: {
  readonly isShown?: (event: Event) => boolean;
}): VNode {
  const events = [...store.world.events.values()].filter(isShown).sort(latestFirst).slice(0, eventsMax);
  return (
    <Panel title="Latest events" aside={<a href="/events">All events</a>}>
      {events.length === 0 && <Empty text="No events yet" />}
      <ul class="list small">
        {events.map((event) => (
          <li key={event.metadata.name}>
            <p class="row spread">
              <span>
                <Regarding event={event} />{' '}
                <span class={event.spec.type === 'Warning' ? 'warn strong' : 'dim'}>
                  {printable(event.spec.reason)}
                </span>
              </span>
              <span class="dim">
                <Ago at={event.status.lastSeen} />
              </span>
            </p>
            <p class="dim">{withCode(event.spec.message.split('\n')[0] ?? '')}</p>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
