// The parts of a peer from which a feature builds its controllers.

import type { Clock } from '../lib/clock.ts';
import type { Log } from '../lib/log.ts';
import type { Event } from '../model/objects.ts';
import type { Dispatcher } from './dispatcher/dispatcher.ts';
import type { Peer } from './peer/peer.ts';
import type { ClusterSecurity } from './security/cluster-security.ts';

export interface FeatureHost {
  readonly peer: Peer;
  readonly clusterName: string;
  readonly security: ClusterSecurity;
  readonly dispatcher: Dispatcher;
  /** The text of a secret; undefined if this peer cannot decrypt it. */
  readonly openSecret: (name: string) => string | undefined;
  readonly onEvent: (event: Event['spec']) => void;
  readonly clock: Clock;
  /** A number in `[0, 1)`. */
  readonly random: () => number;
  readonly log: Log;
}
