// TXT records with which an authority sees that the cluster may speak for a host (ACME, dns-01).

/** Of one host: `_acme-challenge.HOST`. Values of others beside ours stay. */
export interface ChallengeRecords {
  /** Resolves once the provider has it. Its name servers may answer it some time later. */
  add(value: string): Promise<void>;
  remove(value: string): Promise<void>;
}
