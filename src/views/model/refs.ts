// A reference to the object, peer, revision or app that a row shows.

import type { ObjectKind } from '../../model/kinds.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { PeerView } from '../../protocol/api/api.ts';

export type KindName = ObjectKind | 'Peer';

export type Listed = OrionObject | PeerView;

export interface Ref {
  readonly kind: KindName | 'Revision' | 'App';
  /** For a revision, the name of its service. */
  readonly name: string;
  /** For a revision, and for a row in the history of an app. */
  readonly revision?: number;
  /** For a row in the timeline of an app, the id of its moment. */
  readonly moment?: string;
}

export const refOf = (object: OrionObject): Ref => ({ kind: object.kind, name: object.metadata.name });

/** `service/hello` */
export const refText = ({ kind, name, revision }: Ref): string =>
  `${kind.toLowerCase()}/${name}${revision === undefined ? '' : `@${revision}`}`;
