// The security records of a secure cluster (records.ts), from feature level 2.
//
// Private keys are stored only in sealed form (src/platform/pki/sealing.ts). A backup is therefore complete, but can be
// opened only with the credentials of a peer or the recovery key.

import type { EndedSessionsRow } from './sessions.ts';

/** Text that only its recipients can open. */
type Sealed = string;

/** What a machine, or an invitation to join, is for. A machine with a peer also has an agent, with credentials of its own. */
export type MachineRole = 'peer' | 'agent';

export interface CaRecord {
  /** PEM. */
  readonly certificate: string;
  /** SHA-256 of that, in hex. */
  readonly fingerprint: string;
  /** RFC 3339. */
  readonly expires: string;
}

/** The cluster secret: all keys that peers share derive from it (src/platform/pki/cluster-keys.ts). */
export interface SecretRecord {
  /** From 1. */
  readonly generation: number;
  /** The secret, sealed for each that may open it: `recovery` and `peer/NAME`. */
  readonly sealed: Readonly<Record<string, Sealed>>;
  /** Log index of the rotation that made it, from level 3 on: later tokens are signed with it. */
  readonly index?: number;
}

/** The one record of this kind; an open cluster has none. */
export interface SecurityRow {
  readonly kind: 'Security';
  /** Converting: it still accepts plain text. */
  readonly mode: 'converting' | 'locked';
  /** To which the certificates of its authorities are constrained. */
  readonly domain: string;
  /** Those that are trusted, the current one last. */
  readonly authorities: readonly CaRecord[];
  /**
   * PEM of the CAs before these, oldest first, from level 3 on. The cluster no longer trusts them, but peers still present them: a token
   * names its CA by hash alone, so a client needs the certificate to follow `crosses`.
   */
  readonly formerAuthorities?: readonly string[];
  /** Private key of the current authority, sealed with the key for that of the current secret. */
  readonly authorityKey: Sealed;
  /**
   * PEM of authorities, each signed by the one before it, oldest first: a machine that trusts an earlier one can follow. They
   * stay when the earlier one is forgotten, for machines that were off.
   */
  readonly crosses: readonly string[];
  /** Those in use, the current one last. */
  readonly secrets: readonly SecretRecord[];
  /** Public half of the recovery key, for which each secret is sealed. */
  readonly recoveryKey: string;
}

/** A certificate as the cluster remembers it. */
export interface IssuedCertificate {
  /** Fingerprint of the authority that signed it. */
  readonly authority: string;
  /** RFC 3339. */
  readonly expires: string;
}

/** A machine that belongs to the cluster. Without this record, its certificate is worth nothing. */
export interface CredentialRow extends IssuedCertificate {
  readonly kind: 'Credential';
  readonly role: MachineRole;
  /** Of the peer, or of the node. */
  readonly name: string;
  /** SHA-256 of its public key, in hex. */
  readonly key: string;
  /** Public key to which the cluster seals what is for this machine alone. */
  readonly box: string;
  /** RFC 3339: when it joined. */
  readonly since: string;
  /** Of a peer that the leader makes a voter (control/joining-peers.ts): until it is one. */
  readonly joins?: JoiningPeer;
  /** It was a member of the open cluster that is being locked, and has not said yet that it uses its certificate. */
  readonly isWaiting?: true;
}

export interface JoiningPeer {
  /** URL at which users and agents reach it. */
  readonly api: string;
  /** `host:port` at which the other peers reach it. */
  readonly raft: string;
  /** Store id of the member of the same name that it takes the place of, whose disk was lost. */
  readonly replaces?: string;
  /** It is a member by now. */
  readonly isLearner?: true;
}

/** An invitation to join, valid once. */
export interface InviteRow {
  readonly kind: 'Invite';
  /** SHA-256 of its secret, in hex. */
  readonly id: string;
  readonly role: MachineRole;
  /** RFC 3339. */
  readonly expires: string;
  /** Keys of the machines that joined with it: they may ask again if they got no answer. */
  readonly usedBy?: readonly string[];
  /** Id of the invitation that they got for another box. */
  readonly next?: string;
}

/** What a secret of a service says. It stands here and not in the object, so that no answer of the API can have it. */
export interface SealedSecret {
  readonly name: string;
  /** As its object has it. */
  readonly version: string;
  /** The secret, sealed with a key of its own. */
  readonly data: Sealed;
  /** That key, sealed to the box of the cluster (src/platform/pki/cluster-keys.ts). */
  readonly key: Sealed;
  /** Of the cluster secret to whose box it is sealed. */
  readonly generation: number;
}

export type SealedSecretRow = SealedSecret & { readonly kind: 'SealedSecret' };

export type SecurityRecord = SecurityRow | CredentialRow | InviteRow | SealedSecretRow | EndedSessionsRow;

/** What a machine says of itself, and the certificate that it got. */
export type JoinedMachine = Omit<CredentialRow, 'kind' | 'since'> & {
  /** Key of the machine of the same name that it takes the place of. */
  readonly replaces?: string | undefined;
};

export type NewInvite = Pick<InviteRow, 'id' | 'role'> & {
  /** How long it is valid. */
  readonly seconds: number;
};

/** Under which name a secret is sealed for a peer. */
export const recipientOf = (peer: string): string => `peer/${peer}`;

/** Why a cluster that is not locked refuses a secret. */
export const keepsNoSecrets = (mode: 'open' | 'converting'): string =>
  `Only a locked cluster keeps secrets: lock it first, with \`orion cluster lock${mode === 'open' ? '' : ' --finish'}\`.`;

/** Why a server is not trusted. The command line recognises it, and adds a hint. */
export const unknownCa = 'its certificate is not signed by the authority of this cluster';
