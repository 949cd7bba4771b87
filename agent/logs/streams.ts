// Log streams: lines of a replica on their way to a reader somewhere behind the leader.
//
// G1. No more lines are sent than the reader gave credit for.
// G2. Every stream ends with exactly one chunk that says so, unless the reader or the connection ended it.
// G3. Streams belong to a session: they end with it, and the reader opens new ones.
// G4. A file that cannot be read ends its streams with the reason, and nothing else.
// G5. A reader that is too slow for a log is told, in a line of its own, how many lines went before they could be sent.
// G6. After `logTurnMs` everything else has its turn. Then the streams go on that have waited longest.

import { assert } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { AgentDown, AgentUp } from '../../src/protocol/agent/agent.ts';
import { agentLimits } from '../limits.ts';
import type { AssignedRun } from '../replicas/supervisor.ts';
import type { LogFile } from './file.ts';
import type { Logs } from './logs.ts';
import { LogReader } from './reader.ts';
import { type LogSource, MergedLogs, OneLog } from './source.ts';

type Open = Extract<AgentDown, { type: 'logs.open' | 'logs.previous' | 'logs.access' }>;
type Chunk = Extract<AgentUp, { type: 'logs.chunk' }>;
export type LogsMessage = Extract<
  AgentDown,
  { type: 'logs.open' | 'logs.previous' | 'logs.access' | 'logs.credit' | 'logs.close' }
>;

interface Stream {
  readonly streamId: number;
  readonly source: LogSource;
  credit: number;
  /** The reader is still to be told that it has what there was. */
  isBehind: boolean;
}

/** Lines in one chunk: with each at its longest, and each byte of it escaped as six, a chunk is within one message. */
const chunkLinesMax = 32;
assert(
  chunkLinesMax * agentLimits.logLineBytesMax * 6 < limits.agentMessageBytesMax,
  'a chunk is one message',
);

export interface LogStreamsOptions {
  readonly logs: Logs;
  /** Index of the replica, or undefined when the assignment is not known here. */
  readonly indexOf: (assignmentId: string) => number | undefined;
  /** The assignments of a service that are here now. */
  readonly runsOf: (service: string, replica: number | undefined) => readonly AssignedRun[];
  /** With the newest lines. */
  readonly accessLogOf: (service: string) => LogFile;
  readonly send: (chunk: Chunk) => void;
  /** False while too much waits to be sent; lines stay in their files meanwhile. */
  readonly hasRoom: () => boolean;
  /** Whether the other side takes fields that it does not know. */
  readonly isTolerant: () => boolean;
}

export class LogStreams {
  readonly #options: LogStreamsOptions;
  /** The one that has waited longest first. */
  readonly #streams = new Map<number, Stream>();
  #next: NodeJS.Immediate | undefined;

  constructor(options: LogStreamsOptions) {
    this.#options = options;
  }

  onMessage(message: LogsMessage): void {
    const stream = this.#streams.get(message.streamId);
    switch (message.type) {
      case 'logs.open':
      case 'logs.previous':
      case 'logs.access':
        return this.#attempt(message.streamId, () => this.#open(message));
      case 'logs.credit':
        if (stream === undefined) return;
        stream.credit = Math.min(stream.credit + message.credit, limits.logCreditLines);
        return this.#attempt(stream.streamId, () => this.#pump(stream, turnEndMs()));
      case 'logs.close':
        this.#streams.delete(message.streamId);
    }
  }

  /** Sends what there is, on every stream. */
  pump(): void {
    const endMs = turnEndMs();
    for (const stream of this.#streams.values()) {
      if (performance.now() > endMs) return this.#goOnSoon();
      this.#attempt(stream.streamId, () => this.#pump(stream, endMs));
    }
  }

  /** G3 */
  clear(): void {
    this.#streams.clear();
    clearImmediate(this.#next);
    this.#next = undefined;
  }

  // G6
  #goOnSoon(): void {
    this.#next ??= setImmediate(() => {
      this.#next = undefined;
      this.pump();
    });
  }

  // G4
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
    this.#pump(stream, turnEndMs());
  }

  #sourceOf(open: Open): LogSource | undefined {
    if (open.type === 'logs.open') return this.#liveLog(open);
    return open.type === 'logs.previous' ? this.#previousLogs(open) : this.#accessLog(open);
  }

  #accessLog({ service, tail, follow, select }: Extract<Open, { type: 'logs.access' }>): LogSource {
    const fileNow = (): LogFile => this.#options.accessLogOf(service);
    const file = fileNow();
    const reader = new LogReader(file, { tail, until: follow ? undefined : file.end, select });
    return this.#logOf(0, reader, () => follow && fileNow() === file);
  }

  #liveLog(open: Extract<Open, { type: 'logs.open' }>): LogSource | undefined {
    const { assignmentId, task, tail, follow, select } = open;
    const { logs } = this.#options;
    const index = task ?? this.#options.indexOf(assignmentId);
    const file = logs.get(assignmentId) ?? (task === undefined ? undefined : logs.runs.of(assignmentId));
    if (index === undefined || file === undefined) return undefined;
    logs.poll(assignmentId);
    const reader = new LogReader(file, { tail, until: follow ? undefined : file.end, select });
    return this.#logOf(index, reader, () => follow && logs.get(assignmentId) === file);
  }

  /** Replaced replicas, and earlier runs of those that are here. */
  #previousLogs({ service, replica, tail, select }: Extract<Open, { type: 'logs.previous' }>): LogSource {
    const { logs } = this.#options;
    const logOf = (index: number, file: LogFile, until?: number): LogSource =>
      this.#logOf(index, new LogReader(file, { tail, until, select }), () => false);
    const replaced = logs.previous.of(service, replica).map(({ index, file }) => logOf(index, file));
    const earlier = this.#options.runsOf(service, replica).map(({ assignmentId, index, startedAt }) => {
      const file = logs.open(assignmentId);
      return logOf(index, file, startedAt === undefined ? file.end : file.endAt(Date.parse(startedAt)));
    });
    return new MergedLogs([...replaced, ...earlier]);
  }

  #logOf(index: number, reader: LogReader, goesOn: () => boolean): LogSource {
    return new OneLog({ index, reader, goesOn, isTolerant: this.#options.isTolerant });
  }

  #pump(stream: Stream, endMs: number): void {
    const { streamId, source } = stream;
    while (stream.credit > 0 && this.#options.hasRoom()) {
      const { lines, state } = source.next(Math.min(stream.credit, chunkLinesMax));
      stream.credit -= lines.length;
      if (lines.length > 0)
        this.#options.send({ type: 'logs.chunk', streamId, lines: [...lines], end: false });
      if (state === 'ended') return this.#end(streamId, undefined);
      if (stream.isBehind && source.isCurrent) this.#tellCurrent(stream);
      if (state === 'waiting') return;
      if (performance.now() < endMs) continue;
      this.#streams.delete(streamId);
      this.#streams.set(streamId, stream);
      return this.#goOnSoon();
    }
  }

  #tellCurrent(stream: Stream): void {
    stream.isBehind = false;
    const { streamId } = stream;
    this.#options.send({ type: 'logs.chunk', streamId, lines: [], current: true, end: false });
  }

  // G2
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

const turnEndMs = (): number => performance.now() + agentLimits.logTurnMs;
