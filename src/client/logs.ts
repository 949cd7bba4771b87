// Lines of logs, over as many connections as it takes: one that follows goes on with another peer, or leader.
//
// F1. A line is yielded once: after a break the lines that were seen are told by their time, and by how many of that
//     time there were.
// F2. What a replica wrote during the break comes, too, up to the longest tail that a peer gives.

import { isOrionError, OrionError } from '../lib/errors.ts';
import { limits } from '../lib/limits.ts';
import type { LogLevel } from '../protocol/agent/log-level.ts';
import type { LogLine } from '../protocol/agent/logs.ts';
import { SeenLines } from '../protocol/agent/seen-lines.ts';
import { textLines } from './event-stream.ts';
import { passingCodes } from './failures.ts';
import { pause } from './pause.ts';

export interface LogsOptions {
  /** Go on with new lines until `signal` or the end of the iteration, over lost connections, too. Default false. */
  readonly follow?: boolean | undefined;
  /** Lines of each replica to begin with. Default 100, or 10,000 if lines are selected. */
  readonly tail?: number | undefined;
  /** What earlier runs and replaced replicas wrote, as far as nodes keep it. Not with `follow`. Default false. */
  readonly previous?: boolean | undefined;
  /** What proxies answered for the service; `index` then tells the nodes apart. Default false. */
  readonly access?: boolean | undefined;
  /** Only this replica. */
  readonly replica?: number | undefined;
  /** Only lines from then on: how long ago (`10m`, `2h`, `7d`), or a time (RFC 3339). */
  readonly since?: string | undefined;
  /** Only lines up to then. Not with `follow`. */
  readonly until?: string | undefined;
  /** Only lines with this text, or that match an expression between slashes: `/time(d )?out/`. */
  readonly grep?: string | undefined;
  /** `grep` takes upper and lower case for the same. Default false. */
  readonly ignoreCase?: boolean | undefined;
  /** Only JSON lines at least as serious, and lines that name no level. */
  readonly level?: LogLevel | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The stream broke off, and is taken up again; with what happened. */
  readonly onBreak?: ((error: unknown) => void) | undefined;
}

/** Opens the stream, with `tail` lines of each replica before the end; undefined: as many as the peer gives. */
export type OpenLogs = (tail: number | undefined, stop: AbortSignal) => Promise<AsyncIterable<Uint8Array>>;

/** Without success for this long a broken stream is given up, in milliseconds. */
const resumeMs = 30_000;
/** Between two tries to take it up again, in milliseconds. */
const resumePauseMs = 250;

/** Throws UNREACHABLE when the stream breaks off for good, and whatever a peer answers to the request. */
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

/** Each peer that a stream comes from says what is missing. */
function isToldAgain({ index, missing }: LogLine, told: Set<string>): boolean {
  if (missing === undefined) return false;
  const key = `${index} ${missing.node} ${missing.since}`;
  const isTold = told.has(key);
  told.add(key);
  return isTold;
}

function brokenOff(error: unknown): OrionError {
  if (isOrionError(error)) return error;
  const message = 'The stream of logs broke off: its peer or the leader went away. Ask again.';
  return new OrionError('UNREACHABLE', message, { cause: error });
}
