// The list of shortcuts, and the switch that turns them off (WCAG 2.1.4).

import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { kindActions } from '../../src/views/kinds/action-list.ts';
import { kindNames } from '../../src/views/kinds/list.ts';
import { commonActions, keyText } from '../../src/views/model/actions.ts';
import { useSignal } from '../signal.ts';
import { closeDialog } from '../ui/modal.tsx';
import { capitalized } from '../ui/text.tsx';
import { singleKeys, terminalOnlyKeys } from './keys.ts';
import { sections } from './sections.ts';

/** Kinds share keys, so each pair of key and hint is listed once. */
const actionKeys = new Map(
  [...commonActions, ...kindNames.flatMap(kindActions)]
    .filter(({ key }) => !terminalOnlyKeys.has(key))
    .map(({ key, hint }) => [`${key} ${hint}`, [keyText(key), capitalized(hint)] as const]),
);

const groups: Readonly<Record<string, readonly (readonly [string, string])[]>> = {
  'Go to': sections.flatMap(({ keys, title }) =>
    keys === undefined ? [] : [[keys.join(' '), title] as const],
  ),
  Move: [
    [':', 'Commands'],
    ['/', 'Filter'],
    ['j k', 'Next, previous'],
    ['g G', 'First, last'],
    ['Enter', 'Open'],
    ['Esc q', 'Up'],
    ['?', 'Shortcuts'],
  ],
  'On the focused row, or the object of the page': [...actionKeys.values()],
};

export function Help(): VNode {
  useLayoutEffect(() => document.querySelector<HTMLElement>('dialog input')?.focus(), []);
  const isOn = useSignal(singleKeys) === 'on';
  return (
    <>
      <label class="row">
        <input type="checkbox" checked={isOn} onChange={() => singleKeys.set(isOn ? 'off' : 'on')} />
        Use single-key shortcuts
      </label>
      {Object.entries(groups).map(([title, keys]) => (
        <section>
          <h3 class="small dim">{title}</h3>
          <ul class="keys">
            {keys.map(([key, text]) => (
              <li>
                <kbd>{key}</kbd> {text}
              </li>
            ))}
          </ul>
        </section>
      ))}
      <footer class="row">
        <button onClick={closeDialog}>Close</button>
      </footer>
    </>
  );
}
