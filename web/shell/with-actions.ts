// The code of actions is a tenth of the first view's size, so it is loaded right after that view.

import type * as actions from './actions.ts';

export type Actions = typeof actions;

export const withActions = (use: (loaded: Actions) => void): void =>
  void import('./actions.ts').then(use, reportError);
