// Runs a build for each image and architecture that a replica waits for, and deletes built images that nothing names.

import type { Assignment } from '../../model/objects.ts';
import { isLive, isTrial } from '../../model/services/replica.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { builtImageName, unusedBuilds } from '../../server/state/apply/built-images.ts';
import type { RowChange } from '../../server/state/view.ts';
import { Build, type BuildHost } from './build.ts';

export class BuildController extends LeaderLoop {
  readonly #host: BuildHost;
  /** By image and architecture. */
  #builds = new Map<string, Build>();
  #hasChanged = false;

  constructor(host: BuildHost, onError: (error: unknown) => void) {
    super(onError);
    this.#host = host;
  }

  override start(term: number): void {
    super.start(term);
    this.#builds = new Map();
    this.#hasChanged = true;
  }

  onChanges(changes: readonly RowChange[]): void {
    this.#hasChanged ||=
      changes.some(({ after }) => after?.kind === 'Assignment' && isWaiting(after)) ||
      (this.#host.view.table('image').size > 0 && changes.some(mayFreeImage));
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    if (!this.#hasChanged && this.#builds.size === 0) return undefined;
    const prunes = this.#hasChanged && this.#hasUnused();
    this.#hasChanged = prunes; // Until the command has taken effect.
    const fence = { term };
    const builds = this.#builds;
    const wanted = new Map<string, [Assignment, ...Assignment[]]>();
    for (const replica of [...this.#host.view.assignments.values()].filter(isWaiting)) {
      if (this.#isSuperseded(replica)) continue;
      const { image = '' } = replica.spec.workload;
      const arch = this.#host.view.nodes.get(replica.spec.node)?.status.arch ?? '';
      const key = `${image} ${arch}`;
      if (!builds.has(key))
        builds.set(key, new Build(this.#host, { fence, image, arch }, () => builds.values()));
      if (wanted.has(key)) wanted.get(key)?.push(replica);
      else wanted.set(key, [replica]);
    }
    const step = async (key: string, build: Build): Promise<void> => {
      const waiting = wanted.get(key);
      if (waiting !== undefined && !(await build.step(waiting))) return;
      builds.delete(key);
      await build.drop();
    };
    return async () => {
      await Promise.all([...builds].map(([key, build]) => this.attempt(() => step(key, build))));
      if (prunes) await this.#host.propose({ kind: 'build.prune', fence });
    };
  }

  /** Whether a revision with another image has replaced that of the replica before its rollout was complete. */
  #isSuperseded({ spec }: Assignment): boolean {
    const { view } = this.#host;
    const service = view.services.get(spec.service);
    if (service === undefined || builtImageName(service.spec) === spec.workload.image) return false;
    const own = view.revisionsOf(spec.service).find(({ revision }) => revision === spec.revision);
    return spec.revision < service.status.revision && own?.result !== 'complete';
  }

  #hasUnused(): boolean {
    const { view } = this.#host;
    const services = [...view.services.values()];
    const revisions = services.flatMap(({ metadata }) => view.revisionsOf(metadata.name));
    return (
      unusedBuilds(view.table('image').values(), [...services, ...revisions, ...view.table('job').values()])
        .length > 0
    );
  }
}

export function isWaiting(replica: Assignment): boolean {
  const { workload, storedImage, buildFailure } = replica.spec;
  return (
    workload.dockerfile !== undefined &&
    (storedImage ?? buildFailure) === undefined &&
    (isLive(replica) || isTrial(replica))
  );
}

/** A new revision may evict an old one. */
function mayFreeImage({ before, after }: RowChange): boolean {
  if (before?.kind === 'Service')
    return after?.kind !== 'Service' || after.status.revision !== before.status.revision;
  return before?.kind === 'Job' ? before.spec.dockerfile !== undefined : after?.kind === 'Image';
}
