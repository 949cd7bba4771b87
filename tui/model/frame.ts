// Paints the frame around every view: the connection, the Raft status, the banner, the title, and the line of hints or input.

import type { Canvas } from '../../src/views/model/canvas.ts';
import { type Line, lineWidth, type Span, span, type Tone, wrapWords } from '../../src/views/model/cells.ts';
import { choicesOf } from '../../src/views/model/dialog.ts';
import type { Banner } from '../../src/views/model/freshness.ts';
import type { Glyphs } from '../../src/views/model/glyphs.ts';
import type { ViewId } from '../../src/views/model/view-ids.ts';
import { duration, grouped } from '../../src/views/model/wording.ts';
import type { World } from '../../src/views/model/world.ts';
import { cursorColumn } from './line-editor.ts';
import type { Mode } from './mode.ts';
import { views } from './views.ts';

/** Rows above the body, without a banner, and below it. */
export const rowsAbove = 3;
export const rowsBelow = 1;

const flashRowsMax = 4;

export interface FrameFacts {
  readonly world: World;
  readonly glyphs: Glyphs;
  /** Name of the context; undefined when peers were named by hand. */
  readonly context: string | undefined;
  readonly member: string | undefined;
  readonly readOnly: boolean;
  /** The id or URL of the connected peer. */
  readonly peer: string | undefined;
  readonly live: boolean;
  readonly banner: Banner | undefined;
  readonly view: ViewId;
  readonly path: readonly string[];
  /** Rows of the table; undefined in a text. */
  readonly count: { readonly shown: number; readonly all: number; readonly marked: number } | undefined;
  readonly filter: string | undefined;
  /** A status note after the title. */
  readonly note: string | undefined;
  readonly hints: readonly (readonly [string, string])[];
  readonly flash: { readonly text: string; readonly tone: Tone } | undefined;
  readonly mode: Mode;
  /** The text that Tab would append. */
  readonly suggestion: string;
}

export function paintFrame(canvas: Canvas, facts: FrameFacts): void {
  const { width, height } = canvas;
  canvas.put({ x: 0, y: 0 }, spread(identity(facts), freshness(facts), width), width, 'bar');
  canvas.put({ x: 0, y: 1 }, strip(facts), width);
  const top = facts.banner === undefined ? 2 : 3;
  if (facts.banner !== undefined) {
    canvas.put({ x: 0, y: 2 }, [span(` ${facts.banner.text}`, facts.banner.tone)], width, 'alarm');
  }
  canvas.put({ x: 0, y: top }, titleLine(facts, width), width);
  paintFoot(canvas, facts, { y: height - 1, width });
}

function identity({ world, context, member, readOnly, glyphs }: FrameFacts): Line {
  const name = world.cluster?.name;
  const parts = [
    ...(context === undefined ? [] : [`context ${context}`]),
    ...(readOnly ? ['read-only'] : []),
  ];
  const own = name === undefined ? ' cluster not known yet' : ` cluster ${name}`;
  return [
    span(' orion ', 'title'),
    member === undefined ? span(own) : span(` member ${member}`, 'key'),
    ...parts.map((part) => span(` ${glyphs.separator} ${part}`)),
  ];
}

function freshness({ peer, live, glyphs }: FrameFacts): Line {
  const via = peer === undefined ? 'no peer ' : `via ${peer} `;
  return [span(via, 'dim'), span(`${glyphs.dot} ${live ? 'live' : 'not live'} `, live ? 'good' : 'bad')];
}

/** `term 7 · idx 18,233 · leader pi-2 · 3/3 voters, can lose 1 · fsync p99 4 ms`; pale while it is old. */
function strip({ world: { stats, cluster }, glyphs, live }: FrameFacts): Line {
  if (cluster === undefined) return [span(' no cluster status yet', 'dim')];
  const { term, commitIndex, leader, quorum } = cluster;
  const parts: readonly Span[] = [
    span(`term ${grouped(term)}`),
    span(`idx ${grouped(commitIndex)}`),
    leader === null ? span('no leader', 'bad') : span(`leader ${leader}`),
    voters(quorum),
    span(`fsync p99 ${duration(stats?.disk.fsyncP99Ms)}`),
  ];
  const between = span(` ${glyphs.separator} `, 'dim');
  const line = parts.flatMap((part, index) => (index === 0 ? [span(' '), part] : [between, part]));
  return live ? line : line.map(({ text }) => span(text, 'dim'));
}

function voters({
  have,
  need,
  voters,
}: {
  readonly have: number | null;
  readonly need: number;
  readonly voters: number;
}): Span {
  if (have === null) return span(`${voters} voters, ${need} needed`, 'warn');
  const spare = have - need;
  if (spare < 0) return span(`${have}/${voters} voters, ${-spare} missing`, 'bad');
  return span(
    `${have}/${voters} voters, can lose ${spare}`,
    spare > 0 ? 'good' : voters === 1 ? 'plain' : 'warn',
  );
}

function titleLine({ view, path, count, filter, note, glyphs }: FrameFacts, width: number): Line {
  const title = path.slice(-3).join(` ${glyphs.closed} `);
  const rows =
    count === undefined
      ? ''
      : ` [${count.shown === count.all ? count.all : `${count.shown} of ${count.all}`}]`;
  const left: Line = [
    span(`${glyphs.horizontal} `, 'dim'),
    span(title, 'accent'),
    span(`${rows} `, 'title'),
    ...(filter === undefined ? [] : [span(`/${filter} `, 'key')]),
    ...(count === undefined || count.marked === 0 ? [] : [span(`${count.marked} marked `, 'key')]),
    ...(note === undefined ? [] : [span(`${note} `, 'dim')]),
  ];
  const tabs = viewTabs(view, width - lineWidth(left) - 4);
  const rule = Math.max(0, width - lineWidth(left) - lineWidth(tabs));
  return [...left, span(glyphs.horizontal.repeat(rule), 'dim'), ...tabs];
}

/** The views with their digits, if all of them fit. */
function viewTabs(current: ViewId, space: number): Line {
  const tabs = views
    .filter((view) => view.digit !== undefined)
    .flatMap((view): Line => [
      span(` ${view.digit}`, 'key'),
      span(` ${view.title} `, view.id === current ? 'accent' : 'dim'),
    ]);
  return lineWidth(tabs) <= space ? tabs : [];
}

function paintFoot(
  canvas: Canvas,
  facts: FrameFacts,
  at: { readonly y: number; readonly width: number },
): void {
  const { mode, flash } = facts;
  const put = (line: Line): void => canvas.put({ x: 0, y: at.y }, line, at.width, 'bar');
  switch (mode.kind) {
    case 'command':
    case 'filter':
    case 'prompt': {
      const lead = mode.kind === 'command' ? ':' : mode.kind === 'filter' ? '/' : ` ${mode.title}: `;
      put([span(lead, 'key'), span(mode.editor.text), span(facts.suggestion, 'dim')]);
      canvas.cursor = { x: Math.min(at.width - 1, lead.length + cursorColumn(mode.editor)), y: at.y };
      return;
    }
    case 'ask':
      return put([span(' '), ...choicesOf(mode.question, facts.world.plans)]);
    default:
      if (flash === undefined) return put(hintLine(facts.hints, at.width));
      return paintFlash(canvas, flash, at);
  }
}

/** A long message takes the rows above, too. */
function paintFlash(
  canvas: Canvas,
  { text, tone }: NonNullable<FrameFacts['flash']>,
  { y, width }: { readonly y: number; readonly width: number },
): void {
  const lines = wrapWords([span(` ${text}`, tone)], width, 1).slice(0, flashRowsMax);
  for (const [index, line] of lines.entries()) {
    canvas.put({ x: 0, y: y - lines.length + 1 + index }, line, width, 'bar');
  }
}

function hintLine(hints: readonly (readonly [string, string])[], width: number): Line {
  const spans: Span[] = [];
  let used = 1;
  for (const [key, text] of hints) {
    const taken = key.length + text.length + 3;
    if (used + taken > width) break;
    spans.push(span(` ${key}`, 'key'), span(` ${text} `));
    used += taken;
  }
  return spans;
}

/** Aligns `left` and `right` to the edges; drops `right` if both do not fit. */
function spread(left: Line, right: Line, width: number): Line {
  const space = width - lineWidth(left) - lineWidth(right);
  return space >= 0 ? [...left, span(' '.repeat(space)), ...right] : left;
}
