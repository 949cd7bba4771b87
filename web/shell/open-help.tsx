// Opens the list of shortcuts, whose code is loaded after the first view.

import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';

const Help = lazy(async () => (await import('./help.tsx')).Help);

export const openHelp = (): void => openDialog('Keyboard shortcuts', () => <Help />);
