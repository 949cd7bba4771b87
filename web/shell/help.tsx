// The list of shortcuts, and the switch that turns them off (WCAG 2.1.4).

import type { VNode } from 'preact';
import { actions } from '../../src/views/model/actions.ts';
import { useSignal } from '../signal.ts';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { preference } from '../ui/preference.ts';
import { capitalized } from '../ui/text.tsx';
import { sections } from './sections.ts';

export const singleKeys = preference('shortcuts', 'on');

/** The page has no XRay, and chooses earlier output in its log viewer. */
export const keyActions = actions.filter(({ key }) => key !== 'x' && key !== 'p');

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
  'On the focused row, or the object of the page': keyActions.map(({ label, hint }) => [
    label,
    capitalized(hint),
  ]),
};

export const openHelp = (): void => openDialog('Keyboard shortcuts', () => <Help />);

function Help(): VNode {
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
