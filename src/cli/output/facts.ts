// Renders the facts of one object or peer for `orion describe`.

import { metadataFacts } from '../../views/kinds/facts.ts';
import type { Fact, KindContext } from '../../views/kinds/kind-view.ts';
import { kindView, nameOf } from '../../views/kinds/list.ts';
import type { KindName, Listed } from '../../views/model/refs.ts';
import { printable } from '../../views/text.ts';
import { terminalTone } from './columns.ts';
import type { TableStyle } from './table.ts';

export const factsOf = (kind: KindName, item: Listed, context: KindContext): readonly Fact[] => [
  { title: 'Name', value: nameText(kind, nameOf(item), context) },
  { title: 'Kind', value: kind },
  ...('metadata' in item ? metadataFacts(item, context.nowMs) : []),
  ...kindView(kind).facts(item, context),
];

function nameText(kind: KindName, name: string, { volumeNames }: KindContext): string {
  const given = (kind === 'Volume' ? volumeNames?.of(name) : undefined) ?? name;
  return given === name ? name : `${given} (stored name: ${name})`;
}

/** `Title:  value`, the values below each other. */
export function renderFacts(facts: readonly Fact[], { paint }: TableStyle): string {
  const shown = facts.filter(({ value }) => value !== '');
  const width = Math.max(...shown.map(({ title }) => title.length)) + 3;
  return shown
    .flatMap(({ title, value, tone }) =>
      value
        .trimEnd()
        .split('\n')
        .map((line, i) => {
          const label = i === 0 ? `${title}:` : '';
          return `${paint(label, 'faint')}${' '.repeat(width - label.length)}${paint(printable(line), terminalTone(tone))}\n`;
        }),
    )
    .join('');
}
