// Streams log lines. A followed stream resumes on another peer or leader.
//
// F1. Each line is yielded once. After an interruption, lines already seen are recognised by their timestamp and their count.
// F2. Lines written during the interruption are delivered, up to the longest tail that a peer serves.

import { isOrionError, OrionError } from '../lib/errors.ts';
import { limits } from '../lib/limits.ts';
import type { LogLevel } from '../protocol/agent/log-level.ts';
import type { LogLine } from '../protocol/agent/logs.ts';
import { SeenLines } from '../protocol/agent/seen-lines.ts';
import { textLines } from './event-stream.ts';
import { passingCodes } from './failures.ts';
import { pause } from './pause.ts';

export interface LogsOptions {
  /** Keep streaming, across lost connections, until `signal` aborts or the iteration ends. Default false. */
  readonly follow?: boolean | undefined;
  /** Lines of each replica to begin with. Default 100, or 10,000 if lines are selected. */
  readonly tail?: number | undefined;
  /** What earlier runs and replaced replicas wrote, as far as nodes keep it. Not with `follow`. Default false. */
  readonly previous?: boolean | undefined;
  /** The proxies' access log for the service. `index` then identifies the node. Default false. */
  readonly access?: boolean | undefined;
  /** Only this replica. */
  readonly replica?: number | undefined;
  /** Only the replicas of this revision of a service. Not with `previous` or `access`. */
  readonly revision?: number | undefined;
  /** Only lines from then on: how long ago (`10m`, `2h`, `7d`), or a time (RFC 3339). */
  readonly since?: string | undefined;
  /** Only lines up to then. Not with `follow`. */
  readonly until?: string | undefined;
  /** Only lines with this text, or that match an expression between slashes: `/time(d )?out/`. */
  readonly grep?: string | undefined;
  /** Makes `grep` case-insensitive. Default false. */
  readonly ignoreCase?: boolean | undefined;
  /** Only JSON lines of this level or higher, and lines without a level. */
  readonly level?: LogLevel | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with the cause when the stream is interrupted and will resume. */
  readonly onBreak?: ((error: unknown) => void) | undefined;
}

/** Opens the stream with the last `tail` lines of each replica, or the peer's default. */
export type OpenLogs = (tail: number | undefined, stop: AbortSignal) => Promise<AsyncIterable<Uint8Array>>;

/** How long to try to resume an interrupted stream. */
const resumeMs = 30_000;
/** Pause between those attempts. */
const resumePauseMs = 250;

/** Throws UNREACHABLE if the stream cannot be resumed, or the error that a peer returns. */
export async function* readLogs(
  open: OpenLogs,
  options: LogsOptions,
): AsyncGenerator<LogLine, void, undefined> {
  const { follow = false, tail, signal } = options;
  const done = new AbortController();
  const stop = signal === undefined ? done.signal : AbortSignal.any([done.signal, signal]);
  const seen = new SeenLines();
  const told = new Set<string>();
  let brokeAtMs: number | undefined;
  try {
    for (;;) {
      try {
        const body = await open(seen.isEmpty ? tail : limits.logTailLinesMax, stop); // F2
        brokeAtMs = undefined;
        for await (const text of textLines(body)) {
          if (text === '') continue;
          const line = JSON.parse(text) as LogLine;
          if (seen.isNew(line) && !isToldAgain(line, told)) yield line;
        }
        return;
      } catch (error) {
        if (stop.aborted) return;
        const isBreak = !isOrionError(error) || isOrionError(error, 'UNREACHABLE', ...passingCodes);
        const isFirst = seen.isEmpty && brokeAtMs === undefined && isOrionError(error);
        if (!isBreak || isFirst) throw error;
        brokeAtMs ??= performance.now();
        if (!follow || performance.now() - brokeAtMs > resumeMs) throw brokenOff(error);
        options.onBreak?.(error);
        seen.resume();
        await pause(resumePauseMs);
      }
    }
  } finally {
    done.abort();
  }
}

/** Every new connection reports the missing replicas again. */
function isToldAgain({ source, index, missing }: LogLine, told: Set<string>): boolean {
  if (missing === undefined) return false;
  const key = `${source} ${index} ${missing.node} ${missing.since}`;
  const isTold = told.has(key);
  told.add(key);
  return isTold;
}

function brokenOff(error: unknown): OrionError {
  if (isOrionError(error)) return error;
  const message = 'The log stream was interrupted: lost the connection to the peer or the leader. Try again.';
  return new OrionError('UNREACHABLE', message, { cause: error });
}
