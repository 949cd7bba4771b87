// Lets a replica wait until the leader has had the data of its app kept that is outside of its own group
// (src/features/volumes/other-groups.ts).

import type { KeepProgress, KeepRequest } from '../../../src/protocol/agent/keeping.ts';
import type { Launch } from '../../replicas/step.ts';

const repeatMs = 1_000;
/** An urgent start goes on after so many requests in a row without a leader, or with an unavailable volume. That outlasts a failover. */
const fruitlessMax = 90;
/** It does so after this many in any case, since the disk of another node may hang. */
const requestsMax = 3_600;

const awaited = "a copy of its app's volumes from before the new image";

/** `error`: a manifest requires data that could not be kept. */
export type Outcome = 'kept' | 'givenUp' | { readonly error: string };

export class OtherGroups {
  readonly #send: (request: KeepRequest) => void;
  /** By assignment. */
  readonly #listeners = new Map<string, (progress: KeepProgress) => void>();

  constructor(send: (request: KeepRequest) => void) {
    this.#send = send;
  }

  onProgress(progress: KeepProgress): void {
    this.#listeners.get(progress.assignmentId)?.(progress);
  }

  /** It also gives up when the replica is no longer wanted. `isUrgent`: no old version runs meanwhile. The leader may say so, too. */
  keep(launch: Launch, request: KeepRequest, { isUrgent }: { readonly isUrgent: boolean }): Promise<Outcome> {
    const kept = new Promise<Outcome>((resolve) => {
      let [requests, fruitless] = [0, 0];
      let [mayGiveUp, lastObstacle] = [isUrgent, ''];
      const end = (outcome: Outcome): void => {
        clearInterval(timer);
        this.#listeners.delete(request.assignmentId);
        resolve(outcome);
      };
      const ask = (): void =>
        !launch.isWanted() || (mayGiveUp && (fruitless++ >= fruitlessMax || requests++ >= requestsMax))
          ? end('givenUp')
          : this.#send(request);
      const timer = setInterval(ask, repeatMs);
      this.#listeners.set(request.assignmentId, ({ rollout, stage, isDone, unavailable, isAlone, error }) => {
        if (rollout !== request.rollout || stage !== request.stage) return;
        mayGiveUp = isUrgent || (isAlone && stage === 'final');
        if (unavailable.length === 0) fruitless = 0;
        if (isDone) return end(error === undefined ? 'kept' : { error });
        const obstacle = unavailable.join(', ');
        // The wait for a volume is no progress, so the rollout's deadline ends it.
        if (obstacle === '') launch.onProgress(awaited);
        else if (obstacle !== lastObstacle)
          launch.onProgress(
            `the unavailable volume ${obstacle}, whose data must be kept before the new image starts`,
          );
        lastObstacle = obstacle;
      });
      ask();
    });
    return launch.waitFor(awaited, kept);
  }
}
