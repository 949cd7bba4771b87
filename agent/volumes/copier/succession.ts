// Decides whether a holder keeps its copy when a later generation replaces it, or when it is no longer needed. Pure.

import { compareGenerations, descendsFrom, type Numbered } from '../../../src/model/volumes/generations.ts';
import type { KeptCause, Origin } from '../../../src/model/volumes/status-schema.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';

/** The copy that a holder has. */
export interface Predecessor {
  readonly epoch: number;
  /** Undefined if damage has made it unknown. */
  readonly generation: Numbered | undefined;
  /** The owner does not name it as an ancestor (ancestry.ts). */
  readonly isUnknown?: boolean;
}

/** The owner cannot vouch for the data that follows this generation, so holders keep a copy that is not later. */
export interface Doubt extends Numbered {
  readonly cause: 'damage' | 'spare';
}

/** The generation that is about to replace it. */
export interface Successor {
  readonly epoch: number;
  readonly origin?: Origin | undefined;
  readonly doubt?: Doubt | undefined;
  /** The epoch whose directory the owner has kept at a restore or an import. Its copies have no further writes. */
  readonly replacedEpoch?: number | undefined;
}

/** Whether the copy may have writes that `next` lacks. Only a user removes such data. */
function isSuperseded({ epoch, generation, isUnknown }: Predecessor, next: Successor): boolean {
  // An owner that was rolled back may have reached the number of the copy again, and a later epoch has no lineage to show that.
  const mayBeUndone = isUnknown === true && next.origin?.kind === 'copy';
  const isContinued = generation !== undefined && descendsFrom(next.origin, generation) && !mayBeUndone;
  return epoch < next.epoch && !isContinued;
}

/** Undefined: `next` continues the copy, and may overwrite it unless it is a collapse (collapse.ts). */
export function causeToKeep(copy: Predecessor, next: Successor): KeptCause | 'replaced' | undefined {
  if (isSuperseded(copy, next)) return copy.epoch === next.replacedEpoch ? 'replaced' : 'superseded';
  const { doubt } = next;
  const generation = copy.generation ?? { epoch: copy.epoch, number: 0 };
  if (doubt !== undefined && compareGenerations(generation, doubt) <= 0) return doubt.cause;
  // A mirror has all synced writes, but knows no ancestors.
  return copy.isUnknown === true && copy.epoch < next.epoch ? 'spare' : undefined;
}

/** Undefined: it can be removed. Only in its own epoch can the leader know that no rollback has undone it. */
export function causeToKeepDiscarded(
  copy: Predecessor,
  order: Omit<VolumeOrders['discard'][number], 'name' | 'uid'>,
): KeptCause | undefined {
  if (isSuperseded({ ...copy, isUnknown: true }, order)) return 'superseded';
  if (order.fate === 'keep') return 'damage';
  return order.fate === 'remove' && copy.epoch === order.epoch ? undefined : 'spare';
}
