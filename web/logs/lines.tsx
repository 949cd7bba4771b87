// The scrolling list of a log. Unwrapped rows have one height, and only those near the viewport are in the document. Wrapped
// rows differ in height, so the document has the last page of them, and earlier pages on request.

import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { withoutEscapes } from '../../src/lib/escapes.ts';
import { fnv1a } from '../../src/lib/fnv.ts';
import { isRestartMark, isErrorLine } from '../../src/model/services/output.ts';
import { levelOf, type LogLevel } from '../../src/protocol/agent/log-level.ts';
import type { LogLine } from '../../src/protocol/agent/logs.ts';
import { printable } from '../../src/views/text.ts';
import { clockText, timeText } from '../../src/views/time.ts';
import type { LogBuffer } from './buffer.ts';
import type { Part } from './colours.ts';

const rowPx = 20;
const spareRows = 15;
const pageRows = 300;
const replicaTones = ['accent', 'good', 'warn', 'dim'];
const levelTones: Partial<Record<LogLevel, string>> = { warn: 'warn', error: 'bad', fatal: 'bad' };

/** An escape sequence that is left stays readable, and has no effect. */
export const asText = (line: string): string =>
  printable(line.replaceAll('\x1b', '\\e').replaceAll('\t', '    '));

/** `0`, or in the log of an app `web/0`. */
export const writerOf = ({ source, index }: LogLine): string =>
  source === undefined ? String(index) : `${source}/${index}`;

interface LinesProps {
  readonly buffer: LogBuffer;
  readonly isFollowing: boolean;
  readonly isWrapped: boolean;
  /** The user scrolled away from the end, or back to it. */
  readonly onFollow: (isFollowing: boolean) => void;
  readonly emptyText: string;
}

export function Lines({ buffer, isFollowing, isWrapped, onFollow, emptyText }: LinesProps): VNode {
  const { shown, dropped } = buffer;
  const box = useRef<HTMLDivElement>(null);
  /** As of the last render or scroll event. */
  const last = useRef({ top: 0, dropped }).current;
  const [top, setTop] = useState(0);

  const onScroll = ({ scrollTop, scrollHeight, clientHeight }: HTMLElement): boolean => {
    const isAtEnd = scrollHeight - clientHeight - scrollTop < 2;
    const hasLeft = scrollTop < last.top && !isAtEnd;
    if (hasLeft || (scrollTop > last.top && isAtEnd)) onFollow(isAtEnd);
    last.top = scrollTop;
    setTop(scrollTop);
    return hasLeft;
  };

  /** The browser would animate these jumps. On a busy machine Chromium drops the animation, and a growing log outruns it. */
  const onKeyDown = (event: KeyboardEvent, element: HTMLElement): void => {
    if (event.altKey || event.shiftKey || (event.key !== 'Home' && event.key !== 'End')) return;
    event.preventDefault();
    element.scrollTop = event.key === 'Home' ? 0 : element.scrollHeight;
    onScroll(element);
  };

  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return;
    if (!isFollowing && !isWrapped && dropped > last.dropped)
      element.scrollTop = last.top - (dropped - last.dropped) * rowPx;
    // New lines may be drawn between the user's scrolling and its event.
    else if (isFollowing && !onScroll(element)) element.scrollTop = element.scrollHeight;
    Object.assign(last, { top: element.scrollTop, dropped });
    setTop(element.scrollTop);
  }, [shown, shown.length, dropped, isFollowing, isWrapped]);

  return (
    <div
      ref={box}
      class="log mono"
      role="log"
      aria-live="off"
      aria-label="Log lines"
      tabIndex={0}
      onScroll={(event) => onScroll(event.currentTarget)}
      onKeyDown={(event) => onKeyDown(event, event.currentTarget)}
    >
      {shown.length === 0 && <p class="dim">{emptyText}</p>}
      {isWrapped ? (
        <WrappedRows buffer={buffer} isFollowing={isFollowing} />
      ) : (
        <FixedRows buffer={buffer} top={top} />
      )}
    </div>
  );
}

function FixedRows({ buffer, top }: { readonly buffer: LogBuffer; readonly top: number }): VNode {
  const { shown, dropped } = buffer;
  const rows = Math.ceil(innerHeight / rowPx) + 2 * spareRows;
  const first = Math.max(0, Math.min(Math.floor(top / rowPx) - spareRows, shown.length - rows));
  return (
    <div
      style={{
        height: `${shown.length * rowPx}px`,
        paddingTop: `${first * rowPx}px`,
        '--row': `${rowPx}px`,
      }}
    >
      {shown.slice(first, first + rows).map((line, at) => (
        <Line key={dropped + first + at} line={line} buffer={buffer} />
      ))}
    </div>
  );
}

function WrappedRows({ buffer, isFollowing }: Pick<LinesProps, 'buffer' | 'isFollowing'>): VNode {
  const { shown, dropped } = buffer;
  const [pages, setPages] = useState(1);
  const list = useRef<HTMLDivElement>(null);
  const heightBefore = useRef(0);
  // While paused, the rows stay as they are.
  const paused = useMemo(
    () => (isFollowing ? undefined : { shown: [...shown], dropped }),
    [shown, isFollowing],
  );
  const lines = paused ?? buffer;
  const first = Math.max(0, lines.shown.length - (isFollowing ? 1 : pages) * pageRows);
  useLayoutEffect(() => setPages(1), [paused]);
  useLayoutEffect(() => {
    if (pages > 1) list.current?.parentElement?.scrollBy(0, list.current.offsetHeight - heightBefore.current);
  }, [pages]);
  const showEarlier = (): void => {
    heightBefore.current = list.current?.offsetHeight ?? 0;
    setPages(pages + 1);
  };
  return (
    <div ref={list} class="log-wrapped">
      {first > 0 && (
        <button type="button" onClick={showEarlier}>
          Earlier lines
        </button>
      )}
      {lines.shown.slice(first).map((line, at) => (
        <Line key={lines.dropped + first + at} line={line} buffer={buffer} />
      ))}
    </div>
  );
}

function Line({ line, buffer }: { readonly line: LogLine; readonly buffer: LogBuffer }): VNode {
  return useMemo(() => rowOf(line, buffer), [line, buffer.shown]); // A new search replaces `shown`.
}

function partOf({ text, style, isMatch }: Part): VNode | string {
  if (isMatch) return <mark>{asText(text)}</mark>;
  return style === '' ? asText(text) : <span class={style}>{asText(text)}</span>;
}

function rowOf(line: LogLine, buffer: LogBuffer): VNode {
  const { source, index, time, skipped, missing } = line;
  const plain = withoutEscapes(line.line);
  const level = levelOf(plain) ?? (isErrorLine(plain) ? 'error' : 'info');
  const tone = (skipped ?? missing) === undefined ? levelTones[level] : 'warn';
  return (
    <div class={isRestartMark(line.line) ? 'log-line log-restart' : 'log-line'}>
      <time class="dim" dateTime={time} title={timeText(time)}>
        {clockText(time)}
      </time>{' '}
      <span
        class={`log-replica ${replicaTones[(source === undefined ? index : fnv1a(source)) % replicaTones.length]}`}
      >
        {writerOf(line)}
      </span>{' '}
      <span class={tone}>{buffer.split(line.line).map(partOf)}</span>
    </div>
  );
}
