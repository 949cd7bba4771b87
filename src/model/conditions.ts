// The conditions that this build writes. Readers accept others, which a later release may add.
// Each reason has a built-in alert or an exemption in test/alerts/coverage.ts.

import type { Condition } from './metadata.ts';

/** By the type of the condition. */
export const conditionReasons = {
  Available: ['ReplicasRun', 'ReplicasCompleted', 'ReplicasMissing', 'Stopped', 'Sleeping'],
  Placed: ['NodesFound', 'NoNodeFits'],
  Progressing: [
    'RollingOut',
    'Complete',
    'Stopped',
    'Paused',
    'Canary',
    'AwaitingSwap',
    'DependencyMissing',
    'DependencyFailed',
    'ReplicaFailed',
    'DeadlineExceeded',
    'Reverting',
    'Reverted',
  ],
  Spread: ['NothingToMove', 'Pending', 'Manual', 'MoveFailed'],
  NodesUsable: ['NoneAvoided', 'StartFailed'],
  HooksStarted: ['NoneWaits', 'Waiting'],
  /** Of a certificate. That of a node only repeats `status.state`. */
  Ready: ['Issued', 'Set', 'Pending', 'OrderFailed', 'Expired'],
  Ordered: ['Issued', 'OrderFailed'],
  Drained: ['Empty', 'Moving', 'Waiting', 'Blocked'],
  Proxy: ['CannotServe'],
  Originals: ['OriginalRunning'],
  DiskSpace: ['DiskFull'],
  Reachable: ['RelayBlocked', 'PortBlocked'],
} as const;

type ConditionType = keyof typeof conditionReasons;

export interface ConditionUpdate extends Pick<Condition, 'status' | 'message' | 'cause'> {
  readonly type: ConditionType;
  readonly reason: (typeof conditionReasons)[ConditionType][number];
}

/** Repeats a condition from the state or the log, which another build may have written. */
export const restated = ({
  type,
  status,
  reason,
  message,
  cause,
}: Omit<Condition, 'lastTransitionTime'>): ConditionUpdate =>
  ({ type, status, reason, message, ...(cause && { cause }) }) as ConditionUpdate;
