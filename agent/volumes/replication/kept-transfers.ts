// The copier as a sender and a receiver of kept data: runs the transfers that the leader orders, so that the data from before a change
// of images is on two nodes (src/features/volumes/control/kept-transfers.ts). A transfer is repeated until its order ends.

import { dirname } from 'node:path';
import { backoffMs } from '../../../src/lib/backoff.ts';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { KeptTransfer } from '../../../src/protocol/agent/volume-orders.ts';
import { KeyedQueue } from '../../keyed-queue.ts';
import type { NodeTransport } from '../../network/node-transport.ts';
import type { Channel } from '../copier/channel.ts';
import type { Copies } from '../copier/copies.ts';
import { type EntryOffer, buildEntryOffer, sendEntry } from '../copier/entry-sender.ts';
import type { LiveVolume } from '../copier/thin-data.ts';
import type { VolumeLayout } from '../layout.ts';
import { lacksPrecopy } from '../thin.ts';
import type { CopierConfig, CopierState } from './calls.ts';
import type { Holding } from './holding.ts';

/** A refusal may have woken two disks, so it is repeated rarely. */
const refusalBackoff = { baseMs: 1_000, maxMs: 6 * 3_600_000 };
/** While the receiver lacks its orders or its copy, or has yet to report the entry. */
const waitingBackoff = { baseMs: 200, maxMs: 30_000 };
/** The shortest time between two reports of progress. */
const progressMs = 1_000;

interface KeptTransfersOptions {
  readonly nodeId: string;
  readonly copies: Copies;
  readonly holding: Pick<Holding, 'lend'>;
  readonly layout: VolumeLayout;
  readonly transport: Pick<NodeTransport, 'connect'>;
  readonly liveOf: (volume: VolumeId) => LiveVolume;
  /** An entry has arrived, or has got its precopy. */
  readonly onKeptChange: () => void;
  readonly onChange: () => void;
  readonly log: Log;
}

interface Sending {
  readonly order: KeptTransfer;
  readonly port: number;
  readonly ended: AbortController;
  offer?: EntryOffer;
  warning?: string | undefined;
  progress?: CopierState['progress'][number] | undefined;
}

export class KeptTransfers {
  readonly #options: KeptTransfersOptions;
  /** By their orders, as JSON. */
  readonly #sending = new Map<string, Sending>();
  /** One entry is sent at a time. So are those received by an owner, each of which must see the space that the one before has taken. */
  readonly #turns = new KeyedQueue();
  #config: Pick<CopierConfig, 'owned' | 'held' | 'unready' | 'keptTransfers'> = { owned: [], held: [] };

  constructor(options: KeptTransfersOptions) {
    this.#options = options;
  }

  configure(config: CopierConfig): void {
    this.#config = config;
    const own = (config.keptTransfers ?? []).filter(({ from }) => from === this.#options.nodeId);
    const wanted = new Map(own.map((order) => [JSON.stringify(order), order]));
    for (const [key, { ended }] of this.#sending) {
      if (wanted.delete(key)) continue;
      ended.abort();
      this.#sending.delete(key);
    }
    for (const [key, order] of wanted) {
      if (order.port === undefined) continue;
      const sending = { order, port: order.port, ended: new AbortController() };
      this.#sending.set(key, sending);
      void this.#repeat(sending);
    }
  }

  warnings(): CopierState['warnings'] {
    return [...this.#sending.values()].flatMap(({ order: { uid }, warning }) =>
      warning === undefined ? [] : { uid, message: warning },
    );
  }

  progress(): CopierState['progress'] {
    return [...this.#sending.values()].flatMap(({ progress }) => progress ?? []);
  }

  /** Takes an entry that the orders name, and any entry from the node of a volume that this one holds (copier/shared-entries.ts). */
  async receive(offer: EntryOffer, channel: Channel, from: string | undefined): Promise<boolean> {
    const { nodeId, copies, holding, liveOf, onKeptChange, log } = this.#options;
    const { owned, held, unready = [], keptTransfers = [] } = this.#config;
    const { name, uid } = offer.record;
    const group = [...owned, ...held].find(({ volumes }) =>
      volumes.some((one) => one.uid === uid && one.name === name),
    );
    if (group === undefined || unready.includes(uid)) return false;
    const isOwner = group.owner === nodeId;
    const isOrdered = keptTransfers.some(
      (one) => one.to === nodeId && one.uid === uid && one.id === offer.id && one.from === (from ?? one.from),
    );
    if (!isOrdered && (isOwner || group.owner !== (from ?? group.owner))) return false;
    this.#options.layout.versions.add(offer.versionText);
    const isStored = await this.#turns.take([isOwner ? 'receiving' : uid], () =>
      holding.lend([uid], new AbortController().signal, (signal) => {
        signal.addEventListener('abort', () =>
          channel.close(new OrionError('CONFLICT', 'its copy is needed')),
        );
        return copies.receiveEntry(offer, channel, {
          live: isOwner ? liveOf(offer.record).data : undefined,
          signal,
        });
      }),
    );
    if (!isStored) return false;
    log({ volume: name, id: offer.id, from }, 'kept data received');
    onKeptChange();
    return true;
  }

  /** Never rejects. */
  async #repeat(sending: Sending): Promise<void> {
    const { nodeId, onChange, log } = this.#options;
    const { id, to } = sending.order;
    const { signal } = sending.ended;
    for (let [attempts, refusals] = [0, 0]; !signal.aborted; attempts++) {
      let delayMs = backoffMs(attempts, 1, waitingBackoff);
      try {
        // A precopy has its own turn, so that a slow network does not delay it.
        if (to === nodeId) await this.#turns.take(['precopying'], () => this.#precopy(sending));
        else await this.#turns.take(['sending'], () => this.#send(sending));
        sending.warning = undefined;
      } catch (error) {
        if (signal.aborted) return;
        log({ id, to, error: messageOf(error) }, 'failed to send kept data');
        // The first failure may be the restart of a copier.
        const fault =
          to === nodeId
            ? `may not outlast a failover, since ${to} cannot give it files of its own`
            : `is on ${nodeId}, and ${to} cannot keep it, too`;
        if (refusals > 0)
          sending.warning = `the data from before a change of images (${id}) ${fault}: ${messageOf(error)}`;
        delayMs = backoffMs(refusals++, 1, refusalBackoff);
      }
      onChange();
      await sleep(delayMs, { signal }).catch(() => {});
    }
  }

  async #precopy(sending: Sending): Promise<void> {
    const { nodeId, copies, layout, onKeptChange, onChange, log } = this.#options;
    const { id, uid, megabytesPerSecond } = sending.order;
    const { signal } = sending.ended;
    signal.throwIfAborted();
    const entry = layout.kept().find((one) => one.id === id && one.uid === uid);
    if (entry === undefined || !lacksPrecopy(entry)) return;
    let shownMs = performance.now();
    const onProgress = (doneBytes: number, totalBytes?: number): void => {
      if (performance.now() - shownMs < progressMs) return;
      shownMs = performance.now();
      sending.progress = { uid, activity: `copying kept data on ${nodeId}`, doneBytes, totalBytes };
      onChange();
    };
    const options = { signal, onProgress, bytesPerSecond: megabytesPerSecond * 1_000_000 };
    await copies
      .precopy({ uid, entry: dirname(entry.path) }, options)
      .finally(() => (sending.progress = undefined));
    log({ volume: entry.name, id }, 'kept data is ready for a failover');
    onKeptChange();
  }

  async #send(sending: Sending): Promise<void> {
    const { copies, holding, layout, transport, liveOf } = this.#options;
    const { id, uid, to: node, address, megabytesPerSecond } = sending.order;
    sending.ended.signal.throwIfAborted();
    const entry = layout.kept().find((one) => one.id === id && one.uid === uid);
    if (entry === undefined) return;
    sending.offer ??= await buildEntryOffer(entry, layout.versions);
    // The second node has it only for the week in which it must outlast the loss of a machine.
    const offer = { ...sending.offer, record: { ...sending.offer.record, isExpiring: true as const } };
    await sendEntry(await transport.connect({ node, address, port: sending.port }), offer, {
      read: (use) =>
        holding.lend([uid], sending.ended.signal, (signal) =>
          copies.readEntry({ uid, entry: dirname(entry.path) }, { live: liveOf(entry), signal }, use),
        ),
      bytesPerSecond: megabytesPerSecond * 1_000_000,
    });
  }
}
