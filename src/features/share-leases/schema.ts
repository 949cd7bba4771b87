// Share leases: a service with one replica that writes to a share never runs twice. No volume binds it, so without them another node
// would start it while a hung or disconnected node still writes to the same files. The same holds for a service with its
// own address in a LAN.
//
// H1. Each replica of such a service has `shareLease`. It ends before its successor starts, as one with a volume does.
// H2. Its lease is `held` from its placement, or once its agent has confirmed an `offered` one. After the loss of its node,
//     successors wait for the end of that lease.
// H3. In a small cluster it has `none`, since the loss of a quorum would stop it for nothing.
// H4. Without a held lease, successors wait until the node is back, or a user gives it up (src/server/control/lease-expiry.ts).
// H5. The lease of `onIsolation: stop`, or of a group of volumes, takes the place of this one.
// H6. An app that a fence would spare, such as a DNS server, gets none for an address. Its successor does not start while that answers.
// H7. Once its service is deleted, as in a rename, a new one on the same share is its successor (src/server/state/lease-successors.ts).

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';

export type ShareLeaseCommand = Fenced &
  (
    | { readonly kind: 'service.leaseShares'; readonly name: string; readonly isLeased: boolean }
    | { readonly kind: 'assignment.holdLease'; readonly name: string; readonly resourceVersion: string }
  );

export const shareLeaseModel = {
  commands: commandSet<ShareLeaseCommand>({ 'service.leaseShares': true, 'assignment.holdLease': true }),
} satisfies FeatureModel;
