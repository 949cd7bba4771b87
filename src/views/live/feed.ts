// Turns the cluster's data into inputs of the model: objects and stats from one watch, logs from streams, and revisions on demand.
//
// F1. Usage is polled only while it is shown, and live status for kinds in use. A peer is asked for its local status only while it
//     reports no leader.
// F2. If the peer has lost the leader, the watch resumes on another peer from the last version, so the screen keeps its data.
// F3. Nothing here throws: a failure becomes an input.

import type { OrionClient } from '../../client/client.ts';
import { pause } from '../../client/pause.ts';
import { unreachable } from '../../lib/assert.ts';
import { type ObjectKind } from '../../model/kinds.ts';
import type { LogLine } from '../../protocol/agent/logs.ts';
import type { Stats } from '../../protocol/api/watch.ts';
import { shownKinds } from '../kinds/list.ts';
import type { Effect, Input, Write } from '../model/messages.ts';
import { failureText, fetched, type Screen } from './failure-text.ts';
import { RestrictionFeed } from './restriction-feed.ts';
import { polledCollections, StatusFeed } from './status-feed.ts';
import { UsageFeed } from './usage-feed.ts';

/** How long a peer may be without a leader before another peer is tried. */
const patienceMs = 5_000;
/** After this long without the leader's stats, the peer's local status is polled. */
const pollAfterMs = 3_000;
/** Log lines are delivered in batches at this interval. */
const logBatchMs = 50;

export interface FeedOptions {
  /** URLs of peers. */
  readonly peers: readonly string[];
  /** Creates a client for these peers. */
  readonly openClient: (peers: readonly string[]) => OrionClient;
  readonly onInput: (input: Input) => void;
  /** The kinds to watch. Default: those that the terminal UI shows. */
  readonly kinds?: readonly ObjectKind[];
  /** Whose advice a failure gets. Default: that for a terminal. */
  readonly screen?: Screen;
}

export class Feed {
  readonly #onInput: (input: Input) => void;
  readonly #openClient: FeedOptions['openClient'];
  readonly #screen: Screen;
  readonly usage: UsageFeed;
  readonly #statusFeeds: readonly (StatusFeed | RestrictionFeed)[];
  readonly #logs = new Map<number, AbortController>();
  readonly #stop = new AbortController();
  #peers: readonly string[];
  #client: OrionClient;
  #watch = new AbortController();
  #peer: string | undefined;
  #version: string | undefined;
  /** The cluster that `#version` belongs to. */
  #clusterId: string | undefined;
  /** When the peer lost contact with the leader, by the monotonic clock. */
  #lostSinceMs: number | undefined;
  /** When the leader's stats last arrived. */
  #freshMs = performance.now();
  #isPolling = false;
  /** Undefined: the kinds that every release supports. */
  readonly #kinds: readonly ObjectKind[];

  constructor(options: FeedOptions) {
    this.#onInput = options.onInput;
    this.#openClient = options.openClient;
    this.#screen = options.screen ?? 'terminal';
    this.#peers = options.peers;
    this.#kinds = options.kinds ?? shownKinds;
    this.#client = this.#openClient(this.#peers);
    this.usage = new UsageFeed(() => this.#client, this.#onInput);
    const parts = [(): OrionClient => this.#client, this.#onInput, this.#stop.signal] as const;
    this.#statusFeeds = [
      ...polledCollections.map((collection) => new StatusFeed(collection, ...parts)),
      new RestrictionFeed(...parts),
    ];
  }

  /** URLs of all known peers. */
  get peers(): readonly string[] {
    return this.#client.peers;
  }

  /** For the peer that the watch prefers. */
  get client(): OrionClient {
    return this.#client;
  }

  /** Resolves once {@link stop} was called. */
  async run(): Promise<void> {
    const polling = setInterval(() => this.#pollStatus(), 1_000);
    this.#stop.signal.addEventListener('abort', () => clearInterval(polling), { once: true });
    while (!this.#stop.signal.aborted) {
      this.#watch = new AbortController();
      try {
        await this.#follow(AbortSignal.any([this.#stop.signal, this.#watch.signal]));
      } catch (error) {
        this.#onInput({ kind: 'failed', what: 'watch', error: failureText(error, this.#screen) }); // F3
        this.#version = undefined;
        await pause(1_000, this.#stop.signal);
      }
    }
  }

  stop(): void {
    this.#stop.abort();
    this.usage.stop();
    for (const stream of this.#logs.values()) stream.abort();
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const updates = this.#client.watch({
      from: this.#version,
      cluster: this.#clusterId,
      stats: true,
      kinds: this.#kinds,
      signal,
      onPeer: (event) => {
        if (event.kind === 'open') {
          this.#peer = event.peer;
          this.#clusterId = this.#client.clusterId ?? undefined;
        }
        this.#onInput({ kind: 'peer', event });
      },
    });
    for await (const update of updates) {
      if (signal.aborted) return; // a list was in flight
      switch (update.type) {
        case 'RESET':
          this.#version = update.resourceVersion;
          this.#onInput({ kind: 'reset', items: update.items, resourceVersion: update.resourceVersion });
          for (const feed of this.#statusFeeds) feed.onObjects(update.items);
          break;
        case 'CHANGE':
          this.#version = update.resourceVersion;
          this.#onInput({
            kind: 'changes',
            changes: update.changes,
            resourceVersion: update.resourceVersion,
          });
          for (const feed of this.#statusFeeds) feed.onObjects(update.changes.map(({ object }) => object));
          break;
        case 'STATS':
          this.#onInput({ kind: 'stats', stats: update.stats });
          this.#checkLeader(update.stats);
          break;
        case 'BOOKMARK':
          this.#version = update.resourceVersion;
          break;
        default:
          unreachable(update);
      }
    }
  }

  /** Resumes the watch on another peer if this one has lost the leader (F2). */
  #checkLeader({ cluster, ageMs }: Stats): void {
    const nowMs = performance.now();
    const isLost = cluster.leader === null || ageMs > pollAfterMs;
    if (!isLost) this.#freshMs = nowMs;
    if (!isLost) this.#lostSinceMs = undefined;
    else this.#lostSinceMs ??= nowMs;
    if (this.#lostSinceMs === undefined || nowMs - this.#lostSinceMs < patienceMs) return;
    this.#lostSinceMs = nowMs;
    const known = this.#client.member === undefined ? cluster.peers.map((peer) => peer.api) : this.peers; // never dial a member
    const others = new Set([...this.#peers, ...known]);
    const urls = [...others].map((url) => url.replace(/\/+$/, '')).filter((url) => url !== this.#peer);
    if (urls.length === 0) return;
    this.#peers = [...urls, ...(this.#peer === undefined ? [] : [this.#peer])];
    this.#client = this.#openClient(this.#peers);
    const reason = `${this.#peer} has no contact with a leader`;
    this.#onInput({ kind: 'peer', event: { kind: 'trying', peer: urls[0] ?? '', reason } });
    this.#watch.abort();
  }

  /** Asks the peer for its local status while it reports no leader (F1). */
  #pollStatus(): void {
    if (this.#isPolling || performance.now() - this.#freshMs < pollAfterMs) return;
    this.#isPolling = true;
    this.#client.cluster().then(
      (cluster) => {
        this.#isPolling = false;
        if (cluster.leader === null) this.#onInput({ kind: 'view', cluster });
      },
      () => (this.#isPolling = false), // the watch reports unreachable peers
    );
  }

  openLogs({ stream, service, replica, follow, tail }: Extract<Effect, { kind: 'logs.open' }>): void {
    const stop = new AbortController();
    this.#logs.set(stream, stop);
    const lines = this.#client.logs(service, { follow, tail, replica, signal: stop.signal });
    void this.#passLines(stream, lines).then((error) => {
      this.#logs.delete(stream);
      if (!stop.signal.aborted) this.#onInput({ kind: 'log.end', stream, error });
    });
  }

  closeLogs(stream: number): void {
    this.#logs.get(stream)?.abort();
    this.#logs.delete(stream);
  }

  /** Resolves with the error that ended the lines. */
  async #passLines(stream: number, lines: AsyncIterable<LogLine>): Promise<string | undefined> {
    let batch: LogLine[] = [];
    const flush = (): void => {
      if (batch.length > 0) this.#onInput({ kind: 'log.lines', stream, lines: batch });
      batch = [];
    };
    const timer = setInterval(flush, logBatchMs);
    try {
      for await (const line of lines) batch.push(line);
      return undefined;
    } catch (error) {
      return failureText(error, this.#screen);
    } finally {
      clearInterval(timer);
      flush();
    }
  }

  loadRevisions(service: string): void {
    this.#client.revisions(service).then(
      ({ items }) => this.#onInput({ kind: 'revisions', service, items }),
      (error: unknown) =>
        this.#onInput({
          kind: 'failed',
          what: `revisions of ${service}`,
          error: failureText(error, this.#screen),
        }),
    );
  }

  loadLoss(node: string): void {
    void fetched(this.#client.planLoss(node), this.#screen).then((response) =>
      this.#onInput({ kind: 'loss', node, response }),
    );
  }

  write(write: Write): void {
    write.send(this.#client).then(
      (outcome) => this.#onInput({ kind: 'written', write, outcome }),
      (error: unknown) =>
        this.#onInput({ kind: 'failed', what: write.what, error: failureText(error, this.#screen) }),
    );
  }
}
