// Options of the client's methods.

export interface ReadOptions {
  /** Reads the object as of this resourceVersion. Throws EXPIRED if the cluster no longer has that version. */
  readonly at?: string | undefined;
  /** `stale` reads the peer's local state, even without a quorum. Default: linearizable, so every acknowledged write is visible. */
  readonly consistency?: 'stale' | undefined;
}

export interface ListOptions extends ReadOptions {
  /** Items per page, 1 to 500. Default: all. */
  readonly limit?: number | undefined;
  /** The token of the previous page. Continues the list at the same resourceVersion. */
  readonly continue?: string | undefined;
  /** For example `a=b,c!=d,e in (x,y),!f`. */
  readonly labelSelector?: string | undefined;
  /** For example `spec.node=pi-1,status.state!=running`. */
  readonly fieldSelector?: string | undefined;
}

export interface WriteOptions {
  /** The resourceVersion that the object must have still, or `*`: it must exist. */
  readonly ifMatch?: string | undefined;
  /**
   * Makes the cluster apply this write once, however often it is sent: 1 to 128 visible ASCII characters. By default the client
   * generates one for its own retries. Pass your own to deduplicate across restarts of your program.
   */
  readonly idempotencyKey?: string | undefined;
}

export interface DeleteOptions extends WriteOptions {
  /** Only for a node: deletes it even if it has volumes. */
  readonly force?: boolean | undefined;
}

export interface PutOptions extends WriteOptions {
  /** The object must not exist. */
  readonly ifNoneMatch?: boolean | undefined;
}

export interface ValueOptions extends PutOptions {
  /** Services get the value with their next apply, and an undo restores the one before. */
  readonly staged?: true | undefined;
}

export interface ApplyOptions extends PutOptions {
  readonly format: 'yaml' | 'json';
  /** Reports what would change without changing it. Default false. */
  readonly dryRun?: boolean;
  /** Deletes what the same owner applied before and no longer lists. Default false. */
  readonly prune?: boolean;
  /** Binds the services and jobs whose writable directories are on no node yet to this one. */
  readonly bindTo?: string | undefined;
}

export interface UndoOptions extends WriteOptions {
  /** The revision to roll back to. Default: the previous one. */
  readonly revision?: number | undefined;
  /** Starts the earlier version on the present data. Without it, that is refused with `CHOICE_REQUIRED` if the images differ. */
  readonly keepData?: boolean | undefined;
}

export interface UnbindOptions extends WriteOptions {
  /** Binds it to this node instead. Default: it is released. */
  readonly node?: string | undefined;
  /** Only this replica or task. Default: those on nodes that are gone, down or drained, or else all. */
  readonly index?: number | undefined;
}

export interface DrainOptions extends WriteOptions {
  /** Remaining replicas are stopped after this time. Default: the existing deadline, or none. */
  readonly deadlineSeconds?: number | undefined;
  /** Drains the node even if the quorum needs its machine. */
  readonly force?: boolean | undefined;
}

export interface AddPeerOptions {
  readonly id: string;
  /** URL of its API. */
  readonly api: string;
  /** `host:port` of its Raft transport. */
  readonly raft: string;
  /** Default `voter`. */
  readonly as?: 'voter' | 'learner';
  /** Replaces the peer with this id, whose disk is lost. Default false. */
  readonly replace?: boolean;
}

export interface RunOptions extends WriteOptions {
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly args?: readonly string[] | undefined;
  /** Its standard input: text, or bytes in base64. */
  readonly input?: { readonly data: string; readonly encoding?: 'base64' | undefined } | undefined;
}
