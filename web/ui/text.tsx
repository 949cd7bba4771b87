// Text from the cluster. It only ever becomes text nodes, without control characters or changes of the writing direction.

import type { ComponentChildren, VNode } from 'preact';
import type { Line, Span } from '../../src/views/model/cells.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { plural } from '../../src/views/model/wording.ts';
import { capitalized, messageParts, withNouns } from '../../src/views/page-text.ts';
import { printable } from '../../src/views/text.ts';
import { timeText } from '../../src/views/time.ts';
import { volumeNamesIn } from '../../src/views/volumes/volume-names.ts';
import { store } from '../live/store.ts';
import { Url } from '../overview/links.tsx';
import { pathOf } from '../paths.ts';

export { capitalized };

/** A line of a view model; its tones are CSS classes. */
export const spans = (line: Line): ComponentChildren =>
  line.map(({ text, tone, isUrl }) =>
    isUrl ? (
      <Url url={text} />
    ) : tone === 'plain' || text === '' ? (
      printable(text)
    ) : (
      <span class={tone}>{printable(text)}</span>
    ),
  );

/** A message of the cluster, as a page shows it. */
export const withCode = (text: string): ComponentChildren =>
  messageParts(text, volumeNamesIn(store.world)).map((part, at) =>
    at % 2 === 0 ? part : <code>{part}</code>,
  );

/** As `withCode`, for an attribute. */
export const plainText = (text: string): string => messageParts(text, volumeNamesIn(store.world)).join('');

/** As `spans`, for a line that is a message, and not a text of the user. */
export const prose = (line: Line): ComponentChildren =>
  line.map((one) => (one.isUrl ? spans([one]) : <span class={one.tone}>{withCode(one.text)}</span>));

export const Badge = ({ text, tone }: Span): VNode => <span class={`badge ${tone}`}>{printable(text)}</span>;

/** The name that the user gave the volume that is stored as `name`. */
export const volumeText = (name: string): string => volumeNamesIn(store.world).of(name);

export const Link = ({ to, text = to.name }: { readonly to: Ref; readonly text?: string }): VNode => (
  <a class="name" href={pathOf(to)}>
    {printable(to.kind === 'Volume' ? volumeText(to.name) : withNouns(text))}
  </a>
);

export const Code = ({ lines }: { readonly lines: readonly Line[] }): VNode => (
  <pre class="listing">{lines.map((line) => [spans(line), '\n'])}</pre>
);

export const Time = ({ at }: { readonly at: string }): VNode => (
  <time class="dim" dateTime={at} title={at}>
    {timeText(at)}
  </time>
);

const units = [
  ['day', 86_400],
  ['hour', 3_600],
  ['minute', 60],
] as const;

export function Ago({ at }: { readonly at: string }): VNode {
  const seconds = (store.wallMs - Date.parse(at)) / 1_000;
  const unit = units.find(([, size]) => seconds >= size);
  return (
    <time dateTime={at} title={timeText(at)}>
      {unit === undefined ? 'just now' : `${plural(Math.floor(seconds / unit[1]), unit[0])} ago`}
    </time>
  );
}
