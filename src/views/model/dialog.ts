// Paints a confirmation dialog, which lists the targets and effects of an action.

import type { Canvas } from './canvas.ts';
import { type Line, span, widthOf, wrapWords } from './cells.ts';
import type { Glyphs } from './glyphs.ts';
import type { Write } from './messages.ts';
import type { Question } from './outcome.ts';
import type { Plans } from './plans.ts';

/** The indent of continuation lines, in cells. */
const indent = 4;

export function paintQuestion(canvas: Canvas, question: Question, plans: Plans, glyphs: Glyphs): void {
  const { title } = question;
  const lines = [...question.lines, ...(question.planned?.(plans).lines ?? [])];
  const inner = Math.max(widthOf(title) + 4, 24, ...lines.map((line) => widthOf(line.text)));
  const width = Math.min(canvas.width, inner + 4);
  const wrapped = lines.flatMap((line) => wrapWords([span(line.text, line.tone)], width - 4, indent));
  const space = Math.max(1, canvas.height - 6);
  const more = wrapped.length - space;
  const shown: readonly Line[] =
    more > 0 ? [...wrapped.slice(0, space - 1), [span(`and ${more + 1} more`, 'dim')]] : wrapped;
  const height = shown.length + 4;
  const x = Math.floor((canvas.width - width) / 2);
  const y = Math.max(0, Math.floor((canvas.height - height) / 2));
  canvas.frame({ x, y, width, height }, title, glyphs, 'warn');
  for (const [index, line] of shown.entries()) {
    canvas.put({ x: x + 2, y: y + 1 + index }, line, width - 4, 'dialog');
  }
  canvas.put({ x: x + 2, y: y + height - 2 }, choicesOf(question, plans), width - 4, 'dialog');
}

/** The writes that `y` sends. Empty while the plan is pending, or if there is nothing to do. */
export const writesOf = ({ writes, planned }: Question, plans: Plans): readonly Write[] => [
  ...writes,
  ...(planned?.(plans).writes ?? []),
];

export const choicesOf = (question: Question, plans: Plans): Line => [
  ...(writesOf(question, plans).length === 0 ? [] : [span('y', 'key'), span(' confirm   ')]),
  span('n', 'key'),
  span(' cancel'),
];
