// The real state of a secure cluster, with a fake clock and fake receivers.

import { setImmediate } from 'node:timers/promises';
import { expect } from 'vitest';
import type { DeliveryOptions, SendFailure } from '../../src/features/channels/delivery.ts';
import { manifest } from '../control/backup-world.ts';
import { Lab } from '../state/lab.ts';

export const url = 'http://127.0.0.1/hook';

export class ChannelWorld {
  readonly lab = new Lab();
  /** By channel. */
  readonly faults = new Map<string, SendFailure | Promise<never>>();
  /** `CHANNEL: STATE SUBJECT, …` for each accepted request. */
  readonly received: string[] = [];
  /** Each channel rejects a request with one of these messages, as `STATE SUBJECT`. */
  readonly unwanted = new Set<string>();
  attempts = 0;

  readonly options: DeliveryOptions = {
    cluster: 'home',
    view: this.lab.state,
    clock: { monotonicMs: () => this.#nowMs, wallMs: () => this.lab.time },
    random: () => 0.5,
    send: async ({ metadata: { name } }, messages) => {
      this.attempts += 1;
      const texts = messages.map(({ state, subject }) => `${state} ${subject}`);
      if (texts.some((text) => this.unwanted.has(text))) return { error: 'HTTP 400', isRejection: true };
      if (!this.faults.has(name)) this.received.push(`${name}: ${texts.join(', ')}`);
      return this.faults.get(name);
    },
    onError: (error) => expect.unreachable(String(error)),
  };

  #nowMs = 0;

  constructor(...channels: readonly object[]) {
    const authority = { certificate: '', fingerprint: '', expires: '' };
    const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
    this.lab.run({ kind: 'security.found', mode: 'locked', ...keys, machines: [] });
    expect(this.lab.run(manifest({ channels })).kind).toBe('applied');
  }

  async pass(seconds: number, ...parts: readonly { tick(): void }[]): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      this.#nowMs += 1_000;
      this.lab.time += 1_000;
      for (const part of parts) part.tick();
      await setImmediate();
    }
  }
}
