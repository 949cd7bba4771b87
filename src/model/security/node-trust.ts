// What a secure cluster entrusts to its nodes, from feature level 4 on.

import type { SecurityRow } from './security.ts';

interface Cluster {
  readonly level: number;
  readonly security: { readonly cluster: Pick<SecurityRow, 'mode'> | undefined };
}

/** Whether nodes get only what they need. An insecure cluster cannot tell them apart. */
export const restrictsNodes = (cluster: Cluster): boolean =>
  cluster.level >= 4 && cluster.security.cluster?.mode === 'locked';
