// Paints a confirmation dialog, which lists the targets and effects of an action.

import type { Canvas } from './canvas.ts';
import { type Line, lineWidth, span, widthOf, wrapWords } from './cells.ts';
import type { Glyphs } from './glyphs.ts';
import type { Option, Question } from './outcome.ts';

/** The indent of continuation lines, in cells. */
const indent = 4;

/** The keys of options without their own. They leave out those that scroll, confirm and cancel. */
const optionKeys = '123456789acefhiprz';

export function keyedOptions({ options = [] }: Question): readonly (Option & { readonly key: string })[] {
  const keys = Array.from(optionKeys);
  return options.flatMap((option) => {
    const key = option.key ?? keys.shift();
    return key === undefined ? [] : { ...option, key };
  });
}

/** Paints it from the line `scroll.top`, which it keeps within its lines. */
export function paintQuestion(
  canvas: Canvas,
  question: Question,
  { glyphs, scroll }: { readonly glyphs: Glyphs; readonly scroll: { top: number } },
): void {
  const { title } = question;
  const texts = question.lines.map((line): Line => [line]);
  const options = keyedOptions(question).map(({ key, label }) => [
    span(key.replace('ctrl-', 'Ctrl-'), 'key'),
    span(` ${label}`),
  ]);
  const lines = [...texts, ...(texts.length > 0 && options.length > 0 ? [[]] : []), ...options];
  const inner = Math.max(widthOf(title) + 4, 24, ...lines.map(lineWidth));
  const width = Math.min(canvas.width, inner + 4);
  const wrapped = lines.flatMap((line) => wrapWords(line, width - 4, indent));
  const space = Math.max(2, canvas.height - 5);
  scroll.top = Math.max(0, Math.min(scroll.top, wrapped.length - space));
  const rest = wrapped.slice(scroll.top);
  const more = rest.length - space;
  const shown: readonly Line[] =
    more > 0 ? [...rest.slice(0, space - 1), [span(`and ${more + 1} more: down scrolls`, 'warn')]] : rest;
  const height = shown.length + 4;
  const x = Math.floor((canvas.width - width) / 2);
  const y = Math.max(0, Math.floor((canvas.height - height) / 2));
  canvas.frame({ x, y, width, height }, title, glyphs, 'warn');
  for (const [index, line] of shown.entries()) {
    canvas.put({ x: x + 2, y: y + 1 + index }, line, width - 4, 'dialog');
  }
  canvas.put({ x: x + 2, y: y + height - 2 }, choicesOf(question), width - 4, 'dialog');
}

export const choicesOf = ({ writes }: Question): Line => [
  ...(writes.length === 0 ? [] : [span('y', 'key'), span(' confirm   ')]),
  span('n', 'key'),
  span(' cancel'),
];
