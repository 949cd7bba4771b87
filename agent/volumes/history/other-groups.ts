// Lets a replica wait until the leader has had the data of its app kept that is outside of its own group
// (src/features/volumes/other-groups.ts).

import type { KeepProgress, KeepRequest } from '../../../src/protocol/agent/keeping.ts';
import type { Launch } from '../../replicas/step.ts';

const repeatMs = 1_000;
/** After so many requests in a row without a leader, or with an unavailable volume, an unattended start goes on. */
const fruitlessMax = 30;

const awaited = "a copy of its app's volumes from before the new image";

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
   * Resolves with whether the data is kept. It also ends when the replica is no longer wanted. `isUnattended`: only `pull: always` has
   * brought the image, as after a boot, and no old version runs meanwhile.
   */
  keep(
    launch: Launch,
    request: KeepRequest,
    { isUnattended }: { readonly isUnattended: boolean },
  ): Promise<boolean> {
    const kept = new Promise<boolean>((resolve) => {
      let fruitless = 0;
      let lastObstacle = '';
      const end = (isKept: boolean): void => {
        clearInterval(timer);
        this.#listeners.delete(request.assignmentId);
        resolve(isKept);
      };
      const ask = (): void =>
        !launch.isWanted() || (isUnattended && fruitless++ >= fruitlessMax)
          ? end(false)
          : this.#send(request);
      const timer = setInterval(ask, repeatMs);
      this.#listeners.set(request.assignmentId, ({ rollout, stage, isDone, unavailable }) => {
        if (rollout !== request.rollout || stage !== request.stage) return;
        if (unavailable.length === 0) fruitless = 0;
        if (isDone) return end(true);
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
