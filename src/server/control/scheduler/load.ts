// How full a node is, by the memory that its replicas declare, or else were measured to use. Pure.
// A load only ranks nodes, and never decides whether a replica fits (src/model/scheduling/fit.ts).
//
// A new service counts with the average of the measured ones. Loads are compared in steps of 5 %, and `binpack` only avoids nodes
// above 90 %. Only the leader has the measurements, so if its own machine is lost, the apps from there count as new.

import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { isJobMember } from '../../../model/scheduling/app.ts';

/** What the services that declare no memory use. Only the leader has measurements. */
export interface MeasuredMemory {
  /** The use of one replica; undefined if it has not been measured. */
  bytesOf(service: string): number | undefined;
  /** Stands in for a missing measurement. 0 if nothing has been measured. */
  readonly averageBytes: number;
}

export interface Load {
  readonly bytes: number;
  readonly replicas: number;
}

export interface LoadedNode {
  readonly node: Node;
  readonly load: Load;
}

/** Shares of a node's memory. */
const shares = {
  /** Nodes within one step count as equally full, so that noise decides nothing. */
  step: 0.05,
  /** The system needs the rest. */
  crowded: 0.9,
  /** Up to here, memory is no reason for a move. */
  idle: 0.1,
  /** What each replica weighs in a move, beyond its memory. */
  replica: 0.002,
} as const;

/** A move must gain this part of the memory in use. */
const gainMin = 0.05;

export const plus = (a: Load, b: Load): Load => ({
  bytes: a.bytes + b.bytes,
  replicas: a.replicas + b.replicas,
});

export const minus = (a: Load, b: Load): Load => ({
  bytes: a.bytes - b.bytes,
  replicas: a.replicas - b.replicas,
});

/** A service stands for one replica of it. A job counts only with what it declares, until it runs. */
export function loadOf(
  replicas: readonly (Assignment | Service)[],
  memory: MeasuredMemory | undefined,
): Load {
  const measured = (service: string): number => memory?.bytesOf(service) ?? memory?.averageBytes ?? 0;
  let bytes = 0;
  for (const one of replicas) {
    if (one.kind === 'Assignment') bytes += one.spec.workload.resources.memory || measured(one.spec.service);
    else bytes += one.spec.resources.memory || (isJobMember(one) ? 0 : measured(one.metadata.name));
  }
  return { bytes, replicas: replicas.length };
}

/** For conclusions that must not rest on an estimate. */
export const withoutEstimates = (memory: MeasuredMemory | undefined): MeasuredMemory => ({
  bytesOf: (service) => memory?.bytesOf(service),
  averageBytes: 0,
});

export const shareOf = ({ status }: Node, { bytes }: Load): number =>
  bytes / Math.max(1, status.capacity.memory);

export const stepOf = (node: Node, load: Load): number => Math.floor(shareOf(node, load) / shares.step);

export const isCrowded = (node: Node, load: Load): boolean => shareOf(node, load) > shares.crowded;

/** The rank of a node that would have `load`; the lowest is the best. Packing only avoids crowded nodes. */
export const memoryRankOf = (node: Node, load: Load, isPacking: boolean): number =>
  isPacking && !isCrowded(node, load) ? 0 : stepOf(node, load);

const busyShareOf = (node: Node, load: Load): number => Math.max(0, shareOf(node, load) - shares.idle);

/** The measure that moves even out. Between nearly empty nodes, it is the number of replicas. */
export const pressureOf = (node: Node, load: Load): number =>
  busyShareOf(node, load) + load.replicas * shares.replica;

/**
 * Whether `to` with `moved` is clearly less full than `from`, which has it now. Each such move lowers the higher of two pressures, so a
 * series of them ends, and a small change of a measurement reverses none.
 */
export function isWorthMoving(moved: Load, from: LoadedNode, to: LoadedNode): boolean {
  const gain = pressureOf(from.node, from.load) - pressureOf(to.node, plus(to.load, moved));
  return moved.replicas > 0 && gain > shares.replica / 2 + gainMin * busyShareOf(from.node, from.load);
}
