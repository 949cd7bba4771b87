// Detects an owner whose disk was rolled back, such as to the snapshot of a virtual machine, before it
// overwrites a copy with later data. Loads without zod.
//
// Generation numbers alone cannot show that, because such an owner reaches the same numbers again with other
// data. So the owner records a *lineage* next to its data: the highest number that it has offered to each
// holder, written before that holder may commit it. A rollback takes this record back, too. The holder then
// has a number that it was never offered (`isAhead`), and keeps that copy by refusing all transfers.

import type { Generation } from './status-schema.ts';

/** Of one volume in one epoch. */
export interface Lineage {
  /** By holder. */
  readonly offered: Readonly<Record<string, number>>;
  /** The last generation of a release that kept no lineage, which any holder may have. Otherwise 0. */
  readonly inherited: number;
}

export const emptyLineage: Lineage = { offered: {}, inherited: 0 };

/** The newest generation on `node` that the owner's data descends from. */
export const offeredTo = ({ offered, inherited }: Lineage, node: string): number =>
  Math.max(inherited, Object.hasOwn(offered, node) ? (offered[node] ?? 0) : 0);

export const withOffer = (lineage: Lineage, nodes: readonly string[], number: number): Lineage =>
  mergeLineages(lineage, { offered: Object.fromEntries(nodes.map((node) => [node, number])), inherited: 0 });

export const mergeLineages = (a: Lineage, b: Lineage): Lineage => ({
  offered: Object.fromEntries(
    Object.keys({ ...a.offered, ...b.offered }).map((node) => [
      node,
      Math.max(offeredTo(a, node), offeredTo(b, node)),
    ]),
  ),
  inherited: Math.max(a.inherited, b.inherited),
});

/** Whether `copy` has writes that the owner lacks. `follows` is {@link offeredTo} its holder. The log orders different epochs. */
export const isAhead = (
  copy: Pick<Generation, 'epoch' | 'number'> | undefined,
  owner: { readonly epoch: number; readonly follows: number },
): boolean => copy?.epoch === owner.epoch && copy.number > owner.follows;
