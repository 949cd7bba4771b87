// Which version of a service may run, and which one must. A version is known by its image.
//
// V1. No version starts on a volume on which a later one has run, unless an apply, an undo or a written `onFailure: revert` has asked
//     for it again.
// V2. Once the faults have ended, each replica of a service serves: in the version that is asked for, or else in the last complete one.
//     A service may wait if a broken version may have run on its data or its database, or for another service that waits.
//     With `recreate`, missing replicas also wait while a later version than the last complete one serves.
// V3. After the first deployment and after a fix, each replica serves in the version that the user has sent. No service may wait.

import type { Assignment, Service } from '../../../../src/model/objects.ts';
import type { RevisionRow } from '../../../../src/model/records.ts';
import { isStep } from '../../../../src/model/services/dependencies.ts';
import { conditionOf, isRevert, progressingType } from '../../../../src/model/services/progress.ts';
import type { RowChange, View } from '../../../../src/server/state/view.ts';
import { Violation } from '../../observation.ts';
import type { Program } from '../box.ts';
import type { WholeCluster } from '../cluster.ts';
import { stateOf, versionOf } from '../workload.ts';
import type { Server } from './projects.ts';
import type { AppSituation } from './situations.ts';

type Image = string | undefined;

const failures = {
  unpullable: 'rollouts failed by a pull',
  crashing: 'rollouts failed by a crash',
  deaf: 'rollouts failed by their deadline',
  good: undefined,
  slow: undefined,
} as const;

const works = ({ spec }: Pick<Service, 'spec'>): boolean => failures[versionOf(spec)] === undefined;

export class Versions {
  readonly #cluster: WholeCluster;
  /** The first and the last entry that made it the version of its service. */
  readonly #asked = new Map<Image, { readonly first: number; readonly last: number }>();
  /** By service, as the last entry left it. */
  readonly #services = new Map<string, Service>();
  /** By service with a volume: the version that last started on it, and the entry that had asked for that. */
  readonly #writers = new Map<string, { readonly image: Image; readonly entry: number }>();
  /** The versions that have started. */
  readonly #started = new Set<Image>();
  /** Versions that were free to start on a node that then went silent. */
  readonly #unknown = new Set<Image>();
  /** Replicas whose node went silent. */
  readonly #lost = new Set<string>();
  /** Uid and revision of each rollout that was counted as failed. */
  readonly #failed = new Set<string>();

  constructor(cluster: WholeCluster) {
    this.#cluster = cluster;
  }

  /** Each entry once, in order. */
  changed(changes: readonly RowChange[], entry: number): void {
    for (const { before, after } of changes) {
      if (after?.kind === 'Assignment' && mayHaveRun(after)) this.#unknown.add(after.spec.workload.image);
      if (after?.kind === 'Assignment' && after.status.state === 'lost') this.#lost.add(after.metadata.name);
      if (after?.kind !== 'Service') continue;
      const { image } = after.spec;
      const earlier = before?.kind === 'Service' ? before : undefined;
      if (earlier?.spec.image !== image && !isDefaultRevert(earlier, after))
        this.#asked.set(image, { first: this.#asked.get(image)?.first ?? entry, last: entry });
      this.#services.set(after.metadata.name, after);
      if (earlier !== undefined) this.#countFailure(earlier, after);
    }
  }

  /** V1. Throws a {@link Violation}. */
  started({ assigned: { assignmentId, service, workload } }: Program): void {
    const { situations } = this.#cluster;
    const { image } = workload;
    const current = this.#services.get(service);
    if (current?.spec.image !== image && current && conditionOf(current, progressingType)?.status === 'False')
      situations.add('starts of an earlier version after a failed rollout');
    this.#started.add(image);
    if (workload.volumes === undefined) return;
    const { first = 0, last = 0 } = this.#asked.get(image) ?? {};
    const writer = this.#writers.get(service);
    if (writer !== undefined && last < writer.entry)
      throw new Violation(`older version: ${assignmentId} starts ${image} on the data of ${writer.image}`);
    if (first < (this.#asked.get(writer?.image)?.first ?? 0))
      situations.add('starts on data of a newer version, after a revert or undo');
    this.#writers.set(service, { image, entry: last });
  }

  /** V2: the first service that does not run as it must, in a few words. */
  obstacle(view: View): string | undefined {
    for (const service of view.services.values()) {
      if (isStep(service.spec) || this.#mayWait(service, view)) continue;
      const serving = this.#servingOf(service);
      if (serving.length < service.spec.replicas && this.#servesAlone(service, serving, view)) continue;
      const text = this.#shortfall(
        service,
        view,
        this.#isBlocked(service, view) ? undefined : service.spec.image,
      );
      if (text !== undefined) return text;
    }
    return undefined;
  }

  /** V3: the first of `servers` that does not run as it must, in a few words. */
  undeployed(servers: readonly Server[], view: View): string | undefined {
    for (const { name, image } of servers) {
      const service = view.services.get(name);
      const text = service === undefined ? `${name} does not exist` : this.#shortfall(service, view, image);
      if (text !== undefined) return text;
    }
    return undefined;
  }

  /** Counts how V2 was met. */
  countOutcomes(view: View): void {
    for (const service of view.services.values()) {
      if (isStep(service.spec) || !this.#isBlocked(service, view)) continue;
      if (this.#servingOf(service).length > 0)
        this.#count('services that served in the end, though their rollout had failed');
      else if (this.#hasTouchedData(service, view))
        this.#count('services that waited in the end, because of their data');
    }
  }

  /** Undefined if exactly one program serves for each index, in the version `image` if that is given. */
  #shortfall(service: Service, view: View, image: Image): string | undefined {
    const { metadata, spec } = service;
    const serving = this.#servingOf(service);
    const fitting = serving.filter(
      ({ assigned }) => image === undefined || assigned.workload.image === image,
    );
    const indexes = new Set(fitting.map(({ assigned }) => assigned.index));
    if (indexes.size === spec.replicas && serving.length === spec.replicas) return undefined;
    return `${metadata.name} serves with ${indexes.size} of ${spec.replicas} replicas; ${stateOf(service, view)}`;
  }

  /** Its version is broken or missed its deadline on a silent node, or it waits for such a one, or for a step that was interrupted. */
  #isBlocked(service: Service, view: View): boolean {
    const isInterrupted =
      isStep(service.spec) &&
      view
        .assignmentsOfService(service.metadata.name)
        .some(({ status }) => ['EXIT_UNKNOWN', 'STOPPED'].includes(status.reason ?? ''));
    const failure = service.status.fallback?.failure;
    return (
      !works(service) ||
      (failure?.reason === 'DeadlineExceeded' && this.#lost.has(failure.replica)) ||
      isInterrupted ||
      dependenciesOf(service, view).some((one) => this.#isBlocked(one, view))
    );
  }

  /** The last complete version could start only after working replicas have stopped. */
  #servesAlone(service: Service, serving: readonly Program[], view: View): boolean {
    const { revision = 0 } = lastComplete(service, view) ?? {};
    return (
      service.spec.rollout?.strategy === 'recreate' &&
      this.#isBlocked(service, view) &&
      serving.some(({ assigned }) => assigned.revision > revision)
    );
  }

  #mayWait(service: Service, view: View): boolean {
    if (!this.#isBlocked(service, view)) return false;
    const complete = lastComplete(service, view);
    if (complete === undefined || this.#hasTouchedData(service, view)) return true;
    return dependenciesOf(service, view).some((one) => !isStep(one.spec) && this.#mayWait(one, view));
  }

  #hasTouchedData(service: Service, view: View): boolean {
    const { metadata, spec } = service;
    const complete = lastComplete(service, view);
    if (complete === undefined) return false;
    if (spec.volumes === undefined) return this.#hasTouchedDatabase(service, complete, view);
    const later = view.revisionsOf(metadata.name).filter(({ revision }) => revision > complete.revision);
    return (
      this.#writers.get(metadata.name)?.image !== complete.spec.image ||
      later.some((row) => this.#unknown.has(row.spec.image))
    );
  }

  /** Whether a version of the service or of its step, asked for after the revision `complete`, may have run next to its database. */
  #hasTouchedDatabase(service: Service, complete: RevisionRow, view: View): boolean {
    const dependencies = dependenciesOf(service, view);
    if (dependencies.every(({ spec }) => spec.volumes === undefined)) return false;
    return [service, ...dependencies.filter(({ spec }) => isStep(spec))]
      .flatMap(({ metadata }) => view.revisionsOf(metadata.name))
      .filter(({ index, spec }) => index > complete.index && spec.image !== complete.spec.image)
      .some(({ spec }) => this.#started.has(spec.image) || this.#unknown.has(spec.image));
  }

  #servingOf({ metadata }: Service): readonly Program[] {
    return this.#cluster.agents
      .flatMap(({ box }) => [...box.programs.values()])
      .filter(({ assigned, isReady }) => isReady && assigned.service === metadata.name);
  }

  /** `before` has the version that failed, also if the entry reverts it. */
  #countFailure(before: Service, after: Service): void {
    const progressing = conditionOf(after, progressingType);
    const key = `${before.metadata.uid} ${before.status.revision}`;
    const cause = failures[versionOf(before.spec)];
    if (progressing?.status !== 'False' || cause === undefined || this.#failed.has(key)) return;
    this.#failed.add(key);
    this.#count(isStep(before.spec) ? 'rollouts failed by a step' : cause);
    this.#count(
      isRevert(progressing) ? 'failed rollouts that were reverted' : 'failed rollouts that stopped',
    );
  }

  #count(situation: AppSituation): void {
    this.#cluster.situations.add(situation);
  }
}

function isDefaultRevert(before: Service | undefined, after: Service): boolean {
  const progressing = conditionOf(after, progressingType);
  return progressing !== undefined && isRevert(progressing) && before?.spec.rollout?.onFailure === undefined;
}

const mayHaveRun = ({ spec, status }: Assignment): boolean => status.state === 'lost' && spec.held !== true;

const lastComplete = ({ metadata }: Service, view: View): RevisionRow | undefined =>
  view.revisionsOf(metadata.name).findLast(({ result }) => result === 'complete');

const dependenciesOf = ({ spec }: Service, view: View): readonly Service[] =>
  (spec.dependsOn ?? []).flatMap((name) => view.services.get(name) ?? []);
