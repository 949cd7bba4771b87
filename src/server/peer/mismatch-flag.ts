// The port for the state mismatch flag: it records across restarts that this peer's state differs from that of the other peers.
// The flag is stored with the state. Repairing such a peer means removing its state, which removes the flag, too.

export interface MismatchFlag {
  /** The value that was written last. */
  readonly isSet: boolean;
  /** Durable when it resolves. Rejects with `DISK_FULL`, nothing changed, or `DISK_FAILED`. */
  set(isSet: boolean): Promise<void>;
}
