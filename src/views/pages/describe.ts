// Describe in the UIs: the facts of one object, then its conditions, replicas and events.

import type { Condition } from '../../model/metadata.ts';
import type { Event } from '../../model/objects.ts';
import { field, heading, metadataFacts } from '../kinds/facts.ts';
import type { Fact, LiveContext } from '../kinds/kind-view.ts';
import { kindView } from '../kinds/list.ts';
import { span, type Line } from '../model/cells.ts';
import { type Ref, refText } from '../model/refs.ts';
import { valueOf } from '../model/response.ts';
import { age } from '../model/wording.ts';
import { itemOf, objectOf, type World } from '../model/world.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { eventsOf, latestFirst } from './events.ts';
import { kindContext } from './kind-list.ts';

const eventsShown = 8;

/** A wide terminal also shows these next to a list. */
export function describeLines(ref: Ref, context: LiveContext): readonly Line[] {
  const { world, now } = context;
  const object = objectOf(world, ref);
  const item = itemOf(world, ref);
  if (item === undefined || ref.kind === 'Revision' || ref.kind === 'App')
    return [[span(` ${refText(ref)} is gone`, 'bad')]];
  const view = kindView(ref.kind);
  const metadata = object === undefined ? [] : metadataFacts(object, now.wallMs);
  const alias = view.alias?.(item);
  const live = view.liveFacts?.(item, context) ?? [];
  const liveTitles = new Set(live.map(([title]) => title?.text.trim()));
  const facts = view
    .facts(item, { ...kindContext(context), usage: valueOf(context.world.usage.now) })
    .filter(({ title }) => !liveTitles.has(title));
  return [
    field(
      alias?.title ?? ref.kind,
      span(alias?.value ?? ref.name, 'strong'),
      '  ',
      view.state?.(item, world) ?? '',
    ),
    ...(alias === undefined ? [] : [field('Name', ref.name)]),
    ...live,
    ...[...facts, ...metadata].flatMap((fact) => factLines(fact, world)),
    ...conditionLines(
      object !== undefined && 'conditions' in object.status ? object.status.conditions : [],
      context,
    ),
    ...(view.sections?.(item, context) ?? []),
    ...eventLines(eventsOf({ world, subject: ref }), context),
  ];
}

const factLines = ({ title, value, tone, isUrl }: Fact, world: World): readonly Line[] =>
  value === ''
    ? []
    : volumeNamesIn(world)
        .inText(value)
        .trimEnd()
        .split('\n')
        .map((line, at) => field(at === 0 ? title : '', { ...span(line, tone), ...(isUrl && { isUrl }) }));

function conditionLines(conditions: readonly Condition[], { now }: LiveContext): readonly Line[] {
  if (conditions.length === 0) return [];
  return [
    ...heading('Conditions'),
    ...conditions.map((one) => [
      span(`  ${one.type.padEnd(12)} `),
      span(one.status.padEnd(8), one.status === 'True' ? 'good' : one.status === 'False' ? 'bad' : 'warn'),
      span(`${age(one.lastTransitionTime, now.wallMs).padStart(5)}  ${one.reason}  `),
      span(one.message.split('\n')[0] ?? '', 'dim'),
    ]),
  ];
}

export function eventLines(all: readonly Event[], { now }: LiveContext): readonly Line[] {
  const events = all.toSorted(latestFirst).slice(0, eventsShown);
  if (events.length === 0) return [];
  return [
    ...heading('Events'),
    ...events.map(({ spec, status }) => [
      span(`  ${age(status.lastSeen, now.wallMs).padStart(5)}  `, 'dim'),
      span(spec.reason, spec.type === 'Warning' ? 'warn' : 'plain'),
      span(status.count > 1 ? ` x${status.count}` : ''),
      span(`  ${spec.message.split('\n')[0] ?? ''}`, 'dim'),
    ]),
  ];
}
