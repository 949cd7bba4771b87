// Replica steps that the workload's runtime carries out.

import { until } from '../../src/lib/until.ts';
import { failureIf, type ReplicaStep } from '../replicas/step.ts';
import type { ContainerRuntime } from './containers/container-runtime.ts';
import type { Runtimes } from './runtimes.ts';

const wantedPollMs = 250;

/** Pulls the image. It has no teardown: replicas share images. */
export const imageStep = (runtimes: Runtimes): ReplicaStep => ({
  name: 'image',
  async run({ replica: { assigned }, isWanted, onProgress, waitFor }) {
    if (assigned.mustNotRestart === true)
      return failureIf(
        'IMAGE_FAILED',
        `a later image has run on its data, so this one does not start again: see \`orion why ${assigned.service}\``,
      );
    const pull = runtimes[assigned.workload.runtime].obtain?.(assigned, isWanted, (amount) =>
      onProgress(amount && `its image: ${amount}`),
    );
    return pull && failureIf('IMAGE_FAILED', await waitFor('its image', pull));
  },
});

/** Waits for the containers whose namespaces it shares. */
export const namespaceStep = (runtimes: Runtimes): ReplicaStep => ({
  name: 'namespaces',
  run({ replica: { assigned }, isWanted, waitFor }) {
    const awaited = (): string | undefined => runtimes[assigned.workload.runtime].startBlocker?.(assigned);
    const wait = async (): Promise<void> => {
      await until(() => awaited() === undefined || !isWanted());
    };
    const what = awaited();
    return what === undefined ? undefined : waitFor(what, wait());
  },
});

/** Fails while the server of a share does not respond. It precedes the turn to start, so it holds up no other replica. */
export const shareStep = (container: Pick<ContainerRuntime, 'probeShares'>): ReplicaStep => ({
  name: 'shares',
  run({ replica: { assigned }, isWanted, waitFor }) {
    if (assigned.workload.container?.shares === undefined) return undefined;
    const unwanted = new AbortController();
    const poll = setInterval(() => isWanted() || unwanted.abort(), wantedPollMs);
    return waitFor('its shares', container.probeShares(assigned, unwanted.signal))
      .catch((error: unknown) => {
        if (!unwanted.signal.aborted) throw error;
      })
      .finally(() => clearInterval(poll));
  },
});

/** Writes settings as files. They are never removed; replicas/workload-files.ts explains why. */
export const filesStep = (runtimes: Runtimes): ReplicaStep => ({
  name: 'files',
  run: async ({ replica: { assigned } }) =>
    failureIf('FILE_FAILED', await runtimes[assigned.workload.runtime].writeFiles?.(assigned)),
});

/** Creates the run file. Its teardown also frees what the start itself created: cgroup or container, and secret files. */
export const runtimeStep = (runtimes: Runtimes): ReplicaStep => ({
  name: 'runtime',
  run: ({ replica: { assigned } }) => runtimes[assigned.workload.runtime].prepare(assigned),
  teardown(assigned, cause) {
    const runtime = runtimes[assigned.workload.runtime];
    if (cause === 'ended') runtime.release(assigned);
    if (cause === 'removed') runtime.remove(assigned);
  },
});
