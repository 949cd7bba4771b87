// Decides whether a holder keeps its copy when a later generation replaces it, or when it is no longer needed. Pure.

import { compareGenerations, descendsFrom, type Numbered } from '../../../src/model/volumes/generations.ts';
import type { KeptCause, Origin } from '../../../src/model/volumes/status-schema.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';

/** The copy that a holder has. */
export interface Predecessor {
  readonly epoch: number;
  /** Undefined if damage has made it unknown. */
  readonly generation: Numbered | undefined;
  /** Its holder has restarted since the last transfer. */
  readonly wasAway?: boolean;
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

/** An owner that was rolled back meanwhile may have passed the number of the copy, and the new epoch has no lineage to show that. */
const mayBeUndone = ({ generation, wasAway }: Predecessor, { origin }: Successor): boolean =>
  wasAway === true &&
  origin?.kind === 'copy' &&
  generation?.epoch === origin.generation.epoch &&
  generation.number < origin.generation.number;

/** Undefined: `next` continues the copy, and may overwrite it unless it is a collapse (collapse.ts). */
export function causeToKeep(copy: Predecessor, next: Successor): KeptCause | 'replaced' | undefined {
  if (isSuperseded(copy, next)) return copy.epoch === next.replacedEpoch ? 'replaced' : 'superseded';
  const { doubt } = next;
  const generation = copy.generation ?? { epoch: copy.epoch, number: 0 };
  if (doubt !== undefined && compareGenerations(generation, doubt) <= 0) return doubt.cause;
  return mayBeUndone(copy, next) ? 'spare' : undefined;
}

/** Undefined: it can be removed. */
export function causeToKeepDiscarded(
  copy: Predecessor,
  order: Omit<VolumeOrders['discard'][number], 'name' | 'uid'>,
): KeptCause | undefined {
  if (isSuperseded(copy, order)) return 'superseded';
  if (order.fate === 'keep') return 'damage';
  return order.fate === 'remove' ? undefined : 'spare';
}
