// Which shortcuts apply.

import { preference } from '../ui/preference.ts';

export const singleKeys = preference('shortcuts', 'on');

/** The dashboard has no XRay, and selects earlier output in its log viewer. */
export const terminalOnlyKeys = new Set(['x', 'p']);
