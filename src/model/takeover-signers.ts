// The peers whose takeover a side may follow: its members, and the peers that its own takeover has left behind. One of the latter ceases to
// count when it gives way, rejoins or is removed (docs/internals/takeover.md).
//
// Agents keep the signers in `signers.json`. `orion cluster takeover` and `join` delete that file, because their user chooses a side.
// A plain recovery keeps no former peers. An insecure cluster identifies signers by their disks alone.

import type { CredentialRow } from './security/security.ts';
import { awayPeersOf, type TakeoverRow } from './takeover.ts';

export interface Signers {
  /** The hashes of their keys. Empty in an insecure cluster. */
  readonly keys: readonly string[];
  /** The store ids of all other peers that were ever members. */
  readonly removedDisks: readonly string[];
}

interface ViewFacts {
  readonly clusterId: string;
  readonly security: { readonly takeover: TakeoverRow | undefined; credentials(): readonly CredentialRow[] };
}

/** `removedDisks`: as in the Raft configuration, from which a takeover removes the peers that it leaves behind. */
export function signersOf(view: ViewFacts, removedDisks: readonly string[]): Signers {
  const members = view.security.credentials().filter(({ role }) => role === 'peer');
  const left = awayPeersOf(view).flatMap(({ signer }) => signer ?? []);
  return {
    keys: [...new Set([...members, ...left].flatMap(({ key }) => key ?? []))],
    removedDisks: removedDisks.filter((disk) => left.every(({ storeId }) => storeId !== disk)),
  };
}

/** `unknown`: a peer that has joined since `signers` were current, or a removed one that names another disk. */
export type SignerStatus = 'known' | 'unknown' | 'removed';

export function signerStatusOf(
  { storeId, key }: { readonly storeId: string; readonly key: string },
  { keys, removedDisks }: Signers,
): SignerStatus {
  if (removedDisks.includes(storeId)) return 'removed';
  return keys.length === 0 || keys.includes(key) ? 'known' : 'unknown';
}
