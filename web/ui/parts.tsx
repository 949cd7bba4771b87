// The small building blocks of views.

import type { ComponentChildren, VNode } from 'preact';
import type { Tone } from '../../src/views/model/cells.ts';
import { loadTone } from '../../src/views/model/glyphs.ts';
import { capitalized, withCode } from './text.tsx';

export function Panel(props: {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <section class="card stack panel" aria-label={props.title}>
      <header class="row spread">
        <h2>{props.title}</h2>
        {props.aside}
      </header>
      {props.children}
    </section>
  );
}

export function Tile(props: {
  readonly title: string;
  readonly value: string | number;
  readonly unit?: string;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <section class="card tile" aria-label={props.title}>
      <h2>{props.title}</h2>
      <p>
        <strong>{props.value}</strong> <span class="dim">{props.unit}</span>
      </p>
      <div class="small dim">{props.children}</div>
    </section>
  );
}

/** Decorative: the numbers are always shown next to it as text. */
export function Bar({
  parts,
  whole,
}: {
  readonly parts: readonly (readonly [number, Tone])[];
  readonly whole: number;
}): VNode {
  return (
    <span class="bar">
      {parts.map(([part, tone]) => (
        <span class={tone} style={{ width: `${whole > 0 ? Math.round((100 * part) / whole) : 0}%` }} />
      ))}
    </span>
  );
}

/** The share of a resource that can run out. */
export function Meter(props: {
  readonly title?: string;
  readonly part: number | undefined;
  readonly whole: number;
  readonly format: (value: number) => string;
}): VNode {
  const { title, part, whole, format } = props;
  const tone = loadTone((part ?? 0) / whole);
  return (
    <span class="meter small">
      {title !== undefined && <span class="dim">{title}</span>}
      <span>
        {part === undefined ? '–' : format(part)} <span class="dim">/ {format(whole)}</span>
      </span>
      <Bar parts={[[part ?? 0, tone === 'good' ? 'accent' : tone]]} whole={whole} />
    </span>
  );
}

export const Empty = ({ text }: { readonly text: string }): VNode => (
  <p class="empty dim">{withCode(capitalized(text))}</p>
);
