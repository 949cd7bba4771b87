// The command that records which ports of a node the other nodes cannot reach.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

export interface Blockage {
  /** `RelayBlocked`: its relay port is one of them, so some nodes cannot reach its replicas. */
  readonly reason: 'RelayBlocked' | 'PortBlocked';
  readonly message: string;
}

/** Without `blockage`, no port is known to be blocked. */
export type PortCommand = Fenced & {
  readonly kind: 'node.ports';
  readonly node: string;
  readonly blockage?: Blockage | undefined;
};

export const portProbeModel = {
  commands: commandSet<PortCommand>({ 'node.ports': true }),
} satisfies FeatureModel;
