// The URLs of objects: `/SECTION/NAME/TAB`.

import { collectionOf, isKind, objectKinds } from '../src/protocol/kinds.ts';
import type { Ref } from '../tui/model/refs.ts';

export function sectionOf(kind: Ref['kind']): string {
  if (kind === 'Assignment') return 'replicas';
  if (kind === 'Peer') return 'cluster';
  return collectionOf(isKind(kind) ? kind : 'Service');
}

export const pathOf = ({ kind, name }: Ref, tab = ''): string =>
  `/${sectionOf(kind)}/${encodeURIComponent(name)}${tab && `/${tab}`}`;

export function parsePath(path: string): {
  readonly section: string;
  readonly subject: Ref | undefined;
  readonly tab: string;
} {
  const [, section = '', name = '', tab = ''] = path.split('/').map(decoded);
  const kind = [...objectKinds, 'Peer' as const].find((one) => sectionOf(one) === section);
  return { section, subject: kind === undefined || name === '' ? undefined : { kind, name }, tab };
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // a stray %
  }
}
