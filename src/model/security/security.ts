// The security records of a secure cluster (records.ts).
//
// Private keys are stored only in sealed form (src/platform/pki/sealing.ts). A backup is therefore complete, but can be
// opened only with the credentials of a peer or the recovery key.

import type { TakeoverRow } from '../takeover.ts';
import type { AccountRow } from './accounts.ts';
import type { LoginsRow } from './logins.ts';
import type { EndedSessionsRow } from './sessions.ts';

/** Text that only its recipients can open. */
type Sealed = string;

/**
 * The role of a machine or invitation. A machine with a peer also has an agent, with separate credentials.
 */
export type MachineRole = 'peer' | 'agent';

export interface CaRecord {
  /** PEM. */
  readonly certificate: string;
  /** SHA-256 of the certificate, in hex. */
  readonly fingerprint: string;
  /** RFC 3339. */
  readonly expires: string;
}

/** The cluster secret: all keys that peers share derive from it (src/platform/pki/cluster-keys.ts). */
export interface SecretRecord {
  /** From 1. */
  readonly generation: number;
  /** The secret, sealed for each recipient: `recovery` and `peer/NAME`. */
  readonly sealed: Readonly<Record<string, Sealed>>;
  /** Log index of the rotation that made it: later tokens are signed with it. */
  readonly index?: number;
}

/** A singleton record. An insecure cluster has none. */
export interface SecurityRow {
  readonly kind: 'Security';
  /** `converting`: the cluster still accepts plain text. */
  readonly mode: 'converting' | 'locked';
  /** The name constraint of its CAs. */
  readonly domain: string;
  /** The trusted CAs, the current one last. */
  readonly authorities: readonly CaRecord[];
  /**
   * PEM of the CAs before these, oldest first. The cluster no longer trusts them, but peers still present them: a token
   * names its CA by hash alone, so a client needs the certificate to follow `crosses`.
   */
  readonly formerAuthorities?: readonly string[];
  /** Private key of the current CA, sealed with a key derived from the current secret. */
  readonly authorityKey: Sealed;
  /**
   * PEM of CAs, each signed by its predecessor, oldest first, so that a machine that trusts an earlier CA can
   * follow the chain. They outlive the earlier CA, for machines that were offline.
   */
  readonly crosses: readonly string[];
  /** The secrets in use, the current one last. */
  readonly secrets: readonly SecretRecord[];
  /** Public half of the recovery key, for which each secret is sealed. */
  readonly recoveryKey: string;
}

/** The stored facts about a certificate. */
export interface IssuedCertificate {
  /** Fingerprint of the CA that signed it. */
  readonly authority: string;
  /** RFC 3339. */
  readonly expires: string;
}

/** A machine that belongs to the cluster. Without this record, its certificate is not accepted. */
export interface CredentialRow extends IssuedCertificate {
  readonly kind: 'Credential';
  readonly role: MachineRole;
  /** The name of the peer or node. */
  readonly name: string;
  /** SHA-256 of its public key, in hex. */
  readonly key: string;
  /** Public key to which the cluster seals data for this machine. */
  readonly box: string;
  /** RFC 3339: when it joined. */
  readonly since: string;
  /** Present while the leader is making this peer a voter (control/joining-peers.ts). */
  readonly joins?: JoiningPeer;
  /**
   * It was a member of the insecure cluster that is being locked, and has not yet confirmed that it uses its
   * certificate.
   */
  readonly isWaiting?: true;
  /** An agent that joined alone under the name of a peer. Its machine need not be that peer's. */
  readonly isNamesake?: true;
  /** A peer that was invited as a witness, so its node is created as one. */
  readonly isWitness?: true;
}

export interface JoiningPeer {
  /** URL at which users and agents reach it. */
  readonly api: string;
  /** `host:port` at which the other peers reach it. */
  readonly raft: string;
  /** Store id of the member of the same name that it replaces, whose disk was lost. */
  readonly replaces?: string;
  /** It has been added as a member. */
  readonly isLearner?: true;
}

/** An invitation to join, valid once. */
export interface InviteRow {
  readonly kind: 'Invite';
  /** SHA-256 of its secret, in hex. */
  readonly id: string;
  readonly role: MachineRole;
  /** Its machine joins as a witness. */
  readonly isWitness?: true;
  /** RFC 3339. */
  readonly expires: string;
  /** Keys of the machines that joined with it. They may retry if they got no response. */
  readonly usedBy?: readonly string[];
  /** Id of the invitation that they received for another machine. */
  readonly next?: string;
}

/**
 * The value of a service's secret. It is stored apart from the object, so that no API response can contain
 * it.
 */
export interface SealedSecret {
  readonly name: string;
  /** The version in its Secret object. */
  readonly version: string;
  /** The value, sealed with a per-secret key. */
  readonly data: Sealed;
  /** That key, sealed to the cluster's public key (src/platform/pki/cluster-keys.ts). */
  readonly key: Sealed;
  /** The generation of the cluster secret to whose public key it is sealed. */
  readonly generation: number;
}

export type SealedSecretRow = SealedSecret & { readonly kind: 'SealedSecret' };

export type SecurityRecord =
  | SecurityRow
  | CredentialRow
  | InviteRow
  | SealedSecretRow
  | EndedSessionsRow
  | LoginsRow
  | AccountRow
  | TakeoverRow;

/** The details that a machine submitted, and the certificate that it received. */
export type JoinedMachine = Omit<CredentialRow, 'kind' | 'since'> & {
  /** Key of the machine of the same name that it replaces. */
  readonly replaces?: string | undefined;
};

export type NewInvite = Pick<InviteRow, 'id' | 'role' | 'isWitness'> & {
  /** How long it is valid. */
  readonly seconds: number;
};

/** The recipient name under which a secret is sealed for a peer. */
export const recipientOf = (peer: string): string => `peer/${peer}`;

/** Why an insecure cluster refuses a secret. */
export const keepsNoSecrets = (mode: 'open' | 'converting'): string =>
  `Only a locked cluster keeps secrets: lock it first, with \`orion cluster lock${mode === 'open' ? '' : ' --finish'}\`.`;

/** Why a server is not trusted. The command line recognises it, and adds a hint. */
export const unknownCa = 'its certificate is not signed by the authority of this cluster';
