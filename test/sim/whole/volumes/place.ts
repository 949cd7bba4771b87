// A model of the place of a node (agent/volumes/places/place.ts): the disk that is there, and the identity that the agent expects.

import type { Place } from '../../../../src/model/volumes/place-schema.ts';
import { defaultPlace } from '../../../../src/model/volumes/places.ts';
import type { VolumeOrders } from '../../../../src/protocol/agent/volume-orders.ts';
import { emptyDisk, type VolumeDisk } from './disk.ts';

export class SimPlace {
  /** Also while it is not mounted. */
  disk: VolumeDisk;
  trouble: 'unmounted' | 'readOnly' | 'full' | undefined;
  #expected: string;

  constructor(node: string) {
    this.#expected = node;
    this.disk = emptyDisk(node);
  }

  get problem(): Place['problem'] {
    if (this.trouble === 'unmounted' || this.disk.id !== this.#expected)
      return { kind: 'missing', message: 'it lacks its identity' };
    return this.trouble === 'readOnly' ? { kind: 'failing', message: 'it is read-only' } : undefined;
  }

  /** Undefined while it is missing. */
  get readable(): VolumeDisk | undefined {
    return this.problem?.kind === 'missing' ? undefined : this.disk;
  }

  get writable(): VolumeDisk | undefined {
    return this.trouble === undefined ? this.readable : undefined;
  }

  report(): Place {
    const { problem } = this;
    return { name: defaultPlace, id: this.#expected, ...(problem && { problem }) };
  }

  /** Takes the disk that is there once the user has given up the expected one. What is not mounted is then gone for good. */
  onOrders([record]: VolumeOrders['places'] = [], onLoss: () => void): void {
    if (record?.isGivenUp !== true || record.id !== this.#expected || this.problem?.kind !== 'missing')
      return;
    this.#expected += '+';
    this.disk = emptyDisk(this.#expected);
    this.trouble = undefined;
    onLoss();
  }
}
