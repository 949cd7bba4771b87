// Lines between elements that the browser has laid out. They only repeat what the text says, so screen readers skip them.

import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

export interface Wire {
  readonly kind: 'traffic' | 'uses' | 'copy' | 'raft' | 'broken' | 'after';
  /** The `data-anchor` of its ends. A wire with an absent end is not drawn. */
  readonly from: string;
  readonly to: string;
}

type Shape = (from: DOMRect, to: DOMRect) => string;

const middle = ({ top, height }: DOMRect): number => top + height / 2;
const center = ({ left, width }: DOMRect): number => left + width / 2;

const across: Shape = (a, b) => {
  const x = (a.right + b.left) / 2;
  return `M${a.right} ${middle(a)}C${x} ${middle(a)} ${x} ${middle(b)} ${b.left} ${middle(b)}`;
};

/** To an indented row, with an arrowhead. */
const below: Shape = (a, b) =>
  `M${a.left + 7} ${a.bottom}V${middle(b) - 5}q0 5 5 5H${b.left - 1}m-4 -3l4 3l-4 3`;

const above: Shape = (a, b) => {
  const y = a.top - Math.min(36, 14 + Math.abs(a.left - b.left) / 16);
  return `M${center(a)} ${a.top}C${center(a)} ${y} ${center(b)} ${y} ${center(b)} ${b.top}`;
};

const shapes: Readonly<Record<Wire['kind'], Shape>> = {
  traffic: across,
  copy: across,
  after: (a, b) => `${across(a, b)}m-5 -4l5 4l-5 4`,
  uses: below,
  raft: above,
  broken: above,
};

function draw(wires: readonly Wire[], within: HTMLElement): readonly VNode[] {
  const origin = within.getBoundingClientRect();
  const boxes = new Map(
    Array.from(within.querySelectorAll<HTMLElement>('[data-anchor]'), (element) => {
      const { x, y, width, height } = element.getBoundingClientRect();
      return [element.dataset['anchor'], new DOMRect(x - origin.x, y - origin.y, width, height)];
    }),
  );
  return wires.flatMap(({ kind, from, to }) => {
    const [a, b] = [boxes.get(from), boxes.get(to)];
    return a && b ? [<path class={`wire ${kind}`} d={shapes[kind](a, b)} />] : [];
  });
}

/** Covers its parent, which contains the anchors. */
export function Wires({ wires }: { readonly wires: readonly Wire[] }): VNode {
  const svg = useRef<SVGSVGElement>(null);
  const [paths, setPaths] = useState<readonly VNode[]>([]);
  useLayoutEffect(() => {
    const parent = svg.current?.parentElement;
    if (!parent) return undefined;
    const observer = new ResizeObserver(() => setPaths(draw(wires, parent))); // also fires before the next paint
    observer.observe(parent);
    return () => observer.disconnect();
  }, [wires]);
  return (
    <svg ref={svg} class="wires" aria-hidden="true">
      {paths}
    </svg>
  );
}
