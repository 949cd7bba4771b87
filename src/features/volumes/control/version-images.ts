// Fetches the images that a restore with `--with-version` needs, while the app still runs, so that it is not
// stopped for a pull. operation-controller.ts keeps a `VersionImages` for each operation, and calls `advance`
// until all are fetched.

import { jobNameOf, serviceSpecOf } from '../../../model/jobs/jobs.ts';
import { isLive } from '../../../model/services/replica.ts';
import { usersOf } from '../../../model/volumes/operations.ts';
import { type VersionChange, versionChangesOf } from '../../../model/volumes/version-changes.ts';
import { withProgram } from '../../../model/volumes/versions.ts';
import type { Assigned } from '../../../protocol/agent/agent.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { imageNeededOn } from '../../prefetch/control/needed-image.ts';
import type { VolumeFacts } from './copies.ts';
import { isLost } from './failover-plan.ts';
import type { ImageProgress, ActiveOperation } from './operation-steps.ts';

/** Resolves with undefined if the agent does not respond, or once `signal` has aborted. */
export type FetchImage = (
  node: string,
  replica: Assigned,
  signal: AbortSignal,
) => Promise<{ readonly error?: string | undefined } | undefined>;

interface Options extends VolumeFacts {
  readonly fetchImage: FetchImage;
  readonly onError: (error: unknown) => void;
}

interface NeededImage {
  readonly node: string;
  readonly replica: Assigned;
}

/** A session may end during a call. */
const unansweredMax = 3;

/** The images of one operation, one after the other. */
export class VersionImages {
  readonly #options: Options;
  readonly #onChange: () => void;
  readonly #left: NeededImage[];
  readonly #closed = new AbortController();
  #unanswered = 0;
  #isFetching = false;
  #error: string | undefined;

  constructor(running: ActiveOperation, options: Options, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
    this.#left = neededImages(running, options);
  }

  /** Begins the next fetch, if its node is connected. */
  advance(): ImageProgress {
    const [next] = this.#left;
    if (this.#error !== undefined) return { error: this.#error };
    if (next === undefined) return 'fetched';
    if (!this.#isFetching && this.#options.states.current.has(next.node)) void this.#fetch(next);
    return this.#isFetching ? 'fetching' : 'waiting';
  }

  close(): void {
    this.#closed.abort();
  }

  async #fetch({ node, replica }: NeededImage): Promise<void> {
    const { fetchImage, onError } = this.#options;
    this.#isFetching = true;
    const response = await fetchImage(node, replica, this.#closed.signal).catch((error: unknown) => {
      onError(error);
      return undefined;
    });
    this.#isFetching = false;
    if (response === undefined && ++this.#unanswered < unansweredMax) return;
    const { error } = response ?? { error: 'the agent did not respond' };
    if (error === undefined) this.#left.shift();
    else
      this.#error = `${node} could not fetch the image of ${replica.service} that ran on this data: ${error}`;
    this.#onChange();
  }
}

const isJob = ({ name }: VersionChange): boolean => jobNameOf(name) !== undefined;

/** None if the volumes are lost: no app runs on them, and the registry may be waiting for its own restore. */
function neededImages({ step, volumes, to }: ActiveOperation, facts: VolumeFacts): NeededImage[] {
  const { view } = facts;
  const changes = step === 'preparing' ? versionChangesOf(volumes) : [];
  if (changes.length === 0 || volumes.every((one) => one.status.phase !== 'ready' || isLost(one, facts)))
    return [];
  const users = new Set(usersOf(volumes, rowsOf(view)).map(({ metadata }) => metadata.name));
  const nodesOf = (name: string): readonly string[] => (users.has(name) ? [to] : usualNodesOf(view, name));
  // A job runs the image of the service that names the same one.
  const followsService = (job: VersionChange): boolean =>
    changes.some((one) => !isJob(one) && one.program['image'] === job.program['image']);
  return changes
    .filter((change) => !isJob(change) || !followsService(change))
    .flatMap((change) =>
      nodesOf(change.name).flatMap((node) => {
        const replica = replicaOf(view, change, node, to);
        return replica === undefined ? [] : { node, replica };
      }),
    );
}

/** For a member that no volume ties to the target: the ready nodes on which it runs, or else one on which it has run. */
function usualNodesOf(view: View, name: string): readonly string[] {
  const isReady = (node: string): boolean => view.nodes.get(node)?.status.state === 'ready';
  const current = view
    .assignmentsOfService(name)
    .filter(isLive)
    .map(({ spec }) => spec.node)
    .filter(isReady);
  if (current.length > 0) return [...new Set(current)];
  const lastRun = view.runsOf(jobNameOf(name) ?? '').at(-1);
  const earlier =
    lastRun?.status.history.map(({ node }) => node) ??
    Object.keys(view.revisionsOf(name).at(-1)?.image?.nodes ?? {});
  return earlier.filter(isReady).slice(-1);
}

function replicaOf(view: View, change: VersionChange, node: string, to: string): Assigned | undefined {
  const { name, program, image, pushed, kept, replaces } = change;
  const job = view.table('job').get(jobNameOf(name) ?? '');
  const current = job === undefined ? view.services.get(name)?.spec : serviceSpecOf(job.spec);
  if (current === undefined || (image === undefined && current.image === program['image'])) return undefined;
  const source = {
    service: name,
    revision: replaces + 1,
    spec: withProgram(current, program),
    // As in the revision that the restore begins (../apply-version.ts).
    image: image && { ...image, nodes: image.digests.length === 0 ? { [to]: image.id } : {} },
    ...(pushed !== undefined && { pushed }),
    ...(kept !== undefined && { kept }),
  };
  return imageNeededOn(view, source, node);
}
