// The owner's side of the connection to one holder (channel.ts). sender.ts calls `open` to learn what the
// holder has, captures into `destinationOf`, and calls `commit`. A failure ends only this link: it sets
// `error`, and the methods then do nothing.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import type { Duplex } from 'node:stream';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import { uptimeMs } from '../clocks.ts';
import type { Destination } from './capture.ts';
import { encodeChange } from './changes.ts';
import { Channel, type MessageOf, type Offer, type Purpose } from './channel.ts';
import { quotePath } from './entry.ts';
import { writeFrames } from './frames.ts';
import { rateLimit, type Work } from './work.ts';

export interface Holder {
  readonly node: string;
  readonly connect: () => Promise<Duplex>;
}

/** What a holder has of one volume. */
interface RemoteCopy extends Pick<Destination, 'takesMoves' | 'takesPatches'> {
  readonly base: NonNullable<Destination['base']>;
  readonly generation: Generation | undefined;
  /** Present if it has read its copy. */
  readonly verified: MessageOf<'base'>['verified'];
  readonly version: string | undefined;
  sentBytes: number;
}

export interface LinkOptions {
  readonly bytesPerSecond: number;
  readonly work: Work;
  readonly purpose?: Purpose | undefined;
  readonly readVersion?: ((id: string | undefined) => string | undefined) | undefined;
  readonly onFailure: () => void;
}

export class HolderLink {
  readonly node: string;
  /** By uid. */
  readonly holdings = new Map<string, RemoteCopy>();
  error: string | undefined;
  readonly #holder: Holder;
  readonly #options: LinkOptions;
  readonly #closed = new AbortController();
  readonly #limit: (bytes: number) => Promise<void>;
  #channel: Channel | undefined;
  #done: Promise<void> | undefined;

  constructor(holder: Holder, options: LinkOptions) {
    this.node = holder.node;
    this.#holder = holder;
    this.#options = options;
    this.#limit = rateLimit(options.bytesPerSecond, this.#closed.signal);
  }

  /** `own` is the file of the owner's index, and `theirs` the place for the holder's if that differs. */
  async open(volumes: readonly { offer: Offer; own: string; theirs: () => string }[]): Promise<void> {
    try {
      this.#channel = new Channel(await this.#holder.connect());
      if (this.#closed.signal.aborted) this.#channel.close();
    } catch (error) {
      this.#fail(error);
    }
    await this.#try(async (channel) => {
      await channel.send({
        kind: 'hello',
        volumes: volumes.map(({ offer }) => offer),
        purpose: this.#options.purpose,
      });
      for (const { offer, own, theirs } of volumes) {
        const { digest, generation, verified, takesMoves, takesPatches, version } =
          await channel.receive('base');
        const file = digest === offer.digest ? own : theirs();
        if (file !== own) {
          fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
          this.#options.work.writeTo(dirname(file));
          await writeFrames(file, this.#options.work, (add) => channel.receiveData(add));
        }
        this.holdings.set(offer.uid, {
          base: { file, digest },
          generation,
          verified,
          takesMoves,
          takesPatches,
          version,
          sentBytes: 0,
        });
      }
    });
    // Waiting from now on, it notices a refusal or a silent holder at once.
    this.#done = this.#try(async (channel) => {
      for (const warning of (await channel.receive('done')).warnings)
        this.#options.work.warn(`${this.node}: ${warning}`);
    });
  }

  destinationOf(uid: string): Destination | undefined {
    const holding = this.holdings.get(uid);
    if (holding === undefined || this.error !== undefined) return undefined;
    return {
      base: holding.base,
      takesMoves: holding.takesMoves,
      takesPatches: holding.takesPatches,
      refuse: ({ path }) =>
        this.#fail(
          `it needs ${quotePath(path)}, which is damaged on the volume's node; replace or delete that file`,
        ),
      take: async (pass) => {
        let isBegun = false;
        const summary = await pass((change) =>
          this.#try(async (channel) => {
            const parts = encodeChange(change);
            const bytes = parts.reduce((sum, { length }) => sum + length, 0);
            if (!isBegun) await channel.send({ kind: 'pass', uid });
            isBegun = true;
            holding.sentBytes += bytes;
            await this.#limit(bytes);
            await channel.sendData(...parts);
          }),
        );
        if (isBegun) await this.#try((channel) => channel.send({ kind: 'end', digest: summary.digest }));
        return summary;
      },
    };
  }

  /** `capturedMs`: the moment of the volumes, as an uptime. */
  async commit(volumes: MessageOf<'commit'>['volumes'], capturedMs: number): Promise<void> {
    const known = new Set(Array.from(this.holdings.values(), ({ version }) => version));
    const versions = [...new Set(volumes.map(({ version }) => version))]
      .filter((id) => !known.has(id))
      .flatMap((id) => this.#options.readVersion?.(id) ?? []);
    await this.#try((channel) =>
      channel.send({ kind: 'commit', volumes, versions, ageMs: uptimeMs() - capturedMs }),
    );
    await this.#done;
  }

  close(): void {
    this.#closed.abort();
    this.#channel?.close();
  }

  async #try(step: (channel: Channel) => Promise<void>): Promise<void> {
    if (this.#channel === undefined || this.error !== undefined) return;
    await step(this.#channel).catch((error: unknown) => this.#fail(error));
  }

  #fail(error: unknown): void {
    this.error ??= messageOf(error);
    this.close();
    this.#options.onFailure();
  }
}
