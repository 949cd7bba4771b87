// A takeover: one peer continues its cluster without the others, which may only be cut off. The cluster then has two sides, until one
// gives way (docs/internals/takeover.md).
//
// Its id is random, because two rivals reach the same epoch. The leader also overrules a rival that has rejoined with `orion cluster join`.

export interface Takeover {
  /** Random. It identifies the side that begins here, since rivals reach the same epoch. */
  readonly id: string;
  readonly clusterId: string;
  readonly epoch: number;
  /** The peer that has signed it, with its disk and the URL of its API. */
  readonly peer: string;
  readonly storeId: string;
  readonly api: string;
  /** RFC 3339. */
  readonly time: string;
  /** The peers that were left behind. */
  readonly formers: readonly FormerPeer[];
  /** The nodes that keep their apps. All others give way, also those that have joined the other side later. */
  readonly staying: readonly string[];
  /** This side's earlier takeovers. */
  readonly follows: Lineage;
  /** The ids of the rivals that a user has decided against. */
  readonly overrules: readonly string[];
}

/** The takeovers of one side, oldest first. */
export type Lineage = readonly { readonly id: string; readonly time: string }[];

interface FormerPeer {
  readonly name: string;
  readonly api: string;
}

export interface SignedTakeover {
  readonly takeover: Takeover;
  /** The peer's chain as PEM, the leaf first. It and the signature are empty in an insecure cluster. */
  readonly certificates: readonly string[];
  readonly signature: string;
}

export interface AwayPeer extends FormerPeer {
  /** Its disk and key when it was left behind. Present while it may prevail as a rival (takeover-signers.ts). */
  readonly signer?: { readonly storeId: string; readonly key?: string };
  readonly gaveWayAt?: string;
  /** It has heard of this side's takeover, and goes on. */
  readonly refusedAt?: string;
  /** A user has removed it or its node. */
  readonly isRemoved?: true;
}

/** Absent in a cluster that has never met a takeover. */
export interface TakeoverRow {
  readonly kind: 'Takeover';
  /** The latest one of this side. */
  readonly own?: SignedTakeover;
  /** Its former peers that have not rejoined. */
  readonly away: readonly AwayPeer[];
  /** It waits for a user's decision. */
  readonly rival?: Takeover;
}

interface ViewFacts {
  readonly clusterId: string;
  readonly security: { readonly takeover: TakeoverRow | undefined };
}

/** A restored cluster has none, since it has another id. */
export const awayPeersOf = ({ clusterId, security: { takeover } }: ViewFacts): readonly AwayPeer[] =>
  takeover?.own?.takeover.clusterId === clusterId ? takeover.away : [];

/** The rival in the backup of a restored cluster does not count. */
export const rivalOf = ({ clusterId, security: { takeover } }: ViewFacts): Takeover | undefined =>
  takeover?.rival?.clusterId === clusterId ? takeover.rival : undefined;

/** The most entries in each list of a takeover. The oldest are dropped. */
export const takeoverListMax = 64;

export const lineageOf = (takeover: Takeover | undefined): Lineage =>
  takeover === undefined ? [] : [...takeover.follows, { id: takeover.id, time: takeover.time }];

/** Where a peer or an agent is. */
export interface Standing {
  readonly clusterId: string | undefined;
  readonly epoch: number;
  /** The latest takeover of its side. */
  readonly own: Takeover | undefined;
}

/**
 * - `past`: of another cluster, or one that this side has followed or overruled.
 * - `continues`: of this side, and in no later epoch, so nothing was left behind.
 * - `supersedes`: this side has to give way.
 * - `rival`: neither side descends from the other.
 */
export type Relation = 'past' | 'continues' | 'supersedes' | 'rival';

const isIn = (lineage: Lineage, id: string): boolean => lineage.some((one) => one.id === id);

export function relationOf(other: Takeover, { clusterId, epoch, own }: Standing): Relation {
  if (other.clusterId !== clusterId) return 'past';
  if (own?.clusterId === clusterId) {
    if (isIn(lineageOf(own), other.id) || own.overrules.includes(other.id)) return 'past';
    if (other.overrules.includes(own.id)) return 'supersedes';
    if (!isIn(other.follows, own.id)) return 'rival';
  }
  return other.epoch > epoch ? 'supersedes' : 'continues';
}

/** The same words in logs, errors and `orion doctor`. */
export const gaveWayText = ({ peer, api, time }: Takeover): string =>
  `this peer has given way, because ${peer} (${api}) took over the cluster at ${time}: ` +
  `run \`orion cluster invite\` on ${peer}, and the \`orion cluster join\` that it prints on this machine`;
