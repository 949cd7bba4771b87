// Asks registries for newer images, and proposes the findings that differ from the services' status. The
// leader does not contact a registry itself: it asks one agent for each service. The daily checks (watch.ts)
// and the routes call it.
// Owns: a cache of the digests that it has compared, and of their dates.

import type { Clock } from '../../lib/clock.ts';
import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { parseImageName } from '../../model/services/image-name.ts';
import { isLive } from '../../model/services/replica.ts';
import { checkRegistry, type FoundImage, type RegistryQuestion } from '../../protocol/agent/updates.ts';
import type { Propose } from '../../server/control/leader-loop.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { WithSecrets } from '../../server/dispatcher/secrets.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { same } from '../../server/state/same.ts';
import type { View } from '../../server/state/view.ts';
import { imageReplicaOf } from '../prefetch/control/plan.ts';
import { updateLimits } from './limits.ts';
import { commonVersion, findingForPolicy, findingForTag, type Lookup, type Lookups } from './offers.ts';
import type { Finding } from './schema.ts';
import { updateMode } from './state/facts.ts';
import { effectiveTagRange, versionGroupOf } from './state/shared-versions.ts';

export interface CheckParts {
  readonly view: View;
  readonly agents: Pick<Agents, 'call' | 'isConnected'>;
  readonly withSecrets: WithSecrets;
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
}

/** What to ask the registry of a service. */
interface Query extends Pick<RegistryQuestion, 'tag' | 'range'> {
  readonly service: Service;
  /** A check may ask twice, and remembers both responses. */
  readonly purpose: 'latest' | 'common' | 'named';
}

export interface CheckResult {
  /** One for each service, in their order. */
  readonly findings: readonly Finding[];
  /** What the searches have left out. It is not recorded. */
  readonly notes: readonly string[];
}

export class RegistryChecks {
  readonly #parts: CheckParts;
  /** The last responses of the registry, by revision. They save requests that count as pulls. */
  readonly #seen = new WeakMap<object, Partial<Record<Query['purpose'], FoundImage>>>();

  constructor(parts: CheckParts) {
    this.#parts = parts;
  }

  /** Checks each service by its `update` policy. Only changes are written to the log. */
  async check(term: number, services: readonly Service[]): Promise<CheckResult> {
    const { view, propose } = this.#parts;
    const apps = groupBy([...view.services.values()], appNameOf);
    const targets = services.map((service) => {
      const app = apps.get(appNameOf(service)) ?? [];
      return { service, group: versionGroupOf(app, service), range: effectiveTagRange(app, service) };
    });
    const latest = await this.#askAll(
      targets.map(({ service, range }) => ({ service, range, purpose: 'latest' })),
    );
    const narrowed = targets.flatMap(({ service, group, range }): Query | [] => {
      const common = commonVersion(group, latest)?.join('.');
      return range === undefined || common === undefined
        ? []
        : { service, range: `${range} <=${common}`, purpose: 'common' };
    });
    const lookups = new Map([...latest, ...(await this.#askAll(narrowed))]);
    const findings = targets.map(({ service, group }) =>
      findingForPolicy(rowsOf(view), group, service, lookups),
    );
    const changed = findings.flatMap((finding) => {
      const service = view.services.get(finding.service);
      if (service === undefined || updateMode(rowsOf(view), service) === 'off') return [];
      return findingToRecord(service, finding) ?? [];
    });
    if (changed.length > 0) await propose(term, { kind: 'update.found', fence: { term }, findings: changed });
    return { findings, notes: notesIn(latest) };
  }

  /** Looks up a tag for each service, and records nothing. */
  async lookUp(tags: ReadonlyMap<Service, string>): Promise<readonly Finding[]> {
    const { view } = this.#parts;
    const lookups = await this.#askAll(
      [...tags].map(([service, tag]) => ({ service, tag, purpose: 'named' })),
    );
    return [...tags.keys()].map((one) => findingForTag(rowsOf(view), one, lookups.get(one.metadata.name)));
  }

  async #askAll(queries: readonly Query[]): Promise<Lookups> {
    const lookups = new Map<string, Lookup>();
    const waiting = queries.values();
    const work = async (): Promise<void> => {
      for (const query of waiting) lookups.set(query.service.metadata.name, await this.#ask(query));
    };
    await Promise.all(Array.from({ length: updateLimits.parallelChecksMax }, work));
    return lookups;
  }

  async #ask({ service, purpose, ...wanted }: Query): Promise<Lookup> {
    const { view, agents, withSecrets } = this.#parts;
    const { metadata } = service;
    const [row, node] = [view.revisionsOf(metadata.name).at(-1), this.#nodeFor(service)];
    if (row === undefined || node === undefined)
      return { problem: 'no node that may ask its registry is connected' };
    const nodes = Object.keys(row.image?.nodes ?? {});
    const seen = this.#seen.get(row)?.[purpose];
    const question = {
      ...wanted,
      current: (row.image?.digests ?? []).map((one) => parseImageName(one).version),
      seen: seen?.digest,
      architectures: [...new Set(nodes.flatMap((one) => view.nodes.get(one)?.status.arch ?? []))],
      dates: seen?.dates ?? {},
      ...(view.level >= 6 && seen?.releaseNotes === undefined && { wantsNotes: true as const }),
    };
    const replica = withSecrets(node, imageReplicaOf(view, row, metadata.uid));
    const { found: response, error = `${node} does not respond` } =
      (await agents.call(node, checkRegistry, { replica, question })) ?? {};
    if (response === undefined) return { problem: error };
    const isCurrent = response.isCurrent ?? seen?.isCurrent === true;
    const found = { releaseNotes: seen?.releaseNotes, ...response, isCurrent };
    this.#seen.set(row, { ...this.#seen.get(row), [purpose]: found });
    return { found };
  }

  /**
   * Chooses the node that asks the registry. One that runs the service is preferred: it already has the
   * credentials, and has reached that registry.
   */
  #nodeFor({ metadata, spec }: Service): string | undefined {
    const { view, agents } = this.#parts;
    const own = view
      .assignmentsOfService(metadata.name)
      .filter(isLive)
      .map((one) => one.spec.node);
    const others = workersOf(view.nodes.values())
      .filter(({ status }) => status.runtimes.includes('container'))
      .map((one) => one.metadata.name)
      .filter((node) => spec.container?.credentials === undefined || mayEntrust(view, node));
    return [...own, ...others].find((node) => agents.isConnected(node));
  }
}

/**
 * The finding, unless the status has it already. A lasting problem is recorded only until it raises its alert, since its text may
 * differ each time.
 */
function findingToRecord(service: Service, finding: Finding): Finding | undefined {
  const { failedChecks = 0 } = service.status.update ?? {};
  const isNew =
    finding.problem === undefined
      ? changesOffer(service, finding)
      : failedChecks < updateLimits.failedChecksMax;
  return isNew ? finding : undefined;
}

/** Whether a check that has succeeded ends a problem, or has found other images than the status has. */
function changesOffer({ status: { update } }: Service, { available, higher }: Finding): boolean {
  if (update?.problem !== undefined) return true;
  const { since: _since, ...known } = update?.available ?? {};
  const { since: _found, ...knownHigher } = update?.higher ?? {};
  return !same([known, knownHigher], [available ?? {}, higher ?? {}]);
}

const notesIn = (lookups: Lookups): readonly string[] =>
  [...lookups].flatMap(([service, { found: { stray, unsearched } = {} }]) => {
    if (unsearched !== undefined) return `${service}: higher versions are unknown, because ${unsearched}`;
    return stray === undefined
      ? []
      : `${service}: the tag ${stray} is ignored, because its image is much older than a lower version`;
  });
