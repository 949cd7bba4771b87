// A takeover: one peer continues its cluster without the others, which may only be cut off. The cluster then has two sides, until one
// gives way (docs/internals/takeover.md).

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
  /** The nodes that were given up. Other nodes keep their apps. */
  readonly lost: readonly string[];
  /** This side's earlier takeovers. */
  readonly follows: Lineage;
  /** The ids of the rivals that a user has decided against. */
  readonly overrules: readonly string[];
}

/** The takeovers of one side, oldest first. */
export type Lineage = readonly { readonly id: string; readonly time: string }[];

export interface FormerPeer {
  readonly name: string;
  readonly api: string;
}

export interface SignedTakeover {
  readonly takeover: Takeover;
  /** The peer's chain as PEM, the leaf first. It and the signature are empty in an insecure cluster. */
  readonly certificates: readonly string[];
  readonly signature: string;
}

/** Absent in a cluster that has never met a takeover. */
export interface TakeoverRow {
  readonly kind: 'Takeover';
  /** The latest one of this side. */
  readonly own?: SignedTakeover;
  /** The names of the former peers that have given way to it. */
  readonly gaveWay: readonly string[];
  /** It waits for a user's decision. */
  readonly rival?: Takeover;
}

/** The most entries in each list of a takeover. The oldest are dropped. */
export const takeoverListMax = 64;

export const lineageOf = (takeover: Takeover | undefined): Lineage =>
  takeover === undefined ? [] : [...takeover.follows, { id: takeover.id, time: takeover.time }];
