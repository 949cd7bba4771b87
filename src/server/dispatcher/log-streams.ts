// Log streams from one agent, each paced by its reader.
// Owns: the streams of one session and their credit. Readers are notified when the session closes.
// F1. An agent that sends more lines than it has credit for breaks the protocol.
// F2. Credit is returned only when the reader has consumed the lines.

import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { AgentDown, AgentUp } from '../../protocol/agent/agent.ts';
import type { LogSelection } from '../../protocol/agent/log-selection.ts';
import type { LogSink } from '../../protocol/agent/logs.ts';

export interface StreamSink extends LogSink {
  /** The backlog has been sent. Only from agents that can filter. */
  readonly onCurrent: () => void;
}

interface Withholding {
  readonly withoutSecrets?: true;
}

export interface PreviousRequest extends Withholding {
  readonly service: string;
  /** Undefined: all. */
  readonly replica: number | undefined;
  readonly tail: number;
  readonly select: LogSelection | undefined;
}

export interface AccessRequest {
  readonly service: string;
  /** Put on every line. */
  readonly index: number;
  readonly tail: number;
  readonly follow: boolean;
  readonly select: LogSelection | undefined;
}

export interface StreamRequest extends Withholding {
  readonly assignmentId: string;
  /** Only for attempts of jobs. */
  readonly task?: number;
  /** Of the replica, put on every line. */
  readonly index: number;
  readonly tail: number;
  readonly follow: boolean;
  readonly select: LogSelection | undefined;
}

interface Stream {
  readonly sink: StreamSink;
  /** Undefined: each line brings its own. */
  readonly index: number | undefined;
  /** Lines that the agent may still send. */
  credit: number;
}

export class LogStreams {
  readonly #streams = new Map<number, Stream>();
  readonly #send: (message: AgentDown) => void;
  #lastId = 0;

  constructor(send: (message: AgentDown) => void) {
    this.#send = send;
  }

  get size(): number {
    return this.#streams.size;
  }

  /** Returns a function that closes the stream; the sink is not called after that. */
  open({ index, select, ...request }: StreamRequest, sink: StreamSink): () => void {
    return this.#begin(sink, index, (stream) => ({
      type: 'logs.open',
      ...stream,
      ...request,
      select: select ?? {},
    }));
  }

  /** What the agent keeps of earlier runs and replaced replicas; as {@link open}. */
  openPrevious({ replica, select, ...request }: PreviousRequest, sink: StreamSink): () => void {
    const one = replica === undefined ? {} : { replica };
    return this.#begin(sink, undefined, (stream) => ({
      type: 'logs.previous',
      ...stream,
      ...request,
      ...one,
      select: select ?? {},
    }));
  }

  /** The access log of a service on this node; as {@link open}. */
  openAccess({ index, select, ...request }: AccessRequest, sink: StreamSink): () => void {
    return this.#begin(sink, index, (stream) => ({
      type: 'logs.access',
      ...stream,
      ...request,
      select: select ?? {},
    }));
  }

  #begin(
    sink: StreamSink,
    index: number | undefined,
    request: (stream: { readonly streamId: number; readonly credit: number }) => AgentDown,
  ): () => void {
    this.#lastId += 1;
    const streamId = this.#lastId;
    const credit = limits.logCreditLines;
    this.#streams.set(streamId, { sink, index, credit });
    this.#send(request({ streamId, credit }));
    return () => {
      if (this.#streams.delete(streamId)) this.#send({ type: 'logs.close', streamId });
    };
  }

  /** Returns false if the agent exceeded its credit (F1). Chunks of a closed stream are ignored. */
  onChunk({ streamId, lines, current, end, error }: Extract<AgentUp, { type: 'logs.chunk' }>): boolean {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return true;
    if (lines.length > stream.credit) return false;
    stream.credit -= lines.length;
    if (lines.length > 0) void this.#deliver(streamId, stream, lines);
    if (current === true) stream.sink.onCurrent();
    if (end) {
      this.#streams.delete(streamId);
      stream.sink.onEnd(error === undefined ? undefined : new OrionError('NOT_FOUND', error));
    }
    return true;
  }

  async #deliver(
    streamId: number,
    stream: Stream,
    lines: Extract<AgentUp, { type: 'logs.chunk' }>['lines'],
  ): Promise<void> {
    const credit = lines.length;
    await stream.sink.onLines(lines.map((one) => ({ ...one, index: stream.index ?? one.index })));
    if (!this.#streams.has(streamId)) return;
    stream.credit += credit; // F2
    this.#send({ type: 'logs.credit', streamId, credit });
  }

  endAll(error: OrionError): void {
    const streams = [...this.#streams.values()];
    this.#streams.clear();
    for (const { sink } of streams) sink.onEnd(error);
  }
}
