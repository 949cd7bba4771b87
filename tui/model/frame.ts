// Paints the frame around every view: the connection, whether the cluster can lose a machine, the banner, the title, and the line of hints or input.

import { toleranceOf } from '../../src/views/explain/quorum.ts';
import type { Canvas } from '../../src/views/model/canvas.ts';
import { type Line, lineWidth, type Span, span, type Tone, wrapWords } from '../../src/views/model/cells.ts';
import { choicesOf } from '../../src/views/model/dialog.ts';
import type { Banner } from '../../src/views/model/freshness.ts';
import type { Glyphs } from '../../src/views/model/glyphs.ts';
import { valueOf } from '../../src/views/model/response.ts';
import type { ViewId } from '../../src/views/model/view-ids.ts';
import { plural } from '../../src/views/model/wording.ts';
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
  canvas.put({ x: 0, y: 1 }, strip(facts, width), width);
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

/** `Can lose a machine; 2 apps cannot`, and the leader if it fits; pale while it is old. */
function strip({ world, glyphs, live }: FrameFacts, width: number): Line {
  const { cluster, nodes, plans } = world;
  if (cluster === undefined) return [span(' no cluster status yet', 'dim')];
  const tolerance = toleranceOf(cluster, [...nodes.values()]);
  const bound = [...(valueOf(plans.apps)?.values() ?? [])].filter(({ status }) => status.survives !== 'yes');
  const exceptions =
    tolerance.tone === 'good' && bound.length > 0 ? `; ${plural(bound.length, 'app')} cannot` : '';
  const { have, voters } = cluster.quorum;
  const leader = `leader ${cluster.leader} ${glyphs.separator} ${have}/${voters} voters `;
  const line = spread(
    [span(' '), tolerance, span(`${exceptions} `, 'warn')],
    cluster.leader === null || have === null ? [] : [span(leader, 'dim')],
    width,
  );
  return live ? line : line.map(({ text }) => span(text, 'dim'));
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
      return put([span(' '), ...choicesOf(mode.question)]);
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
