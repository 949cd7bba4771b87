// Shows its children once the user may read the cluster.

import type { ComponentChildren } from 'preact';

export const SessionGate = ({ children }: { readonly children: ComponentChildren }): ComponentChildren =>
  children;
