// The replication protocol: the messages between an owner and a holder, and the `Channel` that carries them
// over a stream. One connection transfers one generation of a group. holder-link.ts is the owner's side, and
// receiver.ts the holder's.
//
//   owner                                holder
//   hello                          ─▶
//                                  ◀─    base, for each volume; with its index, unless the owner has the same
//   pass, changes, end (any number) ─▶
//   commit                         ─▶
//                                  ◀─    done, or at any time refused
//
// A connection may carry an entry of kept data instead (entry-sender.ts).
//
// Both sides send pings, since either may read its disk for a long time.

import type { Duplex } from 'node:stream';
import { z } from 'zod';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import { volumeEpochSchema } from '../../../src/model/services/volume-schema.ts';
import { generationSchema } from '../../../src/model/volumes/status-schema.ts';
import { versionIdSchema } from '../../../src/model/volumes/version-schema.ts';
import { countGarbage } from '../../../src/platform/process/buffer-garbage.ts';
import { keptRecordSchema } from '../layout.ts';
import { FrameBuffer, FrameParser } from './frames.ts';
import { copierLimits } from './limits.ts';
import { keySchema } from './records.ts';

const offerSchema = volumeEpochSchema.extend({
  key: keySchema,
  digest: z.string().optional(),
  /** The newest generation on this holder that the owner's data descends from (lineage.ts). */
  follows: z.int().optional(),
});

/** See `Doubt` in succession.ts. */
export const doubtSchema = z.object({ epoch: z.int(), number: z.int(), cause: z.enum(['damage', 'spare']) });

/** `verify`: the holder first reads its copies. `last`: the owner shuts down. */
const purposeSchema = z.enum(['verify', 'last']);

/** Asks the holder to keep the generation. The fields are those of history/retention.ts, and `time` is by the leader's clock. */
const keepSchema = z.object({
  rollout: z.iso.datetime(),
  since: z.string(),
  count: z.int().min(1),
  edits: z.array(z.string()).optional(),
  isExpiring: z.literal(true).optional(),
  time: z.iso.datetime(),
});

const messageSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('hello'),
    volumes: z.array(offerSchema).min(1).max(copierLimits.volumesMax),
    purpose: purposeSchema.optional(),
  }),
  z.object({
    kind: z.literal('base'),
    digest: z.string(),
    generation: generationSchema.optional(),
    verified: z.object({ damage: z.string().optional() }).optional(),
    takesMoves: z.boolean().optional(),
    takesPatches: z.boolean().optional(),
    /** The id of a version whose record the holder has. */
    version: versionIdSchema.optional(),
  }),
  z.object({ kind: z.literal('pass'), uid: z.string() }),
  z.object({ kind: z.literal('end'), digest: z.string() }),
  z.object({
    kind: z.literal('commit'),
    volumes: z.array(
      z.object({
        digest: z.string(),
        generation: generationSchema,
        doubt: doubtSchema.optional(),
        replacedEpoch: z.int().optional(),
        /** See ancestry.ts. */
        ancestors: z.array(z.string().max(128)).max(copierLimits.ancestorsMax).optional(),
        keep: keepSchema.optional(),
        version: versionIdSchema.optional(),
      }),
    ),
    /** The records of those versions that the holder may lack. */
    versions: z.array(z.string()).max(copierLimits.volumesMax).optional(),
    /** How long ago the owner captured them. */
    ageMs: z.number().optional(),
  }),
  z.object({
    kind: z.literal('entry'),
    /** The name of its directory. */
    id: z.string().regex(/^[\da-z][\w.-]{0,127}$/),
    record: keptRecordSchema.omit({ only: true }),
    key: keySchema,
    digest: z.string(),
    sizeBytes: z.number().min(0),
    /** The text of the version that `record` names. */
    versionText: z.string().optional(),
  }),
  z.object({ kind: z.literal('ready') }),
  z.object({ kind: z.literal('later') }),
  z.object({
    kind: z.literal('want'),
    path: z.string(),
    blocks: z.array(z.int().min(0)).max(copierLimits.wantedBlocksMax),
  }),
  z.object({ kind: z.literal('done'), warnings: z.array(z.string()) }),
  z.object({ kind: z.literal('refused'), reason: z.string() }),
]);

export type Offer = z.infer<typeof offerSchema>;
export type Keep = z.infer<typeof keepSchema>;
export type Purpose = z.infer<typeof purposeSchema>;
type Message = z.infer<typeof messageSchema>;
export type MessageOf<Kind extends Message['kind']> = Extract<Message, { kind: Kind }>;

/** The first byte of a frame. */
const tags = { ping: 0, message: 1, data: 2 } as const;

const ping = ((frames) => {
  frames.add(Buffer.of(tags.ping));
  return frames.take();
})(new FrameBuffer());

/** One send at a time. The stream must be done with a chunk when its write calls back, as a socket is. */
export class Channel {
  readonly #stream: Duplex;
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #parser = new FrameParser();
  readonly #unsent = new FrameBuffer();
  readonly #pings: NodeJS.Timeout;
  /** The calls that wait for the stream. */
  readonly #waiting = new Set<(error: Error) => void>();
  #failure: Error | undefined;

  constructor(stream: Duplex) {
    this.#stream = stream;
    this.#chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
    stream.on('error', (error) => this.close(error));
    this.#pings = setInterval(() => {
      if (stream.writableLength === 0 && stream.writable) stream.write(ping);
    }, copierLimits.pingMs).unref();
  }

  send(message: Message): Promise<void> {
    this.#unsent.add(Buffer.of(tags.message), Buffer.from(JSON.stringify(message)));
    return this.#flush();
  }

  /** Sends a change or an index entry. */
  async sendData(...parts: readonly Buffer[]): Promise<void> {
    this.#unsent.add(Buffer.of(tags.data), ...parts);
    if (this.#unsent.isFull) await this.#flush();
  }

  async receive<Kind extends Message['kind']>(...kinds: Kind[]): Promise<MessageOf<Kind>> {
    return expected(await this.#next(), kinds);
  }

  /** Passes on data up to the next `end`, and returns its digest. Each body is valid until `take` resolves. */
  async receiveData(take: (body: Buffer) => Promise<void> | void): Promise<string> {
    for (;;) {
      const next = await this.#next();
      if (!Buffer.isBuffer(next)) return expected(next, ['end']).digest;
      await take(next);
    }
  }

  /** Sends the last message. Closing with unread input would reset the connection, and could lose it. */
  async finish(message: Message): Promise<void> {
    const timer = setTimeout(() => this.close(), copierLimits.lingerMs);
    try {
      await Promise.all([this.send(message), this.#drain()]);
    } catch {
      // The owner has gone.
    } finally {
      clearTimeout(timer);
      this.close();
    }
  }

  /** Pending and later calls fail with the first `reason`. */
  close(reason: Error = new Error('the connection was closed')): void {
    this.#failure ??= reason;
    clearInterval(this.#pings);
    this.#stream.destroy();
    for (const reject of this.#waiting) reject(this.#failure);
  }

  async #drain(): Promise<void> {
    while ((await this.#await(this.#chunks.next(), copierLimits.lingerMs)).done !== true);
  }

  #flush(): Promise<void> {
    const written = new Promise<void>((resolve, reject) => {
      this.#stream.write(this.#unsent.take(), (error) => (error ? reject(error) : resolve()));
    });
    return this.#await(written, copierLimits.stallMs);
  }

  async #next(): Promise<Message | Buffer> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      const body = this.#parser.next();
      if (body === undefined) {
        const chunk = await this.#await(this.#chunks.next(), copierLimits.silenceMs);
        if (chunk.done === true) this.close();
        else this.#take(chunk.value);
      } else if (body[0] === tags.data) return body.subarray(1);
      else if (body[0] !== tags.ping) return parse(body.toString('utf8', 1));
    }
  }

  #take(chunk: Buffer): void {
    this.#parser.push(chunk);
    countGarbage(chunk.length);
  }

  #await<T>(pending: Promise<T>, maxMs: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.close(new Error(`no response for ${maxMs / 1_000} s`)), maxMs);
      const settle = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(fail);
      };
      const fail = (error: Error): void => {
        settle();
        reject(this.#failure ?? error);
      };
      this.#waiting.add(fail);
      pending.then(resolve, fail).finally(settle).catch(fail);
      if (this.#failure !== undefined) fail(this.#failure);
    });
  }
}

function parse(text: string): Message {
  try {
    return messageSchema.parse(JSON.parse(text));
  } catch (error) {
    throw new OrionError('MALFORMED', `invalid message: ${messageOf(error)}`);
  }
}

function expected<Kind extends Message['kind']>(next: Message | Buffer, kinds: Kind[]): MessageOf<Kind> {
  if (!Buffer.isBuffer(next)) {
    if (next.kind === 'refused') throw new OrionError('CONFLICT', next.reason);
    if ((kinds as string[]).includes(next.kind)) return next as MessageOf<Kind>;
  }
  throw new OrionError('MALFORMED', `expected the message ${kinds.join(' or ')}`);
}
