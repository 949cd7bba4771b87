// Light or dark: as the system says, unless the user chose one in this browser.

import { preference } from './preference.ts';

export const theme = preference('theme', 'system');

const apply = (value: string): void => void (document.documentElement.dataset.theme = value);

apply(theme.value);
theme.subscribe(apply);
