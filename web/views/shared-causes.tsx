// The causes that belong above a list or a page, because they explain several of its rows.

import type { VNode } from 'preact';
import { causesOf } from '../../src/views/model/causes.ts';
import { type KindName, type Ref, refText } from '../../src/views/model/refs.ts';
import { store } from '../live/store.ts';
import { Problems } from './problems.tsx';

/** A row states a problem of its own. */
export function CausesAffecting({ kind }: { readonly kind: KindName }): VNode {
  const causes = causesOf(store.world, store.wallMs);
  return <Problems causes={causes.filter(({ effects }) => effects.some(({ ref }) => ref.kind === kind))} />;
}

export function OwnCause({ subject }: { readonly subject: Ref }): VNode {
  const causes = causesOf(store.world, store.wallMs);
  return <Problems causes={causes.filter(({ ref }) => refText(ref) === refText(subject))} />;
}
