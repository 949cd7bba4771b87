// Decides the next step of an owner and of a mirror in their *link*, one attempt to make the mirror current.
// An owner that has reported a link as complete is *bound* to it, and freezes when the connection ends (M1 to
// M7 of src/model/volumes/mirrors.ts).
//
// The functions are pure, so the simulator runs them, too. linker.ts carries out the actions.

import type { DeviceOrder, DeviceReport } from '../../../src/protocol/agent/device-orders.ts';
import type { ImageRecord } from './record.ts';

/** DRBD's state of an open image. */
export interface KernelState {
  readonly isPrimary: boolean;
  /** `equal`: connected, and both disks have all data. `syncing`: connected otherwise. */
  readonly connection: 'none' | 'waiting' | 'syncing' | 'equal';
  readonly disk: 'good' | 'behind' | 'failed';
  /** It holds all reads and writes. */
  readonly isFrozen: boolean;
}

export interface LinkFacts {
  readonly device: NonNullable<DeviceOrder['device']>;
  readonly peer: DeviceOrder['peer'];
  readonly record: Pick<ImageRecord, 'id' | 'link' | 'isComplete' | 'isWhole' | 'isWriteThrough'> | undefined;
  readonly kernel: KernelState | undefined;
  /** Of a mirror that waits for its owner in this link (doorbell.ts). */
  readonly doorbell?: { readonly hasRung: boolean } | undefined;
}

/** Either something to do, or what to report. */
export type LinkStep<Action> = { readonly action: Action } | { readonly phase: DeviceReport['phase'] };

/** `spoil` records that the image is not whole. */
export type CommonAction = 'open' | 'close' | 'disconnect' | 'spoil' | 'writeThrough';

export const isInLink = ({ device, record }: LinkFacts): boolean =>
  record?.id === device.id && record.link === device.link;

/** Orders of an earlier link, which a deposed leader may send, release nothing. */
export const isBound = (facts: LinkFacts): boolean =>
  facts.device.isCurrent ||
  (facts.record?.id === facts.device.id && facts.record.link > facts.device.link) ||
  (isInLink(facts) && facts.record?.isComplete === true);

/**
 * Whether write-through (M7) has yet to be checked in a link that an agent of 0.4.0 has connected. After the
 * connection has ended, that is too late: the image may have lost writes.
 */
const isUnchecked = ({ record, kernel }: LinkFacts): boolean =>
  record?.isWriteThrough === undefined && kernel?.connection === 'equal';

export function ownerStep(
  facts: LinkFacts,
): LinkStep<CommonAction | 'freeze' | 'release' | 'promote' | 'connect' | 'bind'> {
  const { peer, record, kernel } = facts;
  if (record?.isWhole !== true) return { phase: 'failed' };
  if (facts.device.isSpoiled === true && isInLink(facts)) return { action: 'spoil' }; // M6
  if (isUnchecked(facts)) return { action: 'writeThrough' };
  if (isBound(facts)) {
    if (kernel?.isPrimary !== true) return { phase: 'closed' };
    if (kernel.disk !== 'good') return { action: 'spoil' }; // Its writes reach only the mirror.
    if (kernel.connection === 'equal' && !kernel.isFrozen) return { phase: 'complete' };
    // The kernel freezes by itself, unless only the mirror's disk has failed.
    return kernel.isFrozen ? { phase: 'broken' } : { action: 'freeze' }; // M2
  }
  if (kernel === undefined) return { action: 'open' };
  if (kernel.disk === 'failed') return { action: 'close' };
  if (!isInLink(facts) || kernel.isFrozen) return { action: 'release' };
  if (!kernel.isPrimary) return { action: 'promote' };
  if (kernel.connection === 'equal') return { action: 'bind' };
  if (kernel.connection === 'none' && peer?.port !== undefined) return { action: 'connect' };
  if (kernel.connection === 'waiting' && peer === undefined) return { action: 'disconnect' };
  return { phase: kernel.connection === 'syncing' ? 'syncing' : 'ready' };
}

/** Also for a node that has an image, but no role, and so no peer. */
export function mirrorStep(facts: LinkFacts): LinkStep<CommonAction | 'expect' | 'listen' | 'confirm'> {
  const { device, peer, record, kernel, doorbell } = facts;
  const isExpected = peer !== undefined && !isBound(facts);
  if (kernel?.isPrimary === true) return { action: 'close' };
  if (record?.isWhole === true) {
    if (kernel === undefined && !isExpected) return { action: 'open' };
    if (kernel !== undefined && kernel.disk !== 'good') return { action: 'spoil' };
  }
  if (kernel?.disk === 'failed') return { action: 'close' };
  const { connection = 'none' } = kernel ?? {};
  if (connection !== 'none' && (!isInLink(facts) || (connection === 'waiting' && !isExpected)))
    return { action: 'disconnect' };
  if (isUnchecked(facts)) return { action: 'writeThrough' };
  if (isBound(facts)) return { phase: connection === 'equal' ? 'complete' : 'broken' };
  if (connection === 'none') {
    if (!isExpected) return { phase: 'idle' };
    if (record?.isWhole !== true || record.id !== device.id || doorbell?.hasRung === true)
      return { action: 'listen' };
    return doorbell === undefined ? { action: 'expect' } : { phase: 'ready' };
  }
  if (connection === 'equal' && peer?.isBound === true) return { action: 'confirm' }; // M1
  return { phase: connection === 'waiting' ? 'ready' : 'syncing' };
}
