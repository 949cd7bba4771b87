// The causes that belong above a list or a page, because they explain several of its rows.

import type { VNode } from 'preact';
import { type KindName, type Ref, refText } from '../../src/views/model/refs.ts';
import { Problems, useProblems } from './problems.tsx';

/** A row states a problem of its own. */
export function CausesAffecting({ kind }: { readonly kind: KindName }): VNode {
  const problems = useProblems().filter(({ cause }) => cause?.effects.some(({ ref }) => ref.kind === kind));
  return <Problems problems={problems} />;
}

export function OwnCause({ subject }: { readonly subject: Ref }): VNode {
  return <Problems problems={useProblems().filter(({ object }) => object === refText(subject))} />;
}
