// Opens the palette, whose code is loaded after the first view.

import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';

const Palette = lazy(async () => (await import('./palette.tsx')).Palette);

export const openPalette = (): void => openDialog('Search or run a command', () => <Palette />);
