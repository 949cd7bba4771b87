// Paints a table: column widths, heading and visible rows. Returns the layout, so that a click can find its row or column.

import { arrange, selectedIndex, type Shown } from '../../src/views/model/arrange.ts';
import { type Canvas, type Area } from '../../src/views/model/canvas.ts';
import {
  cut,
  type Ground,
  type Line,
  lineWidth,
  pad,
  type Span,
  widthOf,
  span,
  wrapWords,
} from '../../src/views/model/cells.ts';
import type { Glyphs } from '../../src/views/model/glyphs.ts';
import { type ListState, scrolled } from '../../src/views/model/list-state.ts';
import type { Row, TableBody } from '../../src/views/model/table.ts';

/** Cells between two columns. */
const gap = 2;
/** A column is not squeezed below this many cells. */
const squeezedMin = 6;
/** A table with fewer lines uses them all for rows. */
const footerRoomMin = 6;

interface Placed {
  readonly index: number;
  readonly title: string;
  readonly x: number;
  readonly width: number;
  readonly align: 'left' | 'right';
}

export interface TableLayout {
  readonly shown: readonly Shown[];
  /** The numbers of top-level rows and of marked rows. */
  readonly count: number;
  readonly marked: number;
  readonly selected: Row | undefined;
  readonly heading: number;
  readonly columns: readonly { readonly title: string; readonly x: number; readonly width: number }[];
  readonly firstRow: number;
  readonly height: number;
}

export function paintTable(
  canvas: Canvas,
  area: Area,
  body: TableBody,
  state: ListState,
  glyphs: Glyphs,
): TableLayout {
  const shown = arrange(body, state);
  const selected = selectedIndex(shown, state);
  const scrollTo = (rows: number): readonly Shown[] => {
    state.top = scrolled(state.top, Math.max(0, selected), rows, shown.length);
    return shown.slice(state.top, state.top + rows);
  };
  const room = Math.max(0, area.height - 1);
  const isTree = body.rows.some((row) => row.hasChildren);
  const style = { marks: state.marks, isTree, glyphs };
  const columns = placeColumns(body, scrollTo(room), state, { width: area.width, isTree });
  const footerMax = room < footerRoomMin ? 0 : Math.floor(room / 2);
  const footer = footerOf(shown[selected], { body, columns }, area.width, style).slice(0, footerMax);
  const height = room - footer.length;
  canvas.put({ x: area.x, y: area.y }, headingOf(columns, state, glyphs), area.width);
  for (const [offset, one] of scrollTo(height).entries()) {
    const ground = groundOf(one, state, state.top + offset === selected);
    const line = rowLine(one, columns, area.width, style);
    canvas.put({ x: area.x, y: area.y + 1 + offset }, line, area.width, ground);
  }
  if (shown.length === 0) {
    const text = state.filter === undefined ? body.empty : `nothing matches ${state.filter.source}`;
    canvas.put({ x: area.x, y: area.y + 1 }, [{ text: ` ${text}`, tone: 'dim' }], area.width);
  }
  for (const [at, line] of footer.entries())
    canvas.put({ x: area.x, y: area.y + 1 + height + at }, line, area.width);
  const heads = columns.map(({ title, x, width }) => ({ title, x: area.x + x, width }));
  const count = shown.reduce((sum, { depth }) => sum + (depth === 0 ? 1 : 0), 0);
  const { marks } = state;
  const marked = marks.size === 0 ? 0 : shown.filter(({ row }) => marks.has(row.key)).length;
  const facts = { shown, count, marked, selected: shown[selected]?.row };
  return { ...facts, heading: area.y, columns: heads, firstRow: area.y + 1, height };
}

/** The whole reason or message of the selected row, if the table cuts or omits it. */
function footerOf(
  one: Shown | undefined,
  { body, columns }: { readonly body: TableBody; readonly columns: readonly Placed[] },
  width: number,
  style: RowStyle,
): readonly Line[] {
  const ifCut = (text: Line, room: number): readonly Line[] =>
    lineWidth(text) > room ? [[], ...wrapWords([span(' '), ...text], width, 1)] : [];
  if (one?.row.line !== undefined) return ifCut(one.row.line(), width - lineWidth(marginOf(one, style)));
  const index = body.columns.findLastIndex(({ title }) => title === 'REASON' || title === 'MESSAGE');
  if (one === undefined || index < 0) return [];
  return ifCut(one.row.cell(index), columns.find((column) => column.index === index)?.width ?? 0);
}

function groundOf({ row }: Shown, state: ListState, isSelected: boolean): Ground {
  if (isSelected) return 'selected';
  return state.marks.has(row.key) ? 'marked' : 'none';
}

function placeColumns(
  body: TableBody,
  visible: readonly Shown[],
  state: ListState,
  room: { readonly width: number; readonly isTree: boolean },
): readonly Placed[] {
  const wanted = body.columns.flatMap(({ title, align, rigid = false, from = 0, max }, index) => {
    if (from > room.width) return [];
    const sign = index === 0 && room.isTree ? 2 : 0;
    const cells = visible.map(({ row }) => (row.line === undefined ? lineWidth(row.cell(index)) + sign : 0));
    const natural = Math.max(widthOf(title) + 1, state.widths.get(title) ?? 0, ...cells);
    state.widths.set(title, Math.min(natural, 200));
    return [{ index, title, align, rigid, width: Math.min(max ?? natural, natural) }];
  });
  const widths = squeezed(wanted, room.width - 1 - gap * Math.max(0, wanted.length - 1));
  let x = 1;
  return wanted.map(({ index, title, align }, at) => {
    const placed: Placed = { index, title, align: align ?? 'left', x, width: widths[at] ?? 0 };
    x += placed.width + gap;
    return placed;
  });
}

/** Shrinks the widths to fit `room`: the widest columns first, rigid ones last. */
function squeezed(
  asked: readonly { readonly width: number; readonly rigid: boolean }[],
  room: number,
): readonly number[] {
  const widths = asked.map((one) => one.width);
  let excess = widths.reduce((sum, one) => sum + one, 0) - room;
  for (const mayGive of [(at: number) => asked[at]?.rigid === false, () => true]) {
    while (excess > 0) {
      const giving = widths.map((width, at) => (mayGive(at) ? width : 0));
      const widest = giving.indexOf(Math.max(...giving));
      const now = giving[widest] ?? 0;
      if (now <= squeezedMin) break;
      const second = Math.max(squeezedMin, ...giving.filter((_, at) => at !== widest));
      const next = Math.max(squeezedMin, now - excess, Math.min(second, now - 1));
      widths[widest] = next;
      excess -= now - next;
    }
  }
  return widths;
}

function headingOf(columns: readonly Placed[], { sort }: ListState, glyphs: Glyphs): Line {
  let at = 0;
  return columns.flatMap(({ title, x, width, align }) => {
    const arrow = sort?.descending === true ? glyphs.descending : glyphs.ascending;
    const text = sort?.column === title ? title + arrow : title;
    const lead = ' '.repeat(Math.max(0, x - at));
    at = x + width;
    return [
      { text: lead, tone: 'plain' as const },
      {
        text: pad(text, width, glyphs.ellipsis, align),
        tone: sort?.column === title ? ('accent' as const) : ('title' as const),
      },
    ];
  });
}

interface RowStyle {
  readonly marks: ReadonlySet<string>;
  /** Some rows can be expanded; the others are indented to match. */
  readonly isTree: boolean;
  readonly glyphs: Glyphs;
}

function rowLine(one: Shown, columns: readonly Placed[], width: number, style: RowStyle): Line {
  const { glyphs } = style;
  const [mark, tree] = marginOf(one, style);
  if (one.row.line !== undefined)
    return fitted([mark, tree, ...one.row.line()], { width, align: 'left' }, glyphs);
  const line: Span[] = [mark];
  let at = 1;
  for (const column of columns) {
    line.push({ text: ' '.repeat(Math.max(0, column.x - at)), tone: 'plain' });
    const cell = one.row.cell(column.index);
    const content = column === columns[0] && tree.text !== '' ? [tree, ...cell] : cell;
    line.push(...fitted(content, column, glyphs));
    at = column.x + column.width;
  }
  return line;
}

const marginOf = (one: Shown, { marks, isTree, glyphs }: RowStyle): readonly [mark: Span, tree: Span] => [
  span(marks.has(one.row.key) ? glyphs.mark : ' ', 'accent'),
  span(isTree ? treeText(one, glyphs) : '', 'dim'),
];

function treeText({ row, depth, isLast, isOpen, trunks }: Shown, glyphs: Glyphs): string {
  const sign = !row.hasChildren ? '  ' : `${isOpen ? glyphs.open : glyphs.closed} `;
  if (depth === 0) return sign;
  const above = trunks.map((continues) => (continues ? glyphs.trunk : '  ')).join(' ');
  const leaf = sign.trim() === '' ? '' : sign;
  const branch = `${isLast ? glyphs.lastBranch : glyphs.branch} `;
  return `  ${above}${above === '' ? '' : ' '}${branch}${leaf}`;
}

function fitted(line: Line, { width, align }: Pick<Placed, 'width' | 'align'>, glyphs: Glyphs): Line {
  const taken = lineWidth(line);
  if (taken <= width) {
    const space: Span = { text: ' '.repeat(width - taken), tone: 'plain' };
    return align === 'left' ? [...line, space] : [space, ...line];
  }
  const short: Span[] = [];
  let left = width;
  for (const { text, tone } of line) {
    const part = cut(text, left, glyphs.ellipsis);
    short.push({ text: part, tone });
    left -= widthOf(part);
    if (part !== text || left <= 0) break;
  }
  return [...short, { text: ' '.repeat(Math.max(0, left)), tone: 'plain' }];
}
