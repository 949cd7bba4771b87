// Parses the kinds, selectors and start version of a watch, for both server-sent events and WebSockets.

import { OrionError } from '../../../lib/errors.ts';
import { firstKinds, isKind, type ObjectKind, objectKinds } from '../../../model/kinds.ts';
import type { View } from '../../state/view.ts';
import { flag, type Query } from '../request.ts';
import { fieldSelector, labelSelector, type Selector } from '../resources/selectors.ts';
import type { Viewer } from '../resources/visible.ts';
import type { Selection } from './feed.ts';
import { fellBehind } from './watcher.ts';

export const watchKeys = ['kind', 'from', 'cluster', 'labelSelector', 'fieldSelector', 'stats'] as const;

export interface WatchRequest {
  readonly selection: Selection;
  /** Told are changes with an index above it. */
  readonly from: number;
  readonly wantsStats: boolean;
}

/** `lastEventId`: the header, which a reader that comes again sends by itself. Throws MALFORMED, EXPIRED or NO_LEADER. */
export function watchRequestOf(
  query: Query<(typeof watchKeys)[number]>,
  lastEventId: string | undefined,
  view: View,
  viewer: Viewer,
): WatchRequest {
  const wantsStats = query.stats === undefined || flag(query, 'stats');
  const from = versionOf(lastEventId, 'Last-Event-ID') ?? versionOf(query.from, 'from') ?? view.appliedIndex;
  const selection = selectionOf(query, viewer);
  if (query.cluster !== undefined && query.cluster !== view.clusterId) throw foreign(query.cluster, view);
  if (from < view.windowStart) throw fellBehind(view.windowStart, 'EXPIRED');
  return { selection, from, wantsStats };
}

function versionOf(text: string | undefined, name: string): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new OrionError('MALFORMED', `"${name}" must be a resourceVersion (digits only).`);
}

function foreign(cluster: string, { clusterId }: View): OrionError {
  if (clusterId === '') return new OrionError('NO_LEADER', 'This peer belongs to no cluster yet.');
  return new OrionError(
    'EXPIRED',
    `This is the cluster ${clusterId}, and versions of "${cluster}" mean nothing here.`,
  );
}

function selectionOf(query: Query<(typeof watchKeys)[number]>, viewer: Viewer): Selection {
  const { kind, labelSelector: labels, fieldSelector: fields } = query;
  const wanted = parseKinds(kind);
  const tests: Selector[] = [];
  if (kind !== '*') tests.push((object) => wanted.includes(object.kind));
  if (labels !== undefined) tests.push(labelSelector(labels));
  if (fields !== undefined) tests.push(fieldSelector(fields));
  return {
    key: JSON.stringify([kind, labels, fields, viewer]),
    selects: (object) => tests.every((test) => test(object)),
    viewer,
  };
}

/** Parses the parameter `kind` into distinct kinds. Throws MALFORMED. */
export function parseKinds(text: string | undefined): readonly ObjectKind[] {
  if (text === undefined) return firstKinds;
  if (text === '*') return objectKinds;
  return [...new Set(text.split(','))].map((kind) => {
    if (isKind(kind)) return kind;
    throw new OrionError('MALFORMED', `"${kind}" is no kind: ${objectKinds.join(', ')}, or * for all.`);
  });
}
