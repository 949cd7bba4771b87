// The leader's bounds and timing for the shared address. agent/address/limits.ts has those of agents.

export const addressLimits = {
  /** How long a node waits for an ARP reply from a silent holder. */
  witnessMs: 400,
  /** The same for a new address. It covers two requests, and devices that sleep on Wi-Fi. */
  inUseMs: 1_500,
  /** A silent holder loses the address after this long, even if it replies to ARP. */
  holderSilenceMs: 5_000,
  /** A holder whose proxy lacks a port keeps the address for this long: the other nodes may be about to report the same. */
  lackingPortsMs: 5_000,
  /** Nodes in each list of the status, and in an error. */
  listedMax: 8,
} as const;
