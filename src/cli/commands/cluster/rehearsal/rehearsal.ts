// Runs a rehearsal: one fault at a time, under probes, with a complete recovery after each.

import { lookup } from 'node:dns';
import type { OrionClient } from '../../../../client/index.ts';
import { systemClock } from '../../../../lib/clock.ts';
import { messageOf } from '../../../../lib/errors.ts';
import { randomHex } from '../../../../lib/hash.ts';
import { limits, MiB } from '../../../../lib/limits.ts';
import { sleep } from '../../../../lib/until.ts';
import { request } from '../../../../platform/net/request.ts';
import { requireSpareVoter } from '../../../../protocol/api/rehearsal.ts';
import { trackEffects } from './effects.ts';
import { type ProbeResult, startProbe } from './probe.ts';

const recoveryMs = 30_000;
const pollMs = 200;
const urlTimeoutMs = 5_000;
const urlBytesMax = 16 * MiB;
/** A new leader needs this long to report an agent that has not found it. */
const observeMs = limits.nodeUnknownMs + 1_000;

export interface FaultReport {
  readonly fault: string;
  readonly probes: readonly (ProbeResult & { readonly target: string })[];
  readonly effects: readonly string[];
}

interface RehearsalOptions {
  readonly client: OrionClient;
  readonly pauseSeconds: number;
  readonly urls: readonly string[];
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
}

/** The id of the leader. Throws QUORUM_AT_RISK unless the cluster can do without it. */
export async function dispensableLeader(client: OrionClient): Promise<string> {
  const { cluster } = await client.stats();
  requireSpareVoter(cluster);
  return cluster.self;
}

/** Rejects for an error status, and for a redirect, which says nothing about the service behind it. */
export async function requestUrl(url: string): Promise<void> {
  const { origin, pathname, search } = new URL(url); // Credentials in the URL are not sent.
  const { status } = await request(
    { url: origin + pathname + search, lookup, agent: 'shared' },
    {
      headers: { accept: '*/*', 'user-agent': 'orion' },
      signal: AbortSignal.timeout(urlTimeoutMs),
      bytesMax: urlBytesMax,
      keepsStart: 'if-too-large',
    },
  );
  if (status >= 400 || [301, 302, 303, 307, 308].includes(status)) throw new Error(`status ${status}`);
}

export class Rehearsal {
  /** Of the faults so far, also after `run` has thrown. */
  readonly reports: FaultReport[] = [];
  readonly #options: RehearsalOptions;
  readonly #setting = `rehearsal-${randomHex(4)}`;
  #writes = 0;

  constructor(options: RehearsalOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { client, pauseSeconds, say } = this.#options;
    const first = await dispensableLeader(client);
    await this.#write();
    try {
      await this.#observe(observeMs, async () => {
        const { before, leader } = await client.transferLeadership();
        return `leadership moved from ${before} to ${leader}`;
      });
      await this.#observe(Math.max(observeMs, pauseSeconds * 1_000) + 1_000, async () => {
        const { peer } = await client.pauseLeader(pauseSeconds);
        return `leader ${peer} paused for ${pauseSeconds} s`;
      });
      if ((await this.#untilRecovered()) === first) return;
      await client
        .transferLeadership(first)
        .catch((error: unknown) =>
          say(`warning: leadership did not return to ${first}: ${messageOf(error)}`),
        );
    } finally {
      await client
        .delete('settings', this.#setting)
        .catch(() =>
          say(`warning: a setting is left; remove it with "orion delete setting ${this.#setting}"`),
        );
    }
  }

  async #observe(forMs: number, inject: () => Promise<string>): Promise<void> {
    const { client, urls, say, signal } = this.#options;
    await this.#untilRecovered();
    const effectsUntil = await trackEffects(client);
    signal.throwIfAborted();
    const running = [
      { target: 'writes', stop: startProbe(systemClock, () => this.#write()) },
      ...urls.map((url) => ({ target: url, stop: startProbe(systemClock, () => requestUrl(url)) })),
    ];
    let fault: string;
    let probes: FaultReport['probes'];
    try {
      fault = await inject();
      say(`${fault}; observing`);
      await sleep(forMs, { signal });
    } finally {
      probes = await Promise.all(
        running.map(async ({ target, stop }) => Object.assign({ target }, await stop())),
      );
    }
    const effects = await this.#write()
      .then(effectsUntil)
      .catch((error: unknown) => [`the cluster did not respond afterwards: ${messageOf(error)}`]);
    this.reports.push({ fault, probes, effects });
  }

  /** Returns the id of the leader. */
  async #untilRecovered(): Promise<string> {
    const { client, signal } = this.#options;
    const deadlineMs = systemClock.monotonicMs() + recoveryMs;
    for (;;) {
      try {
        return await dispensableLeader(client);
      } catch (error) {
        if (systemClock.monotonicMs() > deadlineMs) throw error;
      }
      await sleep(pollMs, { signal });
    }
  }

  /** Returns the version of the write. */
  async #write(): Promise<string> {
    this.#writes += 1;
    const { metadata } = await this.#options.client.putSetting(this.#setting, String(this.#writes));
    return metadata.resourceVersion;
  }
}
