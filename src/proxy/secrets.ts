// What this proxy may open: private keys of certificates, and passwords for routes (network.ts, `certificateSecret`).

export interface ProxySecrets {
  get(name: string): Buffer | undefined;
  /** Calls `listener` when any of them has changed. Answers how to end it. */
  onChange(listener: () => void): () => void;
}
