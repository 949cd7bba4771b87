// An agent's bounds and timing for the shared address.

export const holderLimits = {
  /** The kernel removes the address after this long without a renewal. */
  lifetimeSeconds: 3,
  /** Between renewals, announcements, and checks of the proxy and the interface. */
  renewMs: 800,
  /** Between the steps of the holder's loop. */
  stepMs: 200,
  /** How long a holder without a leader waits for an ARP reply. It asks again at once. */
  probeMs: 300,
  /** Probes in a row that no neighbour replies to, after which the machine counts as disconnected. Also the most neighbours asked. */
  isolatedProbes: 8,
  /** Probes in a row that find the address vacant, before a node takes it without a leader: from this many to twice as many. */
  vacantProbes: 8,
  /** Unanswered pings after which the proxy counts as failed. A killed proxy is back sooner. */
  proxyPingsMax: 3,
  /** How long a failure to add the address keeps this node from being named again. */
  failureMs: 60_000,
  /** After a planned move, the previous holder serves until neighbours have heard two announcements, and at most `finishMaxMs`. */
  finishMinMs: 1_200,
  finishMaxMs: 30_000,
  /** How long a stopping agent waits for the move and for its open connections. */
  leaveMs: 5_000,
} as const;
