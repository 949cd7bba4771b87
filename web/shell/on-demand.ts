// The large parts of the dashboard, which are loaded on demand.

import type { FunctionComponent } from 'preact';

export const Editor: FunctionComponent<{ readonly initial?: string }> = () => null;
export const Logs: FunctionComponent<{ readonly service: string } | { readonly run: string }> = () => null;
export const Terminal: FunctionComponent<{
  readonly service: string;
  readonly replicas: readonly number[];
}> = () => null;
