// The logs of a service, job, run or app as one stream, merged from its replicas' streams for as long as a reader
// stays.
// Owns: the readers. Does not own: the agents' sessions, on which it opens a stream for each replica.
// L1. A following reader gets new replicas from their first line, and resumes a replica whose node reconnects
//     where it left off, including what it wrote meanwhile.
// L2. For a reader that does not follow, the stream ends once every replica has sent its backlog; replicas
//     that have not started have none.
// L3. A disconnected node delays no other log: orion inserts a line that says what is missing, once per
//     replica and node.
// L4. Lines are in time order (log-merge.ts).
// L5. A reader who may not see secrets gets a log only if the state or its agent knows that it has none. A note replaces the others.

import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import {
  loggedAppOf,
  type LogLine,
  type LogRequest,
  type LogSink,
  logSubjectOf,
  withheldNote,
} from '../../protocol/agent/logs.ts';
import { SeenLines } from '../../protocol/agent/seen-lines.ts';
import type { View } from '../state/view.ts';
import { LogMerge } from './log-merge.ts';
import type { LogStreams, StreamSink } from './log-streams.ts';
import { mayHaveMoreLogs, type LogTarget, logTargets, sourcesOfApp } from './log-targets.ts';

export interface ServiceLogsOptions {
  readonly view: View;
  /** The streams of the node's agent; undefined while it has no session. */
  readonly streamsOf: (node: string) => LogStreams | undefined;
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

  /** Like {@link LogSource.open}, on the peer that has the agents' sessions. */
  open(request: LogRequest, sink: LogSink): () => void {
    if (this.#readers.size >= limits.logStreamsMax) {
      throw new OrionError('BUSY', 'Too many open log streams: close one.');
    }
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

  /** Assignments or sessions have changed. */
  refresh(): void {
    for (const reader of this.#readers) reader.refresh();
  }

  endAll(error: OrionError): void {
    for (const reader of this.#readers) reader.end(error);
  }
}

type Place = Pick<LogTarget, 'node' | 'index' | 'source'>;

interface OpenStream {
  readonly place: Place;
  readonly close: () => void;
}

class Reader {
  readonly #options: ServiceLogsOptions;
  readonly #request: LogRequest;
  readonly #sink: LogSink;
  readonly #merge: LogMerge;
  /** By assignment; for previous logs, by node and service. */
  readonly #open = new Map<string, OpenStream>();
  /** The lines already sent, for each assignment whose stream has been open. */
  readonly #seen = new Map<string, SeenLines>();
  readonly #finished = new Set<string>();
  /** Assignments that were reported as missing, and have not returned since (L3). */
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

  /** Its streams belong to replicas, not to nodes. */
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

  #isWanted({ id, index, node, state, revision }: LogTarget): boolean {
    if (this.#request.revision !== undefined && revision !== this.#request.revision) return false;
    if (this.#request.replica !== undefined && index !== this.#request.replica) return false;
    if (state === 'pending') return false; // L2
    // The agent of a node that has returned stops replicas that were replaced meanwhile.
    if (state === 'lost' && this.#options.streamsOf(node) !== undefined) return false;
    return !this.#open.has(id) && !this.#finished.has(id);
  }

  #openStream(target: LogTarget, isFirst: boolean): void {
    const { id, index, node, state, run, source } = target;
    const marks = { ...(run !== undefined && { run }), ...(source !== undefined && { source }) };
    const streams = state === 'lost' ? undefined : this.#options.streamsOf(node);
    if (streams === undefined) return this.#reportMissing(id, target);
    if (!this.#request.maySeeSecrets && target.hasSecrets === true) {
      this.#finished.add(id);
      return this.#withhold(`the log of ${id}`, { index, ...marks });
    }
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
      (sink) =>
        streams.open(
          {
            assignmentId: id,
            index,
            ...(run !== undefined && { task: index }),
            tail,
            follow,
            select,
            ...this.#withholding(),
          },
          sink,
        ),
      (lines) =>
        lines
          .filter((line) => seen.isNew(line))
          .map((line) => ((run ?? source) === undefined ? line : Object.assign({}, marks, line))),
    );
  }

  #openPrevious(): void {
    const { view } = this.#options;
    const { service } = this.#request;
    const app = loggedAppOf(service);
    if (app === undefined) return this.#openPreviousOf(service, {});
    for (const source of sourcesOfApp(view, app))
      if (logSubjectOf(source).kind === 'Service') this.#openPreviousOf(source, { source });
    // The earlier runs of a job have logs of their own.
    for (const target of logTargets(view, service))
      if (target.run !== undefined && this.#isWanted(target)) this.#openStream(target, true);
  }

  #openPreviousOf(service: string, marks: Pick<LogLine, 'source'>): void {
    const { replica, tail, select } = this.#request;
    for (const { metadata } of this.#options.view.nodes.values()) {
      const node = metadata.name;
      const streams = this.#options.streamsOf(node);
      if (streams === undefined) continue;
      this.#begin(
        `${node} ${service}`,
        { node, index: replica ?? 0 },
        (sink) => streams.openPrevious({ service, replica, tail, select, ...this.#withholding() }, sink),
        (lines) => lines.map((line) => Object.assign({}, marks, line)),
      );
    }
  }

  // L5
  #withholding(): { readonly withoutSecrets?: true } {
    return this.#request.maySeeSecrets ? {} : { withoutSecrets: true };
  }

  // L5
  #withhold(what: string, origin: Pick<LogLine, 'index' | 'run' | 'source'>): void {
    if (this.#state === 'ended') return;
    const time = new Date(this.#options.clock.wallMs()).toISOString();
    void this.#sink.onLines([{ ...origin, time, line: withheldNote(what) }]);
  }

  #openAccess(isFirst: boolean): void {
    const { service, follow, select } = this.#request;
    const tail = isFirst ? this.#request.tail : 0;
    for (const [index, { metadata }] of [...this.#options.view.nodes.values()].entries()) {
      const { name } = metadata;
      const streams = this.#options.streamsOf(name);
      if (streams === undefined || this.#open.has(name) || this.#finished.has(name)) continue;
      this.#begin(name, { node: name, index }, (sink) =>
        streams.openAccess({ service, index, tail, follow, select }, sink),
      );
    }
  }

  #begin(
    id: string,
    place: Place,
    open: (sink: StreamSink) => () => void,
    prepare = (lines: readonly LogLine[]): readonly LogLine[] => lines,
  ): void {
    if (this.#state === 'ended') return; // An earlier node ended it.
    const merged = this.#merge.begin();
    let hasEnded = false; // A session that rejects the request ends the stream within the call.
    const close = open({
      onLines: (lines) => merged.add(prepare(lines)),
      onCurrent: () => merged.onCurrent(),
      onEnd: (error) => {
        hasEnded = true;
        merged.end();
        this.#onStreamEnd(id, place, error);
      },
    });
    const closeAll = (): void => {
      close();
      merged.end();
    };
    if (!hasEnded) this.#open.set(id, { place, close: closeAll });
  }

  /** L3: an unresponsive node may keep its session for a while. */
  #leaveAway(): void {
    if (this.#request.follow) return;
    for (const [id, { place, close }] of this.#open) {
      if (this.#options.view.nodes.get(place.node)?.status.state !== 'unknown') continue;
      close();
      this.#open.delete(id);
      this.#finished.add(id);
      if (this.#hasReplicas) this.#reportMissing(id, place);
    }
  }

  #reportMissing(id: string, { node, index, source }: Place): void {
    if (this.#missing.has(id)) return;
    this.#missing.add(id);
    const { view, clock } = this.#options;
    const now = new Date(clock.wallMs()).toISOString();
    const ready = view.nodes.get(node)?.status.conditions.find(({ type }) => type === 'Ready');
    const since = ready?.status === 'True' ? now : (ready?.lastTransitionTime ?? now);
    const isReplaced = view
      .assignmentsOfService(source ?? this.#request.service)
      .some(
        ({ metadata, spec, status }) =>
          metadata.name !== id && spec.index === index && ['running', 'starting'].includes(status.state),
      );
    const what = isReplaced
      ? `what replica ${index} wrote on node ${node} is out of reach`
      : `the log of replica ${index} is missing`;
    const line = `[orion] ${what}: node ${node} has not been heard of since ${since}`;
    void this.#sink.onLines([
      {
        ...(source !== undefined && { source }),
        index,
        time: now,
        line,
        missing: { node, since, isReplaced },
      },
    ]);
  }

  #onStreamEnd(id: string, place: Place, error: OrionError | undefined): void {
    this.#open.delete(id);
    const isAway = error?.code === 'NO_LEADER';
    // A disconnected node may return with the replica; any other end is final.
    if (!isAway) {
      this.#failure ??= error;
      this.#finished.add(id);
    } else if (this.#hasReplicas) this.#reportMissing(id, place);
    this.#settle();
  }

  #settle(): void {
    if (this.#state !== 'open' || this.#isOpening || this.#open.size > 0) return;
    if (!this.#request.follow) return this.end(this.#failure);
    if (!mayHaveMoreLogs(this.#options.view, this.#request.service)) this.end();
  }
}
