// Derives from the services who may reach whom under strict isolation (src/model/network/segments.ts).

import { hash128 } from '../../lib/hash.ts';
import type { SegmentsRow } from '../../model/network/segment-schema.ts';
import {
  areConnected,
  asksForIsolation,
  isClosed,
  isolationSetting,
  isStrictAt,
  type Segment,
  segmentsOf,
} from '../../model/network/segments.ts';
import { memberOf, sees } from '../../model/network/shared-networks.ts';
import type { Service } from '../../model/objects.ts';
import { sharingIn } from './shared-networks.ts';
import type { View } from './view.ts';

export const isStrict = (view: Pick<View, 'settings' | 'level'>): boolean =>
  isStrictAt(view.level, view.settings.get(isolationSetting)?.spec.data);

export interface AppSegment extends Segment {
  readonly app: string;
  /** The services that share a network with it, its own included. */
  readonly neighbours: ReadonlySet<string>;
}

const namesIn = (segment: Segment): string[] => segment.members.map(({ metadata }) => metadata.name);

/** The segments of all apps, as they are or would be under strict isolation. */
export function segmentsIn(
  view: View,
  membersOf = (app: string): readonly Service[] => view.membersOf(app),
): readonly AppSegment[] {
  const members = [...view.services.values(), ...view.table('job').values()];
  const apps = new Set(members.flatMap(({ spec }) => spec.app ?? []));
  const shared = sharingIn(view)?.row;
  const seenBy = (service: string): readonly string[] => {
    const client = shared && memberOf(shared, service);
    if (shared === undefined || client === undefined) return [];
    return shared.claims.filter((claim) => sees(shared, client, claim)).map((claim) => claim.service);
  };
  return [...apps].toSorted().flatMap((app) => {
    const segments = segmentsOf(membersOf(app));
    return segments.map((segment): AppSegment => {
      const ofApp = segments.filter((other) => areConnected(segment, other)).flatMap(namesIn);
      const neighbours = new Set([...ofApp, ...namesIn(segment).flatMap(seenBy)]);
      return Object.assign({ app, neighbours }, segment);
    });
  });
}

/** Undefined unless isolation is strict and concerns a service, so that agents then load no rules. */
export function segmentsRowOf(view: View): SegmentsRow | undefined {
  const services = [...view.services.values()];
  if (!isStrict(view) || !services.some((one) => isClosed(one.spec) || asksForIsolation(one)))
    return undefined;
  const setting = view.settings.get(isolationSetting);
  const closed = services.flatMap(({ metadata, spec }) => (isClosed(spec) ? metadata.name : []));
  const isListed = new Set(closed);
  return {
    closed: closed.toSorted(),
    segments: segmentsIn(view).map(({ app, segment, isInternal, links, neighbours }) => ({
      app,
      segment,
      isInternal,
      links,
      reaches: [...neighbours]
        .filter((name) => (isInternal ? view.services.get(name) : isListed.has(name)))
        .toSorted(),
    })),
    relayKey: hash128(`${view.clusterId} ${setting?.metadata.uid}`),
    ...(setting === undefined && { isDefault: true }),
  };
}
