// What runs with apps must meet (../situations.ts). Each rule of stop-rules.ts is one, so that a rule that never applies shows.

export const appSituations = {
  frequent: [
    'ready replicas stopped while another served',
    'last ready replica: the user stopped or deleted the service',
    'last ready replica: its machine shuts down',
    'last ready replica: its lease is over',
    'last ready replica: stop-first, after preparation and steps',
    'last ready replica: a volume has one writer',
    'last ready replica: its app leaves a drained node',
    'rollouts failed by a step',
    'rollouts failed by a pull',
    'rollouts failed by a crash',
    'rollouts failed by their deadline',
    'failed rollouts that stopped',
    'failed rollouts that were reverted',
    'undos',
    'network gaps',
    'reboots',
    'nodes that returned with the last ready replica',
    'starts of an earlier version after a failed rollout',
    'services that served in the end, though their rollout had failed',
  ],
  rare: [
    'last ready replica: the deadline of its drain has passed',
    'last ready replica: its volume moves',
    'last ready replica: it was replaced, and must not run twice',
    'last ready replica: a fault took the other one',
    'last ready replica: it was still starting',
    'starts on data of a newer version, after a revert or undo',
    'services that waited in the end, because of their data',
  ],
} as const;

export type AppSituation = (typeof appSituations)['frequent' | 'rare'][number];
