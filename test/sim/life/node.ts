// What the parts of a modelled agent know of their machine, and of the world around it.

import type { GroupOrder, VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import type { VirtualTime } from '../virtual-time.ts';
import type { AppBox } from './box.ts';
import type { Disk, Target } from './disk.ts';
import type { Registry } from './engine.ts';

export interface Surroundings {
  readonly time: VirtualTime;
  readonly registry: Registry;
  readonly target: Target;
  /** Another machine, if that is on. */
  readonly reach: (name: string) => Node | undefined;
}

export interface Node {
  readonly box: AppBox;
  readonly disk: Disk;
  readonly surroundings: Surroundings;
  readonly orders: VolumeOrders;
  /** The groups of the orders whose owner it is. */
  readonly owned: readonly GroupOrder[];
  /** Whether a program runs on the volume. */
  isUsed(name: string): boolean;
}
