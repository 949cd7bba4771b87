// Clusters of one or two machines: when a cluster counts as small, and what further machines add. Loads without zod.

/** The fewest voters that keep a quorum after the loss of any one. */
export const tolerantVoters = 3;

export interface ClusterSize {
  readonly voters: number;
  /** Voters and learners. */
  readonly peers: number;
  readonly nodes: number;
}

/** Whether it has yet to reach three voters. A single peer for several nodes is a deliberate choice, in which their apps can fail over. */
export const isSmallCluster = ({ voters, peers, nodes }: ClusterSize): boolean =>
  voters < tolerantVoters && (peers > 1 || nodes === 1);

export const secondMachineHint =
  'add a second machine for copies (`orion cluster invite`), and a third or a witness for automatic failover (`orion cluster invite --witness`)';

export const thirdMachineHint =
  'add a third machine or a witness for automatic failover (`orion cluster invite --witness`)';
