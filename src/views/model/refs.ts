// A reference to the object, peer or revision that a row shows.

import { isKind, type ObjectKind } from '../../model/kinds.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import type { World } from './world.ts';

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

/** Undefined for a deleted object, a peer or a revision. */
export function objectOf(world: World, ref: Ref): OrionObject | undefined {
  return isKind(ref.kind) ? world.objects[ref.kind].get(ref.name) : undefined;
}

/** Like {@link objectOf}, but also finds peers. */
export const itemOf = (world: World, ref: Ref): Listed | undefined =>
  ref.kind === 'Peer' ? world.cluster?.peers.find(({ id }) => id === ref.name) : objectOf(world, ref);

export const itemsOf = (world: World, kind: KindName): readonly Listed[] =>
  kind === 'Peer' ? (world.cluster?.peers ?? []) : [...world.objects[kind].values()];
