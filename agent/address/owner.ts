// This node's part in its own kept address: it tells the neighbours that it has returned, and looks for a device that has taken the address.

import type { KeptRow, KeptState } from '../../src/model/network/address-schema.ts';
import { Arp } from './arp.ts';
import { holderLimits } from './limits.ts';
import { ownLinks } from './link.ts';
import { Rivals } from './rivals.ts';

export class Owner {
  report: KeptState = { isHolding: false };
  readonly #address: string;
  readonly #onChange: () => void;
  readonly #rivals: Rivals;
  #arp: Arp | undefined;
  /** The signal of the last announcement. */
  #announced: AbortSignal | undefined;

  constructor(address: string, onChange: () => void) {
    this.#address = address;
    this.#onChange = onChange;
    this.#rivals = new Rivals(() => this.#use((arp, device) => arp.findRival(device, address)));
  }

  get lan(): string | undefined {
    return this.#device === undefined ? undefined : this.#address;
  }

  /** Returns the pause before the next step. `signal` is another one after each change of the row, and in each session. */
  async step(_row: KeptRow, signal: AbortSignal): Promise<number> {
    if (this.#announced !== signal)
      await this.#use((arp, device) => arp.announce(device, this.#address)).catch(() => {});
    this.#announced = signal;
    await this.#rivals.check();
    this.report = { isHolding: false, device: this.#rivals.device };
    this.#onChange();
    return holderLimits.rivalDoubtMs;
  }

  leave(): Promise<void> {
    return Promise.resolve();
  }

  get #device(): string | undefined {
    return ownLinks().find(({ address }) => address === this.#address)?.device;
  }

  /** Rejects without arping. The other nodes can stand in all the same. */
  async #use<Result>(action: (arp: Arp, device: string) => Promise<Result>): Promise<Result | undefined> {
    const device = this.#device;
    return device === undefined ? undefined : action((this.#arp ??= await Arp.find()), device);
  }
}
