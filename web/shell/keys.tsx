// Which shortcuts apply. Their list (help.tsx) is loaded after the first view.

import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';
import { preference } from '../ui/preference.ts';

export const singleKeys = preference('shortcuts', 'on');

/** The dashboard has no XRay, and selects earlier output in its log viewer. */
export const terminalOnlyKeys = new Set(['x', 'p']);

const Help = lazy(async () => (await import('./help.tsx')).Help);

export const openHelp = (): void => openDialog('Keyboard shortcuts', () => <Help />);
