// Streams a replica's log lines to a reader through the leader.
//
// G1. No more lines are sent than the reader has granted credit for.
// G2. Every stream ends with exactly one final chunk, unless the reader or the connection closed it.
// G3. Streams end with their session, and the reader opens new ones.
// G4. An unreadable file ends its own streams with the reason, and affects nothing else.
// G5. A reader that is too slow gets an extra line with the number of lines that were dropped.
// G6. Streaming yields to the event loop after `logTurnMs`, and resumes with the streams that have waited longest.
// G7. A stream `withoutSecrets` reads only logs that are known to have none. A note replaces the others.

import { assert } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { AgentDown, AgentUp } from '../../src/protocol/agent/agent.ts';
import { withheldNote } from '../../src/protocol/agent/logs.ts';
import { agentLimits } from '../limits.ts';
import type { AssignedRun } from '../replicas/supervisor.ts';
import type { LogFile } from './file.ts';
import type { Logs } from './logs.ts';
import { LogReader } from './reader.ts';
import { isSecretFree } from './secret-free.ts';
import { type LogSource, MergedLogs, noteInstead, OneLog } from './source.ts';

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
  /** The reader has yet to be notified that it has caught up. */
  isBehind: boolean;
}

/** Small enough that a chunk fits in one message, even if every line has the maximum length and every byte is escaped as six. */
const chunkLinesMax = 32;
assert(
  chunkLinesMax * agentLimits.logLineBytesMax * 6 < limits.agentMessageBytesMax,
  'a chunk is one message',
);

export interface LogStreamsOptions {
  readonly logs: Logs;
  /** Index of the replica, or undefined when the assignment is not known here. */
  readonly indexOf: (assignmentId: string) => number | undefined;
  /** Whether the assignment is known here, and has no secrets. */
  readonly isSecretFree: (assignmentId: string) => boolean;
  /** The assignments of a service that are here now. */
  readonly runsOf: (service: string, replica: number | undefined) => readonly AssignedRun[];
  /** Polled, so it has the newest lines. */
  readonly accessLogOf: (service: string) => LogFile;
  readonly send: (chunk: Chunk) => void;
  /** False while too much waits to be sent; lines stay in their files meanwhile. */
  readonly canSend: () => boolean;
  /** Whether the peer accepts unknown fields. */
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

  /** Sends the available lines of every stream. */
  pump(): void {
    const endMs = turnEndMs();
    for (const stream of this.#streams.values()) {
      if (performance.now() > endMs) return this.#resumeSoon();
      this.#attempt(stream.streamId, () => this.#pump(stream, endMs));
    }
  }

  /** Ends all streams with their session. The reader opens new ones (G3). */
  clear(): void {
    this.#streams.clear();
    clearImmediate(this.#next);
    this.#next = undefined;
  }

  /** Yields to the event loop before streaming continues (G6). */
  #resumeSoon(): void {
    this.#next ??= setImmediate(() => {
      this.#next = undefined;
      this.pump();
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
    const live = logs.get(assignmentId);
    const file = live ?? (task === undefined ? undefined : logs.runs.of(assignmentId));
    if (index === undefined || file === undefined) return undefined;
    // G7
    if (open.withoutSecrets && !(live ? this.#options.isSecretFree(assignmentId) : isSecretFree(file)))
      return noteInstead(index, withheldNote(`the log of ${assignmentId}`));
    logs.poll(assignmentId);
    const reader = new LogReader(file, { tail, until: follow ? undefined : file.end, select });
    return this.#logOf(index, reader, () => follow && logs.get(assignmentId) === file);
  }

  /** Replaced replicas, and earlier runs of those that are here. */
  #previousLogs(open: Extract<Open, { type: 'logs.previous' }>): LogSource {
    const { service, replica, tail, select, withoutSecrets } = open;
    const { logs } = this.#options;
    const replaced = logs.previous
      .of(service, replica)
      .map(({ index, file }) => ({ index, file, until: undefined, isFree: isSecretFree(file) }));
    const earlier = this.#options.runsOf(service, replica).map(({ assignmentId, index, startedAt }) => {
      const file = logs.open(assignmentId);
      const until = startedAt === undefined ? file.end : file.endAt(Date.parse(startedAt));
      return { index, file, until, isFree: this.#options.isSecretFree(assignmentId) };
    });
    const all = [...replaced, ...earlier];
    const withheld = withoutSecrets ? all.filter(({ isFree }) => !isFree) : []; // G7
    const sources = all
      .filter((one) => !withheld.includes(one))
      .map(({ index, file, until }) =>
        this.#logOf(index, new LogReader(file, { tail, until, select }), () => false),
      );
    const notes = [...new Set(withheld.map(({ index }) => index))].map((index) =>
      noteInstead(index, withheldNote(`earlier output of replica ${index}`)),
    );
    return new MergedLogs([...sources, ...notes]);
  }

  #logOf(index: number, reader: LogReader, isFollowed: () => boolean): LogSource {
    return new OneLog({ index, reader, isFollowed, isTolerant: this.#options.isTolerant });
  }

  #pump(stream: Stream, endMs: number): void {
    const { streamId, source } = stream;
    while (stream.credit > 0 && this.#options.canSend()) {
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

const turnEndMs = (): number => performance.now() + agentLimits.logTurnMs;
