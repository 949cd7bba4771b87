// Predicts the outcome for each app that a machine's failure affects, and chooses the failovers to offer.

import { groupBy } from '../../lib/group-by.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { automaticFailoverText, awaitedReportText } from '../../model/volumes/failover-choice.ts';
import { failsOverByItself } from '../../model/volumes/policy.ts';
import type { Cause } from '../model/causes.ts';
import { type Span, span } from '../model/cells.ts';
import type { Ref } from '../model/refs.ts';
import { stateIn } from '../model/service-state.ts';
import type { World } from '../model/world.ts';
import { affectedParts, appOf, appsText, namedMax } from './headline.ts';

/** The kinds that need a user come first. */
const kinds = ['manual', 'stranded', 'automatic', 'running'] as const;

export interface Fate {
  readonly kind: (typeof kinds)[number];
  /** The machine that is down. */
  readonly node: string;
  readonly apps: readonly string[];
}

/** Empty unless the cause is a machine that is down. One that is only silent may still run its apps. */
export function fatesOf(cause: Cause, world: World): readonly Fate[] {
  const { kind: subject, name: node } = cause.ref;
  if (subject !== 'Node' || world.nodes.get(node)?.status.state !== 'down') return [];
  const parts = groupBy(affectedParts(cause, world), (ref) => appOf(ref, world));
  const apps = [...parts.keys()].filter((app) => app !== undefined).sort();
  const byKind = groupBy(apps, (app) => fateOf(parts.get(app) ?? [], world));
  return kinds
    .map((kind) => ({ kind, node, apps: byKind.get(kind) ?? [] }))
    .filter((one) => one.apps.length > 0);
}

function fateOf(parts: readonly Ref[], world: World): Fate['kind'] {
  const volumes = unavailableAmong(parts, world);
  if (volumes.length > 0) {
    if (volumes.every(isAutomatic)) return 'automatic';
    return volumes.every(canFailOver) ? 'manual' : 'stranded';
  }
  const states = parts
    .flatMap(({ kind, name }): Service | [] => (kind === 'Service' && world.services.get(name)) || [])
    .filter(({ status }) => status.ready === 0)
    .map((service) => stateIn(world, service).word);
  if (states.length === 0) return 'running';
  const onlyWaits = states.every((word) => word === 'waiting' || word === 'blocked');
  return onlyWaits || states.includes('unplaced') ? 'stranded' : 'automatic';
}

const unavailableAmong = (refs: readonly Ref[], world: World): readonly Volume[] =>
  refs
    .flatMap(({ kind, name }): Volume | [] => (kind === 'Volume' && world.objects.Volume.get(name)) || [])
    .filter(({ status }) => status.outage !== undefined);

/** Only the leader's warning says so, because a copy may be too old. Until a new leader has all reports, the setting counts. */
function isAutomatic({ spec, status }: Volume): boolean {
  const [warning = ''] = status.warnings ?? [];
  return warning.includes(awaitedReportText)
    ? failsOverByItself(spec)
    : warning.includes(automaticFailoverText);
}

/** Some node could run its services, and only caches would start empty. A failover that risks data asks for that itself. */
const canFailOver = ({ status: { failover } }: Volume): boolean =>
  failover !== undefined &&
  failover.refusal === undefined &&
  failover.targets.some(({ obstacle }) => obstacle === undefined);

/** The volumes that wait for a user. If there are none, those whose automatic failover a user may bring forward. */
export function failoverOffer(cause: Cause, world: World): readonly Volume[] {
  const volumes = unavailableAmong(affectedParts(cause, world), world).filter(canFailOver);
  const waiting = volumes.filter((one) => !isAutomatic(one));
  return waiting.length > 0 ? waiting : volumes;
}

/** In place of the state of its apps. Undefined for those that run. */
export const fateSpan = ({ kind, node }: Fate): Span | undefined =>
  ({
    manual: span('needs a failover', 'bad'),
    stranded: span(`waits for ${node}`, 'bad'),
    automatic: span('fails over', 'warn'),
    running: undefined,
  })[kind];

/** Without a full stop. */
export function fateText({ kind, node, apps }: Fate): string {
  const [s, is] = apps.length === 1 ? ['s', 'is'] : ['', 'are'];
  const predicate = {
    manual: `need${s} a manual failover`,
    stranded: `${is} down until ${node} is back`,
    automatic: `fail${s} over automatically`,
    running: `still run${s}, with less redundancy`,
  }[kind];
  return `${appsText(apps)} ${predicate}`;
}

/** A sentence that names every app. */
export function fateWithApps(fate: Fate): string {
  const text = fateText(fate);
  return fate.apps.length > namedMax ? `${text}: ${fate.apps.join(', ')}.` : `${text}.`;
}
