// A reference to the object, peer or revision that a row shows.

import type { ObjectKind } from '../../model/kinds.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { PeerView } from '../../protocol/api/api.ts';

export type KindName = ObjectKind | 'Peer';

export type Listed = OrionObject | PeerView;

export interface Ref {
  readonly kind: KindName | 'Revision';
  /** For a revision, the name of its service. */
  readonly name: string;
  /** Only for a revision. */
  readonly revision?: number;
}

export const refOf = (object: OrionObject): Ref => ({ kind: object.kind, name: object.metadata.name });

/** `service/hello` */
export const refText = ({ kind, name, revision }: Ref): string =>
  `${kind.toLowerCase()}/${name}${revision === undefined ? '' : `@${revision}`}`;
