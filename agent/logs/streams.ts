// Polls the logs of replicas and of the proxy, and streams their lines to a reader through the leader.
//
// G1. No more lines are sent than the reader has granted credit for.
// G2. Every stream ends with exactly one final chunk, unless the reader or the connection closed it.
// G3. Streams end with their session, and the reader opens new ones.
// G4. An unreadable file ends its own streams with the reason, and affects nothing else.
// G5. A reader that is too slow gets an extra line with the number of lines that were dropped.
// G6. Streaming yields to the event loop after `logTurnMs`, and resumes with the streams that have waited longest.
// G7. A stream `withoutSecrets` reads only logs that are known to have none, with their replica's values masked. A note replaces
//     the others.

import { assert } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { withheldNote } from '../../src/protocol/agent/logs.ts';
import type { Lifecycle } from '../lifecycle.ts';
import { agentLimits } from '../limits.ts';
import type { ModuleHost } from '../module.ts';
import { AccessLogs } from '../network/access-logs.ts';
import { type Masker, maskerOf } from '../secrets/mask.ts';
import { hiddenValuesOf } from '../secrets/plain-values.ts';
import type { LogFile } from './file.ts';
import { LogReader } from './reader.ts';
import { type HiddenValues, hiddenValuesIn } from './secret-free.ts';
import { type LogSource, MergedLogs, noteInstead, OneLog } from './source.ts';

type Open = Extract<AgentDown, { type: 'logs.open' | 'logs.previous' | 'logs.access' }>;

interface Stream {
  readonly streamId: number;
  readonly source: LogSource;
  credit: number;
  /** The reader has yet to be notified that it has caught up. */
  isBehind: boolean;
}

/** Several chunks are in flight, so the agent, the leader and the reader work at the same time. */
const chunkLinesMax = limits.logCreditLines / 4;
assert(
  (agentLimits.logChunkBytes + agentLimits.logLineBytesMax) * 6 < limits.agentMessageBytesMax / 2,
  'a chunk is one message, even if every byte is escaped as six',
);

interface LogStreamsOptions extends ModuleHost {
  /** Called after each poll of the replicas' logs. Returns whether it reads them. */
  readonly onPolled: () => boolean;
}

export class LogStreams implements Lifecycle {
  readonly accessLogs: AccessLogs;
  readonly #options: LogStreamsOptions;
  /** The one that has waited longest first. */
  readonly #streams = new Map<number, Stream>();
  #next: NodeJS.Immediate | undefined;

  constructor(options: LogStreamsOptions) {
    const { on, directory, logs, log } = options;
    this.#options = options;
    this.accessLogs = new AccessLogs(directory, log);
    on(['logs.open', 'logs.previous', 'logs.access'], (open) =>
      this.#attempt(open.streamId, () => this.#open(open)),
    );
    on('logs.credit', ({ streamId, credit }) => this.#onCredit(streamId, credit));
    on('logs.close', ({ streamId }) => void this.#streams.delete(streamId));
    on(['logs.keep', 'logs.remove'], (message) => logs.pruneRuns(message));
  }

  start(): void {
    this.#options.logs.start(() => {
      this.#pumpAll();
      return this.#options.onPolled() || this.#streams.size > 0;
    });
    this.accessLogs.start();
  }

  close(): void {
    this.#options.logs.stop();
    this.accessLogs.stop();
  }

  #onCredit(streamId: number, credit: number): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    stream.credit = Math.min(stream.credit + credit, limits.logCreditLines);
    this.#attempt(streamId, () => this.#pump(stream, turnEndMs()));
  }

  /** Sends the available lines of every stream. */
  #pumpAll(): void {
    const endMs = turnEndMs();
    for (const stream of this.#streams.values()) {
      if (performance.now() > endMs) return this.#resumeSoon();
      this.#attempt(stream.streamId, () => this.#pump(stream, endMs));
    }
  }

  /** Ends all streams with their session. The reader opens new ones (G3). */
  onSessionEnd(): void {
    this.#streams.clear();
    clearImmediate(this.#next);
    this.#next = undefined;
  }

  /** Yields to the event loop before streaming continues (G6). */
  #resumeSoon(): void {
    this.#next ??= setImmediate(() => {
      this.#next = undefined;
      this.#pumpAll();
    });
  }

  /** An unreadable file ends its own stream, and affects nothing else (G4). */
  #attempt(streamId: number, read: () => void): void {
    try {
      read();
    } catch (error) {
      this.#end(streamId, `its log cannot be read: ${messageOf(error)}`);
    }
  }

  #open(open: Open): void {
    const source = this.#sourceOf(open);
    if (source === undefined) return this.#end(open.streamId, 'not on this node');
    if (this.#streams.size >= limits.logStreamsMax) return this.#end(open.streamId, 'too many log streams');
    const credit = Math.min(open.credit, limits.logCreditLines);
    const stream = { streamId: open.streamId, source, credit, isBehind: open.select !== undefined };
    this.#streams.set(open.streamId, stream);
    this.#options.logs.wake();
    this.#pump(stream, turnEndMs());
  }

  #sourceOf(open: Open): LogSource | undefined {
    if (open.type === 'logs.open') return this.#liveLog(open);
    return open.type === 'logs.previous' ? this.#previousLogs(open) : this.#accessLog(open);
  }

  #accessLog({ service, tail, follow, select }: Extract<Open, { type: 'logs.access' }>): LogSource {
    const fileNow = (): LogFile => this.accessLogs.of(service);
    const file = fileNow();
    const reader = new LogReader(file, { tail, until: follow ? undefined : file.end, select });
    return this.#logOf(0, reader, () => follow && fileNow() === file);
  }

  #liveLog(open: Extract<Open, { type: 'logs.open' }>): LogSource | undefined {
    const { assignmentId, task, tail, follow, select } = open;
    const { logs } = this.#options;
    const index = task ?? this.#options.supervisor().placeOf(assignmentId)?.assigned.index;
    const live = logs.get(assignmentId);
    const file = live ?? (task === undefined ? undefined : logs.runs.of(assignmentId));
    if (index === undefined || file === undefined) return undefined;
    const mask = maskFor(open, () => (live ? this.#hiddenValuesOf(assignmentId) : hiddenValuesIn(file)));
    if (mask === undefined) return noteInstead(index, withheldNote(`the log of ${assignmentId}`));
    logs.poll(assignmentId);
    const reader = new LogReader(file, { tail, until: follow ? undefined : file.end, select, mask });
    return this.#logOf(index, reader, () => follow && logs.get(assignmentId) === file);
  }

  /** Replaced replicas, and earlier runs of those that are here. */
  #previousLogs(open: Extract<Open, { type: 'logs.previous' }>): LogSource {
    const { service, replica, tail, select } = open;
    const { logs } = this.#options;
    const replaced = logs.previous.of(service, replica).map(({ index, file }) => ({
      index,
      file,
      until: undefined,
      mask: maskFor(open, () => hiddenValuesIn(file)),
    }));
    const runs = this.#options.supervisor().runsOf(service, replica);
    const earlier = runs.map(({ assignmentId, index, startedAt }) => {
      const file = logs.open(assignmentId);
      const until = startedAt === undefined ? file.end : file.endAt(Date.parse(startedAt));
      return { index, file, until, mask: maskFor(open, () => this.#hiddenValuesOf(assignmentId)) };
    });
    const all = [...replaced, ...earlier];
    const withheld = all.filter(({ mask }) => mask === undefined);
    const sources = all
      .filter((one) => !withheld.includes(one))
      .map(({ index, file, until, mask }) =>
        this.#logOf(index, new LogReader(file, { tail, until, select, mask }), () => false),
      );
    const notes = [...new Set(withheld.map(({ index }) => index))].map((index) =>
      noteInstead(index, withheldNote(`earlier output of replica ${index}`)),
    );
    return new MergedLogs([...sources, ...notes]);
  }

  /** Undefined also for an assignment that is not known here. */
  #hiddenValuesOf(assignmentId: string): HiddenValues {
    const place = this.#options.supervisor().placeOf(assignmentId);
    return place && hiddenValuesOf(place.assigned.workload);
  }

  #logOf(index: number, reader: LogReader, isFollowed: () => boolean): LogSource {
    return new OneLog({ index, reader, isFollowed });
  }

  #pump(stream: Stream, endMs: number): void {
    const { streamId, source } = stream;
    while (stream.credit > 0 && this.#options.session.canSend) {
      const { lines, state } = source.next(Math.min(stream.credit, chunkLinesMax));
      stream.credit -= lines.length;
      if (lines.length > 0)
        this.#options.send({ type: 'logs.chunk', streamId, lines: [...lines], end: false });
      if (state === 'ended') return this.#end(streamId, undefined);
      if (stream.isBehind && source.isCurrent) this.#reportCurrent(stream);
      if (state === 'waiting') return;
      if (performance.now() < endMs) continue;
      this.#streams.delete(streamId);
      this.#streams.set(streamId, stream);
      return this.#resumeSoon();
    }
  }

  #reportCurrent(stream: Stream): void {
    stream.isBehind = false;
    const { streamId } = stream;
    this.#options.send({ type: 'logs.chunk', streamId, lines: [], current: true, end: false });
  }

  /** Sends the one final chunk of a stream (G2). */
  #end(streamId: number, error: string | undefined): void {
    this.#streams.delete(streamId);
    this.#options.send({
      type: 'logs.chunk',
      streamId,
      lines: [],
      end: true,
      ...(error === undefined ? {} : { error }),
    });
  }
}

/** G7. Undefined if the log is withheld. Its search is prepared at the first line, since a service can have many earlier logs. */
function maskFor(
  open: { readonly withoutSecrets?: true | undefined },
  valuesOf: () => HiddenValues,
): Masker | undefined {
  if (open.withoutSecrets !== true) return String;
  const values = valuesOf();
  let mask: Masker | undefined;
  return values && ((line) => (mask ??= maskerOf(values.map((value) => Buffer.from(value))))(line));
}

const turnEndMs = (): number => performance.now() + agentLimits.logTurnMs;
