// How long a run injects faults: until it has reached every given amount. Without any, it has one round.

import { type History, isOk, nowMs, only } from './history.ts';

export interface Length {
  readonly seconds?: number;
  /** Steps that kill a process. */
  readonly kills?: number;
  /** Acknowledged writes under idempotency keys, without their repetitions. */
  readonly writes?: number;
}

export const isOneRound = (length: Length): boolean => Object.keys(length).length === 0;

export const isKill = (step: string): boolean => step.includes('kill-');

export function isReached(length: Length, history: History, beginMs: number): boolean {
  const { seconds = 0, kills = 0, writes = 0 } = length;
  const written = only(history, 'repeat')
    .filter(isOk)
    .map(({ key, value }) => `${key} ${value}`);
  return (
    !isOneRound(length) &&
    nowMs() - beginMs >= seconds * 1_000 &&
    only(history, 'fault').filter(({ name }) => isKill(name)).length >= kills &&
    new Set(written).size >= writes
  );
}
