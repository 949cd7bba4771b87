// The code of actions is a tenth of the first view's size, so it is loaded right after that view.

export type Actions = typeof import('./actions.ts');

export const withActions = (use: (actions: Actions) => void): void =>
  void import('./actions.ts').then(use, reportError);
