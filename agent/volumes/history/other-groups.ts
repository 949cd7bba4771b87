// Before a replica starts a new image, all volumes of its app must be kept, also those in other groups and on
// other nodes. The leader arranges that (src/features/volumes/other-groups.ts). This is the client: `keep`
// repeats the request until the leader reports that it is done.

import type { KeepProgress, KeepRequest } from '../../../src/protocol/agent/keeping.ts';
import type { Launch } from '../../replicas/step.ts';

const repeatMs = 1_000;
/**
 * An urgent start gives up after so many requests in a row without a leader, or with an unavailable volume.
 * That outlasts a failover.
 */
const stalledMax = 90;
/** It does so after this many in any case, since the disk of another node may hang. */
const requestsMax = 3_600;

const awaited = "a copy of its app's volumes from before the new image";

/** `unavailable`: the names of volumes, if the leader has reported any. */
const whyGivenUp = (unavailable: string): string =>
  unavailable === ''
    ? 'the other volumes of its app were not kept in time before a new image: see `orion status`, and try again'
    : `the data of ${unavailable} cannot be kept before a new image, since it is unavailable: see \`orion get volumes\`, and try again once it is back`;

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

  /**
   * Resolves when the data is kept, or with the reason why it is not, as for a replica that is no longer wanted.
   * `isUrgent`: no old version serves meanwhile, so the wait is bounded. The leader may report that, too.
   */
  keep(
    launch: Launch,
    request: KeepRequest,
    { isUrgent }: { readonly isUrgent: boolean },
  ): Promise<string | undefined> {
    const kept = new Promise<string | undefined>((resolve) => {
      let [requests, stalled] = [0, 0];
      let [mayGiveUp, lastObstacle] = [isUrgent, ''];
      const end = (problem: string | undefined): void => {
        clearInterval(timer);
        this.#listeners.delete(request.assignmentId);
        resolve(problem);
      };
      const ask = (): void =>
        !launch.isWanted() || (mayGiveUp && (stalled++ >= stalledMax || requests++ >= requestsMax))
          ? end(whyGivenUp(lastObstacle))
          : this.#send(request);
      const timer = setInterval(ask, repeatMs);
      this.#listeners.set(request.assignmentId, ({ rollout, stage, isDone, unavailable, isAlone, error }) => {
        if (rollout !== request.rollout || stage !== request.stage) return;
        mayGiveUp = isUrgent || (isAlone && stage === 'final');
        if (unavailable.length === 0) stalled = 0;
        if (isDone) return end(error);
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
