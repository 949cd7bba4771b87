// The URLs of objects: `/SECTION/NAME/TAB`.

import { collectionOf, isKind, objectKinds } from '../src/model/kinds.ts';
import { closest } from '../src/views/kinds/owners.ts';
import type { Ref } from '../src/views/model/refs.ts';
import { store } from './live/store.ts';

export function sectionOf(kind: Ref['kind']): string {
  if (kind === 'Assignment') return 'replicas';
  if (kind === 'ModelUsage') return 'models';
  if (kind === 'Peer') return 'cluster';
  return collectionOf(isKind(kind) ? kind : 'Service');
}

/** An attempt exists only until it ends, so it links to its run. */
export function pathOf(ref: Ref, tab = ''): string {
  const { kind, name } = (ref.kind === 'Assignment' && closest(store.world, ref, 'Run')) || ref;
  return `/${sectionOf(kind)}/${encodeURIComponent(name)}${tab && `/${tab}`}`;
}

export const appPath = (name: string, tab = ''): string =>
  `/apps/${encodeURIComponent(name)}${tab && `/${tab}`}`;

/** `source`: the name of a service, `job/NAME` or `run/NAME`. */
export function logsPath(source: string, replica?: number): string {
  const object = source.includes('/') ? source.replace('/', 's/') : `services/${source}`;
  return `/${object}/logs${replica === undefined ? '' : `?replica=${replica}`}`;
}

export function parsePath(path: string): {
  readonly section: string;
  /** Of the object or app. Empty on the page of a section. */
  readonly name: string;
  readonly subject: Ref | undefined;
  readonly tab: string;
} {
  const [, section = '', name = '', tab = ''] = path.split('/').map(decoded);
  const kind = [...objectKinds, 'Peer' as const].find((one) => sectionOf(one) === section);
  return { section, name, subject: kind === undefined || name === '' ? undefined : { kind, name }, tab };
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // a stray %
  }
}
