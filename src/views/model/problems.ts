// Collects the objects and peers that need attention, from the `problem` of each descriptor.

import type { Trouble } from '../kinds/kind-view.ts';
import { kindNames, kindView, nameOf } from '../kinds/list.ts';
import type { Ref } from './refs.ts';
import { itemsOf, type World } from './world.ts';

export interface Problem extends Trouble {
  readonly ref: Ref;
}

/** Peers and nodes come first, because their problems often cause the others. */
export const problemsOf = (world: World, wallMs: number): readonly Problem[] =>
  [...new Set(['Peer', 'Node', ...kindNames] as const)].flatMap((kind) => {
    const { problem } = kindView(kind);
    if (problem === undefined) return [];
    return itemsOf(world, kind).flatMap((item) => {
      const trouble = problem(item, world, wallMs);
      return trouble === undefined ? [] : [{ ref: { kind, name: nameOf(item) }, ...trouble }];
    });
  });
