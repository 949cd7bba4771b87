// The secrets that the proxy may read: private keys of certificates, and passwords of routes (network-rows.ts,
// `certificateSecret`).

export interface ProxySecrets {
  get(name: string): Buffer | undefined;
  /** Calls `listener` on any change. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
}
