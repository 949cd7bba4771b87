// The keys of the terminal UI. The selection is the browser's focus: a key acts on the focused row, or else on the object of the page.

import { appPath, parsePath, pathOf } from '../paths.ts';
import { navigate } from '../router.ts';
import { hasDialog } from '../ui/modal.tsx';
import { singleKeys } from './keys.ts';
import { openHelp } from './open-help.tsx';
import { openPalette } from './palette.tsx';
import { commandsOf, sections } from './sections.ts';
import { type Actions, withActions } from './with-actions.ts';

/** A handler must be found at once, to prevent the key's default action. */
let actions: Actions | undefined;

const focusedRow = (): Element | undefined => document.activeElement?.closest('[data-row]') ?? undefined;

function focusRow(step: number): void {
  const rows = [...document.querySelectorAll('[data-row]')];
  const from = rows.findIndex((row) => row === focusedRow());
  rows[Math.max(0, Math.min(rows.length - 1, from + step))]?.querySelector('a')?.focus();
}

function goUp(): void {
  const { section, name, subject, tab } = parsePath(location.pathname);
  if (name !== '') navigate(tab === '' ? `/${section}` : subject ? pathOf(subject) : appPath(name));
}

const fixed: Readonly<Record<string, () => void>> = {
  'ctrl-k': openPalette,
  ':': openPalette,
  '?': openHelp,
  '9': openHelp,
  '/': () => document.querySelector<HTMLElement>('main input[type=search]')?.focus(),
  j: () => focusRow(1),
  k: () => focusRow(-1),
  g: () => focusRow(-Infinity),
  G: () => focusRow(Infinity),
  q: goUp,
  Escape: goUp,
};

function handlerOf(key: string): (() => void) | undefined {
  if (key in fixed) return fixed[key];
  const row = focusedRow();
  if (row !== undefined && (key === 'ArrowDown' || key === 'ArrowUp'))
    return () => focusRow(key === 'ArrowUp' ? -1 : 1);
  const target = sections.find(({ keys }) => keys?.includes(key));
  if (target !== undefined) return () => navigate(`/${target.id}`);
  const { section, subject } = parsePath((row?.querySelector('a') ?? location).pathname);
  const commands = sections.filter(({ id }) => id === section).flatMap(commandsOf);
  return commands.find((one) => one.key === key)?.run ?? (subject && actions?.objectHandlerOf(key, subject));
}

function onKeyDown(event: KeyboardEvent): void {
  const target = event.target as Element;
  // A dialog that this key has just closed is no longer connected.
  if (event.defaultPrevented || event.altKey || !target.isConnected || hasDialog()) return;
  const isChord = event.ctrlKey || event.metaKey;
  const key = isChord ? `ctrl-${event.key}` : event.key;
  if (key !== 'ctrl-k' && target.matches('input, textarea, select')) {
    if (key === 'Enter' && target.matches('.table input')) {
      event.preventDefault();
      focusRow(-Infinity);
    }
    return;
  }
  const handler = isChord || singleKeys.value === 'on' ? handlerOf(key) : undefined;
  if (handler === undefined) return;
  event.preventDefault();
  handler();
}

/** Returns the function that stops them. */
export function startShortcuts(): () => void {
  withActions((loaded) => (actions = loaded));
  addEventListener('keydown', onKeyDown);
  return () => removeEventListener('keydown', onKeyDown);
}
