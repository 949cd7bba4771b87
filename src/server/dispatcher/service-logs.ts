// The logs of a service, job or run as one stream: its replicas' streams, joined, for as long as a reader stays.
// Owns: the readers. Does not own: the agents' sessions, from which it opens a stream for each replica.
//
// L1. A reader that follows sees replicas that come later from their first line, and a replica whose node came back
//     from where it was then, with what it wrote meanwhile.
// L2. A reader that does not follow gets the end once every replica has sent what it had; replicas that have not started have
//     nothing to send.
// L3. A log whose node is away holds up no other: a line of orion's own says what is missing, once for each replica and node.
// L4. Lines are in the order of time (log-merge.ts).

import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { LogLine, LogRequest, LogSink } from '../../protocol/agent/logs.ts';
import { SeenLines } from '../../protocol/agent/seen-lines.ts';
import type { View } from '../state/view.ts';
import { LogMerge } from './log-merge.ts';
import type { LogStreams, StreamSink } from './log-streams.ts';
import { logsGoOn, type LogTarget, logTargets } from './log-targets.ts';

export interface ServiceLogsOptions {
  readonly view: View;
  /** The streams of the node's agent; undefined while it has no session. */
  readonly streamsOf: (node: string) => LogStreams | undefined;
  /** The same for agents that keep previous logs. */
  readonly previousStreamsOf: (node: string) => LogStreams | undefined;
  /** The same for agents with a proxy. */
  readonly accessStreamsOf: (node: string) => LogStreams | undefined;
  readonly clock: Clock;
  /** Streams open in all sessions. */
  readonly openStreams: () => number;
}

export class ServiceLogs {
  readonly #options: ServiceLogsOptions;
  readonly #readers = new Set<Reader>();

  constructor(options: ServiceLogsOptions) {
    this.#options = options;
  }

  /** As {@link LogSource.open}, on a peer that has the agents. */
  open(request: LogRequest, sink: LogSink): () => void {
    if (this.#readers.size >= limits.logStreamsMax) {
      throw new OrionError('BUSY', 'Too many open log streams: close one.');
    }
    this.#assertSelectable(request);
    const reader = new Reader(this.#options, request, {
      onLines: (lines) => sink.onLines(lines),
      onEnd: (error) => {
        this.#readers.delete(reader);
        sink.onEnd(error);
      },
    });
    this.#readers.add(reader);
    queueMicrotask(() => reader.refresh());
    return () => {
      this.#readers.delete(reader);
      reader.close();
    };
  }

  #assertSelectable({ service, replica, previous, access, select }: LogRequest): void {
    if (select === undefined) return;
    const { view, streamsOf } = this.#options;
    const nodes =
      previous === true || access === true
        ? [...view.nodes.values()].map(({ metadata }) => metadata.name)
        : view
            .assignmentsOfService(service)
            .filter(({ spec }) => replica === undefined || spec.index === replica)
            .map(({ spec }) => spec.node);
    for (const node of nodes) if (streamsOf(node)?.canSelect === false) throw cannotSelect(node);
  }

  /** Assignments or sessions have changed. */
  refresh(): void {
    for (const reader of this.#readers) reader.refresh();
  }

  endAll(error: OrionError): void {
    for (const reader of this.#readers) reader.end(error);
  }
}

const cannotSelect = (node: string): OrionError =>
  new OrionError(
    'LEVEL_TOO_LOW',
    `The agent of node ${node} cannot filter logs: upgrade it, or omit since, until, grep and level.`,
  );

interface OpenStream {
  readonly node: string;
  readonly index: number;
  readonly close: () => void;
}

class Reader {
  readonly #options: ServiceLogsOptions;
  readonly #request: LogRequest;
  readonly #sink: LogSink;
  readonly #merge: LogMerge;
  /** By assignment; of previous logs by node. */
  readonly #open = new Map<string, OpenStream>();
  /** By assignment whose stream was open once, the lines that were sent. */
  readonly #seen = new Map<string, SeenLines>();
  readonly #finished = new Set<string>();
  /** Assignments that were told to be missing, and not heard of since (L3). */
  readonly #missing = new Set<string>();
  #failure: OrionError | undefined;
  /** While streams are being opened no end is final: others may follow. */
  #isOpening = false;
  #state: 'new' | 'open' | 'ended' = 'new';

  constructor(options: ServiceLogsOptions, request: LogRequest, sink: LogSink) {
    this.#options = options;
    this.#request = request;
    this.#sink = sink;
    this.#merge = new LogMerge((lines) => sink.onLines(lines), options.clock); // L4
  }

  refresh(): void {
    if (this.#state === 'ended') return;
    const isFirst = this.#state === 'new';
    this.#state = 'open';
    this.#isOpening = true;
    this.#leaveAway();
    if (this.#request.previous === true) {
      if (isFirst) this.#openPrevious();
    } else if (this.#request.access === true) {
      if (isFirst || this.#request.follow) this.#openAccess(isFirst);
    } else if (isFirst || this.#request.follow) {
      const targets = logTargets(this.#options.view, this.#request.service);
      for (const target of targets) if (this.#isWanted(target)) this.#openStream(target, isFirst);
      this.#forgetAllBut(targets);
    }
    this.#isOpening = false;
    this.#settle();
  }

  close(): void {
    this.#state = 'ended';
    for (const { close } of this.#open.values()) close();
    this.#open.clear();
    this.#merge.close();
  }

  end(error?: OrionError): void {
    if (this.#state === 'ended') return;
    this.close();
    this.#sink.onEnd(error);
  }

  /** Its streams are those of replicas, and not of nodes. */
  get #hasReplicas(): boolean {
    return this.#request.previous !== true && this.#request.access !== true;
  }

  /** A reader may follow a job through any number of runs. */
  #forgetAllBut(targets: readonly LogTarget[]): void {
    if (this.#finished.size <= targets.length * 2) return;
    const kept = new Set(targets.map(({ id }) => id));
    for (const id of this.#finished) {
      if (kept.has(id)) continue;
      this.#finished.delete(id);
      this.#seen.delete(id);
    }
  }

  #isWanted({ id, index, node, state }: LogTarget): boolean {
    if (this.#request.replica !== undefined && index !== this.#request.replica) return false;
    if (state === 'pending') return false; // L2
    // The agent of a node that came back stops what runs elsewhere by now.
    if (state === 'lost' && this.#options.streamsOf(node) !== undefined) return false;
    return !this.#open.has(id) && !this.#finished.has(id);
  }

  #openStream(target: LogTarget, isFirst: boolean): void {
    const { id, index, node, state, run } = target;
    const streams = state === 'lost' ? undefined : this.#options.streamsOf(node);
    if (streams === undefined) return this.#tellMissing(id, target);
    if (this.#options.openStreams() >= limits.logStreamsMax) {
      this.#failure ??= new OrionError('BUSY', `The logs of replica ${index} are currently unavailable.`);
      return;
    }
    this.#missing.delete(id);
    const { follow, select } = this.#request;
    const tail = isFirst ? this.#request.tail : limits.logTailLinesMax; // L1
    const before = this.#seen.get(id);
    const seen = before ?? new SeenLines();
    if (before !== undefined) seen.resume();
    this.#seen.set(id, seen);
    this.#begin(
      id,
      target,
      streams,
      (sink) =>
        streams.open(
          { assignmentId: id, index, ...(run !== undefined && { task: index }), tail, follow, select },
          sink,
        ),
      (lines) =>
        lines
          .filter((line) => seen.isNew(line))
          .map((line) => (run === undefined ? line : Object.assign({ run }, line))),
    );
  }

  #openPrevious(): void {
    const { service, replica, tail, select } = this.#request;
    for (const { metadata } of this.#options.view.nodes.values()) {
      const streams = this.#options.previousStreamsOf(metadata.name);
      if (streams === undefined) continue;
      const place = { node: metadata.name, index: replica ?? 0 };
      this.#begin(metadata.name, place, streams, (sink) =>
        streams.openPrevious({ service, replica, tail, select }, sink),
      );
    }
  }

  #openAccess(isFirst: boolean): void {
    const { service, follow, select } = this.#request;
    const tail = isFirst ? this.#request.tail : 0;
    for (const [index, { metadata }] of [...this.#options.view.nodes.values()].entries()) {
      const { name } = metadata;
      const streams = this.#options.accessStreamsOf(name);
      if (streams === undefined || this.#open.has(name) || this.#finished.has(name)) continue;
      this.#begin(name, { node: name, index }, streams, (sink) =>
        streams.openAccess({ service, index, tail, follow, select }, sink),
      );
    }
  }

  #begin(
    id: string,
    { node, index }: { readonly node: string; readonly index: number },
    { canSelect }: LogStreams,
    open: (sink: StreamSink) => () => void,
    prepare = (lines: readonly LogLine[]): readonly LogLine[] => lines,
  ): void {
    if (this.#state === 'ended') return; // By a node before this one.
    if (this.#request.select !== undefined && !canSelect) return this.end(cannotSelect(node));
    const merged = this.#merge.begin();
    // Others do not say when they have sent what there was.
    if (this.#request.follow && !canSelect) merged.onCurrent();
    let hasEnded = false; // A session that does not take the request ends within the call.
    const close = open({
      onLines: (lines) => merged.add(prepare(lines)),
      onCurrent: () => merged.onCurrent(),
      onEnd: (error) => {
        hasEnded = true;
        merged.end();
        this.#onStreamEnd(id, { node, index }, error);
      },
    });
    const closeAll = (): void => {
      close();
      merged.end();
    };
    if (!hasEnded) this.#open.set(id, { node, index, close: closeAll });
  }

  /** L3: a node that is not heard of may hold its session for a while. */
  #leaveAway(): void {
    if (this.#request.follow) return;
    for (const [id, { node, index, close }] of this.#open) {
      if (this.#options.view.nodes.get(node)?.status.state !== 'unknown') continue;
      close();
      this.#open.delete(id);
      this.#finished.add(id);
      if (this.#hasReplicas) this.#tellMissing(id, { node, index });
    }
  }

  #tellMissing(id: string, { node, index }: { readonly node: string; readonly index: number }): void {
    if (this.#missing.has(id)) return;
    this.#missing.add(id);
    const { view, clock } = this.#options;
    const now = new Date(clock.wallMs()).toISOString();
    const ready = view.nodes.get(node)?.status.conditions.find(({ type }) => type === 'Ready');
    const since = ready?.status === 'True' ? now : (ready?.lastTransitionTime ?? now);
    const isReplaced = view
      .assignmentsOfService(this.#request.service)
      .some(
        ({ metadata, spec, status }) =>
          metadata.name !== id && spec.index === index && ['running', 'starting'].includes(status.state),
      );
    const what = isReplaced
      ? `what replica ${index} wrote on node ${node} is out of reach`
      : `the log of replica ${index} is missing`;
    const line = `[orion] ${what}: node ${node} has not been heard of since ${since}`;
    void this.#sink.onLines([{ index, time: now, line, missing: { node, since, isReplaced } }]);
  }

  #onStreamEnd(
    id: string,
    place: { readonly node: string; readonly index: number },
    error: OrionError | undefined,
  ): void {
    this.#open.delete(id);
    const isAway = error?.code === 'NO_LEADER';
    // A node that went away may come back with the replica; anything else said its last word.
    if (!isAway) {
      this.#failure ??= error;
      this.#finished.add(id);
    } else if (this.#hasReplicas) this.#tellMissing(id, place);
    this.#settle();
  }

  #settle(): void {
    if (this.#state !== 'open' || this.#isOpening || this.#open.size > 0) return;
    if (!this.#request.follow) return this.end(this.#failure);
    if (!logsGoOn(this.#options.view, this.#request.service)) this.end();
  }
}
