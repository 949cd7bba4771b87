// An agent's bounds and timing for the shared address and for kept addresses.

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
  /** Between the requests for another device that has an address, and before the request that confirms a change. */
  rivalCheckMs: 30_000,
  rivalDoubtMs: 5_000,
  /** How long one waits. It covers two requests, and devices that sleep on Wi-Fi. */
  rivalWaitMs: 1_500,
} as const;

export const keeperLimits = {
  /** The kernel stops replying for another node's address after this long without a renewal. An agent restarts sooner. */
  leaseSeconds: 15,
  renewMs: 5_000,
  /** The least time without a reply before a node takes an address. It covers three requests, and the gap between two probes of RFC 5227. */
  vacantMs: 2_200,
  /** How long such a probe keeps it from taking the address. The device has it by then. */
  probedSeconds: 5,
  /** While a device has the address: the pause between requests for the first `eagerMs`, in which a machine shuts down, and afterwards. */
  eagerMs: 120_000,
  eagerPauseMs: 1_000,
  patientPauseMs: 10_000,
  /** How long a former holder passes packets on. */
  passingMs: 600_000,
  /** Between the checks of the interface while another node has the address, and after a failure. */
  idleMs: 30_000,
  /** The least time between two readings of the machine's addresses. */
  linksMs: 2_000,
} as const;
