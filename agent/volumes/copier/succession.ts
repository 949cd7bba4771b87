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

const isSuperseded = ({ epoch, generation }: Predecessor, next: Successor): boolean =>
  epoch < next.epoch && !(generation !== undefined && descendsFrom(next.origin, generation));

/**
 * For a copy that is no known ancestor. An owner that was rolled back may have reached its number again, and a later epoch has no
 * lineage to show that. Only a user removes superseded data. A mirror knows no ancestors, but has all synced writes.
 */
function causeIfUndone({ epoch }: Predecessor, next: Successor): KeptCause | undefined {
  if (epoch >= next.epoch) return undefined;
  return next.origin?.kind === 'mirror' ? 'spare' : 'superseded';
}

/** Undefined: `next` continues the copy, and may overwrite it unless it is a collapse (collapse.ts). */
export function causeToKeep(copy: Predecessor, next: Successor): KeptCause | 'replaced' | undefined {
  if (isSuperseded(copy, next)) return copy.epoch === next.replacedEpoch ? 'replaced' : 'superseded';
  const { doubt } = next;
  const generation = copy.generation ?? { epoch: copy.epoch, number: 0 };
  const doubted = doubt !== undefined && compareGenerations(generation, doubt) <= 0 ? doubt.cause : undefined;
  return doubted === 'damage' || copy.isUnknown !== true ? doubted : (causeIfUndone(copy, next) ?? doubted);
}

/** Undefined: it can be removed. Only in its own epoch can the leader know that no rollback has undone it. */
export function causeToKeepDiscarded(
  copy: Predecessor,
  order: Omit<VolumeOrders['discard'][number], 'name' | 'uid'>,
): KeptCause | undefined {
  if (isSuperseded(copy, order) || causeIfUndone(copy, order) === 'superseded') return 'superseded';
  if (order.fate === 'keep') return 'damage';
  return order.fate === 'remove' && copy.epoch === order.epoch ? undefined : 'spare';
}
