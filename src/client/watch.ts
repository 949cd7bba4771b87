// Watches objects for changes, across reconnections.
//
// W1. No change is lost or repeated: an interrupted stream resumes on any peer after the last index yielded.
// W2. An expired position (410) yields a RESET with the current objects. So does a start without `from`.
// W3. A stream that is silent for `silenceMs` is dropped even if its connection is open: its peer may be paused.
// W4. A watch ends only by its signal or a permanent refusal, such as an invalid selector; never because no peer is reachable.
// W5. Objects of kinds from a later version are skipped.

import { isOrionError, messageOf } from '../lib/errors.ts';
import { isKind, type ObjectKind } from '../model/kinds.ts';
import type { OrionObject } from '../model/objects.ts';
import type { Problem } from '../protocol/api/api.ts';
import { problemError } from '../protocol/api/problem.ts';
import type { Stats, WatchChanges } from '../protocol/api/watch.ts';
import type { Stream, StreamRequest } from './connection.ts';
import { serverEvents, type ServerEvent } from './event-stream.ts';
import { passingCodes } from './failures.ts';
import { pause } from './pause.ts';
import { SilenceTimer } from './silence.ts';

export interface WatchOptions {
  /** Default: Service, Node, Assignment, Setting and Event. */
  readonly kinds?: readonly ObjectKind[] | undefined;
  /** Yields changes after this resourceVersion. Default: a RESET with the current objects, then changes. */
  readonly from?: string | undefined;
  /** The id of the cluster that `from` belongs to. Another cluster yields a RESET. Default: the first that responds. */
  readonly cluster?: string | undefined;
  /** For example `a=b,c!=d,e in (x,y),!f`. */
  readonly labelSelector?: string | undefined;
  /** For example `spec.node=pi-1,status.state!=running`. */
  readonly fieldSelector?: string | undefined;
  /** Also yields the cluster's stats each second. Default false. */
  readonly stats?: boolean | undefined;
  /** A silent stream is dropped after this many milliseconds. Default 4,000 with `stats`, otherwise 20,000. */
  readonly silenceMs?: number | undefined;
  /** Called for each peer that is tried, with the reason why the previous stream ended, and for each that connects. */
  readonly onPeer?: ((event: WatchPeer) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface WatchPeer {
  readonly kind: 'trying' | 'open';
  /** URL of its API. */
  readonly peer: string;
  readonly reason?: string;
}

export type WatchUpdate =
  /** All current objects of the watched kinds. Replaces all earlier state. */
  | { readonly type: 'RESET'; readonly resourceVersion: string; readonly items: readonly OrionObject[] }
  /** What one index changed, in order. */
  | {
      readonly type: 'CHANGE';
      readonly resourceVersion: string;
      readonly changes: WatchChanges['changes'];
    }
  /** All changes up to this version have been delivered. */
  | { readonly type: 'BOOKMARK'; readonly resourceVersion: string }
  | { readonly type: 'STATS'; readonly stats: Stats };

export interface Snapshot {
  readonly items: readonly OrionObject[];
  /** The index at which each kind was listed. */
  readonly versions: ReadonlyMap<string, string>;
}

export interface SnapshotRequest extends Pick<StreamRequest, 'stop' | 'onTry'> {
  readonly consistency: 'stale' | undefined;
}

export interface WatchSource {
  open(request: StreamRequest): Promise<Stream>;
  /** All objects of the watched kinds. */
  snapshot(request: SnapshotRequest): Promise<Snapshot>;
  clusterId(): string | null;
}

/** The pause between attempts doubles with each failure, from the minimum to the maximum. */
const pauseMinMs = 50;
const pauseMaxMs = 800;

export async function* watchObjects(
  source: WatchSource,
  options: WatchOptions,
): AsyncGenerator<WatchUpdate, void, undefined> {
  const watch = new Watch(source, options);
  try {
    yield* watch.messages();
  } finally {
    watch.close();
  }
}

class Watch {
  readonly #source: WatchSource;
  readonly #options: WatchOptions;
  readonly #done = new AbortController();
  readonly #stop: AbortSignal;
  /** Everything up to here was yielded. */
  #from: string | undefined;
  /** By kind: changes up to here are in the last RESET already. */
  #floors: ReadonlyMap<string, string> = new Map();
  /** The cluster that `#from` belongs to. */
  #clusterId: string | null = null;
  #reason: string | undefined;
  /** Consecutive failures. */
  #failures = 0;

  constructor(source: WatchSource, options: WatchOptions) {
    this.#source = source;
    this.#options = options;
    this.#from = options.from;
    this.#clusterId = options.cluster ?? null;
    const { signal } = options;
    this.#stop = signal === undefined ? this.#done.signal : AbortSignal.any([this.#done.signal, signal]);
  }

  close(): void {
    this.#done.abort();
  }

  async *messages(): AsyncGenerator<WatchUpdate, void, undefined> {
    let isFirst = true;
    while (!this.#stop.aborted) {
      try {
        if (this.#from === undefined) yield await this.#reset(isFirst);
        isFirst = false;
        yield* this.#stream();
        this.#reason = 'the stream ended';
      } catch (error) {
        if (this.#stop.aborted) return;
        if (isOrionError(error, 'EXPIRED')) this.#from = undefined; // W2
        else if (isOrionError(error) && !isOrionError(error, ...passing)) throw error; // W4
        this.#reason = messageOf(error);
      }
      const waitMs = Math.min(pauseMinMs * 2 ** this.#failures, pauseMaxMs);
      this.#failures += 1;
      await pause(waitMs);
    }
  }

  async #reset(isFirst: boolean): Promise<WatchUpdate> {
    const { items, versions } = await this.#source.snapshot({
      consistency: isFirst ? 'stale' : undefined, // At first, stale data is better than none.
      stop: this.#stop,
      onTry: this.#onTry,
    });
    const oldest = [...versions.values()].reduce((a, b) => (Number(b) < Number(a) ? b : a));
    this.#floors = versions;
    this.#from = oldest;
    this.#clusterId = this.#source.clusterId();
    return { type: 'RESET', resourceVersion: oldest, items };
  }

  async *#stream(): AsyncGenerator<WatchUpdate, void, undefined> {
    const { stats = false, onPeer, silenceMs = stats ? 4_000 : 20_000 } = this.#options;
    const silence = new AbortController();
    const timer = new SilenceTimer(silenceMs, () => silence.abort());
    try {
      const { peer, body } = await this.#source.open({
        path: this.#path(),
        headers: { accept: 'text/event-stream' },
        stop: AbortSignal.any([this.#stop, silence.signal]),
        onTry: this.#onTry,
      });
      timer.start(); // Opening has timeouts of its own, which fit the link.
      onPeer?.({ kind: 'open', peer });
      this.#clusterId ??= this.#source.clusterId();
      for await (const event of serverEvents(heard(body, () => timer.heard()))) {
        this.#failures = 0;
        const message = this.#take(event);
        if (message === undefined) continue;
        timer.stop(); // the consumer may take its time
        yield message;
        timer.start();
      }
    } catch (error) {
      if (!silence.signal.aborted || this.#stop.aborted) throw error;
      throw new Error(`no data received for ${silenceMs} ms`, { cause: error }); // W3
    } finally {
      timer.stop();
      silence.abort(); // closes the connection
    }
  }

  readonly #onTry = (peer: string): void => {
    const reason = this.#reason;
    this.#options.onPeer?.({ kind: 'trying', peer, ...(reason === undefined ? {} : { reason }) });
  };

  #path(): string {
    const { kinds, labelSelector, fieldSelector, stats = false } = this.#options;
    const query = new URLSearchParams({ stats: String(stats) });
    if (kinds !== undefined) query.set('kind', kinds.join(','));
    if (this.#from !== undefined) query.set('from', this.#from); // W1
    if (this.#clusterId !== null) query.set('cluster', this.#clusterId);
    if (labelSelector !== undefined) query.set('labelSelector', labelSelector);
    if (fieldSelector !== undefined) query.set('fieldSelector', fieldSelector);
    return `/api/watch?${query.toString()}`;
  }

  /** Undefined for an event type of a later version. */
  #take({ event, data }: ServerEvent): WatchUpdate | undefined {
    switch (event) {
      case 'change':
        return this.#change(JSON.parse(data) as WatchChanges);
      case 'bookmark': {
        const { resourceVersion } = JSON.parse(data) as { resourceVersion: string };
        this.#from = resourceVersion;
        return { type: 'BOOKMARK', resourceVersion };
      }
      case 'stats':
        return { type: 'STATS', stats: JSON.parse(data) as Stats };
      case 'error':
        throw problemError((JSON.parse(data) as Problem).status, data);
      default:
        return undefined;
    }
  }

  #change({ resourceVersion, changes }: WatchChanges): WatchUpdate | undefined {
    this.#from = resourceVersion;
    const news = changes.filter(
      ({ object }) => isKind(object.kind) && isAfter(resourceVersion, this.#floors.get(object.kind)),
    );
    return news.length === 0 ? undefined : { type: 'CHANGE', resourceVersion, changes: news };
  }
}

/** Errors after which a retry may succeed. */
const passing = ['UNREACHABLE', 'CLUSTER_UNREACHABLE', 'SLOW_WATCHER', 'INTERNAL', ...passingCodes] as const;

const isAfter = (version: string, floor: string | undefined): boolean =>
  floor === undefined || Number(version) > Number(floor);

/** Yields `body` and reports each chunk. */
async function* heard(
  body: AsyncIterable<Uint8Array>,
  onPiece: () => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const piece of body) {
    onPiece();
    yield piece;
  }
}
