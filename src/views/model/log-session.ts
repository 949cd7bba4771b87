// One log stream and its display state: following or paused, wrapping and search.
//
// L1. At most `linesMax` lines are kept; the oldest are dropped.
// L2. Following always shows the newest line. Scrolling up pauses: the visible lines stay until they leave the ring.

import { withoutEscapes } from '../../lib/escapes.ts';
import { isRestartMark } from '../../model/services/output.ts';
import { type LogLevel, levelOf } from '../../protocol/agent/log-level.ts';
import type { LogLine } from '../../protocol/agent/logs.ts';
import { clockText } from '../time.ts';
import { clean, type Line, type Span, span, type Tone, window, wrap } from './cells.ts';
import type { Filter } from './filter.ts';
import { Ring } from './ring.ts';

export const linesMax = 10_000;

export interface LogSession {
  /** Identifies the stream. Lines of a closed stream are ignored. */
  stream: number;
  readonly service: string;
  readonly replica: number | undefined;
  /** Shows only lines before this time (RFC 3339): the output of the previous process. */
  readonly before: string | undefined;
  lines: Ring<LogLine>;
  /** The stream's end: an error, or nothing more to come. */
  ended: { readonly error: string | undefined } | undefined;
  /** Shows the newest line (L2). */
  following: boolean;
  /** The last visible line while paused. Counted from the first line ever, so it stays valid when lines are dropped. */
  bottom: number;
  wrapped: boolean;
  left: number;
  /** True: all lines are shown and matches are highlighted. False: only matches are shown. */
  searching: boolean;
}

export function newLogSession(
  options: Pick<LogSession, 'stream' | 'service' | 'replica' | 'before' | 'wrapped'>,
): LogSession {
  return {
    ...options,
    lines: new Ring(linesMax),
    ended: undefined,
    following: true,
    bottom: 0,
    left: 0,
    searching: false,
  };
}

export function addLines(session: LogSession, lines: readonly LogLine[]): void {
  for (const one of lines)
    if (session.before === undefined || one.time < session.before) session.lines.push(one);
  if (session.following && lines[0]?.source !== undefined) mergeByTime(session); // L2
}

/** The members of an app send their earlier lines one after the other. */
function mergeByTime(session: LogSession): void {
  const sorted = session.lines
    .toArray()
    .toSorted((a, b) => Number(a.time > b.time) - Number(a.time < b.time));
  session.lines = new Ring(linesMax);
  for (const one of sorted) session.lines.push(one);
}

/** Moves by `lines`, up if negative; at the end it follows again. */
export function scrollLog(session: LogSession, lines: number): void {
  const end = session.lines.dropped + session.lines.length;
  const from = session.following ? end : session.bottom;
  const first = session.lines.dropped + 1;
  session.bottom = Math.max(first, Math.min(end, from + lines));
  session.following = session.bottom >= end;
}

export function pauseLog(session: LogSession): void {
  if (session.following) session.bottom = session.lines.dropped + session.lines.length;
  session.following = !session.following;
}

/** Goes to the next line that matches, up if `direction` is negative. */
export function searchLog(session: LogSession, filter: Filter, direction: 1 | -1): boolean {
  session.searching = true;
  const end = session.lines.dropped + session.lines.length;
  const start = (session.following ? end : session.bottom) + direction;
  for (let at = start; at > session.lines.dropped && at <= end; at += direction) {
    const line = session.lines.at(at - session.lines.dropped - 1);
    if (line === undefined || !filter.matches(searchedText(line), {})) continue;
    session.bottom = at;
    session.following = false;
    return true;
  }
  return false;
}

/** The lines that fill `height` rows, the newest (or the held one) at the bottom. */
export function logLines(
  session: LogSession,
  size: { readonly width: number; readonly height: number },
  filter: Filter | undefined,
): readonly Line[] {
  const { lines, following } = session;
  const end = following ? lines.length : Math.min(lines.length, session.bottom - lines.dropped);
  const showReplica = session.replica === undefined;
  const shown: Line[] = [];
  for (let index = end - 1; index >= 0 && shown.length < size.height; index -= 1) {
    const one = lines.at(index);
    if (one === undefined) break;
    if (filter !== undefined && !session.searching && !filter.matches(searchedText(one), {})) continue;
    const styled = styledLine(one, showReplica, filter);
    const rows = session.wrapped ? wrap(styled, size.width) : [window(styled, session.left, size.width)];
    shown.unshift(...rows);
  }
  return shown.slice(-size.height);
}

/** In the log of an app, a filter also finds the name of a service. */
const searchedText = ({ source, line }: LogLine): string =>
  withoutEscapes(source === undefined ? line : `${source} ${line}`);

const toneOfLevel: Readonly<Record<LogLevel, Tone>> = {
  trace: 'dim',
  debug: 'dim',
  info: 'plain',
  warn: 'warn',
  error: 'bad',
  fatal: 'bad',
};

/** Guesses the level of lines that are not structured. */
const words: readonly { readonly pattern: RegExp; readonly tone: Tone }[] = [
  { pattern: /\b(?:fatal|panic|error|err|exception)\b/i, tone: 'bad' },
  { pattern: /\bwarn(?:ing)?\b/i, tone: 'warn' },
  { pattern: /\b(?:debug|trace)\b/i, tone: 'dim' },
];

function styledLine(
  { index, source, time, line }: LogLine,
  showReplica: boolean,
  filter: Filter | undefined,
): Line {
  const text = clean(withoutEscapes(line));
  const level = levelOf(line);
  const tone =
    level === undefined
      ? (words.find(({ pattern }) => pattern.test(text))?.tone ?? 'plain')
      : toneOfLevel[level];
  const head: Span[] = [span(`${clockText(time)} `, 'dim')];
  if (source !== undefined) head.push(span(`${source}/${index} `, 'accent'));
  else if (showReplica) head.push(span(`${index} `, index % 2 === 0 ? 'accent' : 'title'));
  if (level !== undefined) head.push(span(`${level.toUpperCase().padEnd(5)} `, tone));
  return [...head, ...highlighted(text, isRestartMark(line) ? 'accent' : tone, filter?.highlight)];
}

/** Highlights the matches of `pattern`. */
export function highlighted(text: string, tone: Tone, pattern: RegExp | undefined): readonly Span[] {
  if (pattern === undefined) return [span(text, tone)];
  const spans: Span[] = [];
  let at = 0;
  for (const match of text.matchAll(new RegExp(pattern.source, `${pattern.flags}g`))) {
    if (match[0] === '') continue;
    spans.push(span(text.slice(at, match.index), tone), span(match[0], 'key'));
    at = match.index + match[0].length;
  }
  spans.push(span(text.slice(at), tone));
  return spans.filter((one) => one.text !== '');
}
