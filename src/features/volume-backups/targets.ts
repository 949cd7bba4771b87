// The leader's access to backup targets. Before any work at a target, callers use `reach` to find a node that
// sees it. That also gives a new target its identity (target-survey.ts), and records in its status which
// nodes miss it. Agents verify the identity again at each use (agent/volume-backups/identity.ts).
// Owns: the order of the surveys of each target, the node that its first test names, and which repositories are being checked.

import { OrionError } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import type { BackupTarget, Volume } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { backupUse } from '../../model/security/secret-uses.ts';
import { newestFirst, storedCopies } from '../../model/state-backups.ts';
import { repositoryOf } from '../../model/volumes/backups.ts';
import {
  hasBackupAt,
  identityRepository,
  isPath,
  passwordRepository,
  targetProblem,
} from '../../model/volumes/targets.ts';
import {
  checkBackups,
  listBackups,
  type Repository,
  sightBackupTarget,
  type Sighting,
  type SightManner,
  slotWait,
  type TargetPlace,
} from '../../protocol/agent/backup-orders.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import { same } from '../../server/state/same.ts';
import { backupLimits } from './limits.ts';
import {
  identityOf,
  nodesAllowedToOpen,
  type RepositoryFacts,
  sealedRepository,
  stateRepositoryName,
} from './repositories.ts';
import type { TargetReport, TargetTest, TestTargetBody } from './schema.ts';
import { type Found, hasFailed, survey, type Survey } from './target-survey.ts';
import { testTarget } from './target-test.ts';

export interface BackupTargetsOptions extends RepositoryFacts {
  readonly agents: Agents;
  readonly propose: (command: CommandBody) => Promise<unknown>;
}

type Miss = Omit<NonNullable<TargetReport['missingOn']>[number], 'node'>;

/** Nodes that are asked for one use. Only paths differ much between nodes. */
const nodesMax = { path: 8, remote: 3 };
/** Repositories that are searched for the backups of 0.3.0. */
const evidenceMax = 3;

export class BackupTargets {
  readonly #options: BackupTargetsOptions;
  /** By target. Two surveys at once could create two identities. */
  readonly #surveys = new Map<string, Promise<unknown>>();
  /** By target, during a test that names its only node. A backup may come first, and must not give it an identity elsewhere. */
  readonly #soleNodes = new Map<string, string>();
  /** By node and version of the target. Backups that are due together share one probe. */
  readonly #pendingProbes = new Map<string, Promise<Sighting>>();
  /** The locations of the repositories that `restic check` is reading. */
  readonly #checked = new Set<string>();

  constructor(options: BackupTargetsOptions) {
    this.#options = options;
  }

  /** The nodes that can run restic, by name. Trusted ones come first, since the chosen node gets the secrets of the target. */
  connected(): readonly string[] {
    const { view, agents } = this.#options;
    return namesOfNodes(view)
      .filter((node) => agents.isConnected(node))
      .toSorted()
      .toSorted((a, b) => Number(mayEntrust(view, b)) - Number(mayEntrust(view, a)));
  }

  /** The first of `nodes` that sees the target, which gets its identity if it has none. Rejects with the reason. */
  async reach(name: string, nodes: readonly string[]): Promise<string> {
    if (nodes.length === 0) throw new Error('no node is connected to run restic');
    await this.#inTurn(name, () => this.#identify(this.#target(name), nodes));
    const target = this.#target(name);
    const { node: only } = target.status.identity ?? {};
    if (only !== undefined && !nodes.includes(only))
      throw new Error(
        `only ${only} sees the backup target "${name}", and that node is not connected or lacks the data`,
      );
    const reasons = new Map<string, Miss | undefined>();
    for (const node of only === undefined ? this.#nodesToAsk(target, nodes) : [only]) {
      reasons.set(node, await this.#whyMissing(target, node));
      if (reasons.get(node) === undefined) break;
    }
    await this.#recordMissing(target, reasons, true);
    const [node, miss] = [...reasons].at(-1) ?? [];
    if (node !== undefined && miss === undefined) return node;
    const isMissing = [...reasons.values()].some((one) => one?.isFailure !== true);
    throw new Error(
      (isMissing ? targetProblem(this.#target(name)) : undefined) ?? `on ${node}, ${miss?.reason}`,
    );
  }

  /** Probes a target that has a problem again, and updates its status. */
  async review(name: string): Promise<void> {
    const { view } = this.#options;
    const connected = this.connected();
    if (connected.length === 0) return;
    if (this.#target(name).status.failure !== undefined) await this.test(this.#target(name));
    else await this.#inTurn(name, () => this.#identify(this.#target(name), connected)).catch(() => {}); // Its status has the reason.
    const target = this.#target(name);
    const reasons = new Map<string, Miss | undefined>();
    for (const { node } of target.status.missingOn ?? []) {
      if (view.nodes.get(node) === undefined) reasons.set(node, undefined);
      else if (connected.includes(node)) reasons.set(node, await this.#whyMissing(target, node));
    }
    await this.#recordMissing(target, reasons, false);
  }

  /**
   * The identity of what is at the target's location now, for `orion target accept`. A target of one node stays on that, unless
   * others see it now. Rejects with CONFLICT.
   */
  async replacementOf(
    target: BackupTarget,
    named: string | undefined,
  ): Promise<NonNullable<TargetReport['identity']>> {
    const { name } = target.metadata;
    const only = named ?? this.#options.view.nodes.get(target.status.identity?.node ?? '')?.metadata.name;
    const usual = this.#surveyOptions(target, only === undefined ? [] : [only], { isAccepted: true });
    if (only !== undefined && !usual.nodes.includes(only))
      throw new OrionError('CONFLICT', `The node "${only}" is not connected: see \`orion get nodes\`.`);
    const fresh = { ...usual, inherited: undefined, evidence: [] };
    const found = await this.#inTurn(name, () =>
      survey(only === undefined ? fresh : { ...fresh, nodes: [only], quorum: 1 }),
    );
    if (typeof found === 'string' || 'failure' in found) {
      const reason = typeof found === 'string' ? found : found.failure;
      throw new OrionError('CONFLICT', `The backup target "${name}" cannot be used: ${reason}.`);
    }
    if (only === undefined) return this.#identityOf(found);
    const wider = named === undefined ? await survey({ ...fresh, inherited: found.id }) : undefined;
    return typeof wider === 'object' && 'id' in wider && wider.seenBy.length >= usual.quorum
      ? this.#identityOf(wider)
      : { ...this.#identityOf(found), node: only };
  }

  /** Tests whether nodes can use the target now (target-test.ts). Its status keeps a failure until a test passes. */
  async test(tested: BackupTarget, manner: TestTargetBody = {}): Promise<TargetTest> {
    const { name } = tested.metadata;
    const sole = tested.status.identity === undefined ? manner.node : undefined;
    if (sole !== undefined) this.#soleNodes.set(name, sole);
    const result = await this.#test(tested, manner).finally(() => sole && this.#soleNodes.delete(name));
    const target = this.#target(name);
    const { identity, failure } = target.status;
    if (result.nodes.length > 0) {
      if (identity !== undefined && failure !== undefined) await this.#propose(tested, { identity });
    } else if (targetProblem(target) === undefined)
      await this.#propose(tested, { failure: result.problems.join(', and ') });
    return result;
  }

  #test(target: BackupTarget, { isNew = false, node: sole }: TestTargetBody): Promise<TargetTest> {
    const { view, agents } = this.#options;
    const { name } = target.metadata;
    const { identity } = target.status;
    const only = identity === undefined ? sole : identity.node;
    const nodes = this.#surveyOptions(target, only === undefined ? [] : [only]).nodes.filter(
      (one) => one === (only ?? one),
    );
    const isUser = ({ spec }: Volume): number => Number(spec.backup?.to === name);
    return testTarget({
      target,
      nodes,
      isNew,
      tryPassword: async (node, create) =>
        this.#sight(target, node, { create, isTest: true }, passwordRepository),
      volumes: [...view.table('volume').values()]
        .sort((a, b) => isUser(b) - isUser(a))
        .slice(0, backupLimits.testedRepositoriesMax)
        .map(({ metadata }) => metadata.name),
      identify: async () => {
        await this.#inTurn(name, () => this.#identify(this.#target(name), nodes, true));
        return this.#target(name).status.identity?.id;
      },
      sight: (node) => this.#sight(target, node, { ...this.#probeOptions(target), isTest: true }),
      open: async (node, volume) => {
        const repository = sealedRepository(this.#options, { node, target: name, volume });
        const listed = repository && (await agents.call(node, listBackups, { repository }, slotWait.query));
        return listed === undefined ? `${node} could not try the password: test it again` : listed.error;
      },
    });
  }

  /** Whether `restic check` is reading the repository. No backup may be removed there meanwhile. */
  isChecked(location: string): boolean {
    return this.#checked.has(location);
  }

  /** Runs `restic check`. Undefined if the agent has not responded. */
  async check(
    node: string,
    repository: Repository,
    subset: { readonly part: number; readonly parts: number } | undefined,
  ): Promise<{ readonly error?: string | undefined } | undefined> {
    this.#checked.add(repository.location);
    try {
      return await this.#options.agents.call(
        node,
        checkBackups,
        { repository, ...(subset && { subset }) },
        slotWait.background,
      );
    } finally {
      this.#checked.delete(repository.location);
    }
  }

  /** Proposes a change of the target's status, unless the status already has it. */
  async report(target: BackupTarget, report: TargetReport): Promise<void> {
    const { status } = this.#target(target.metadata.name);
    if (!same({ ...status, ...report }, status)) await this.#propose(target, report);
  }

  async #propose(
    { metadata: { name }, spec: { repository } }: BackupTarget,
    report: TargetReport,
  ): Promise<void> {
    await this.#options.propose({ kind: 'backupTarget.report', name, repository, report });
  }

  async #identify(target: BackupTarget, preferred: readonly string[], isTest = false): Promise<void> {
    const { view } = this.#options;
    const { name } = target.metadata;
    const { identity, problem } = target.status;
    if (identity !== undefined && identityOf(target, view) !== undefined) {
      if (problem !== undefined) await this.#propose(target, { identity }); // It is from before the identity.
      return;
    }
    const sole = this.#soleNodes.get(name);
    const usual = this.#surveyOptions(target, preferred, { isTest });
    const isOutdated = (): boolean =>
      this.#soleNodes.get(name) !== sole || identityOf(this.#target(name), view) !== undefined;
    const found = await survey({
      ...usual,
      ...(sole !== undefined && { nodes: [sole], quorum: 1 }),
      sight: (node, create) => usual.sight(node, create && !isOutdated()),
    });
    // A user has named its node or accepted it meanwhile.
    if (isOutdated()) return this.#identify(this.#target(name), preferred, isTest);
    if (typeof found === 'string' || 'failure' in found) {
      const reason = typeof found === 'string' ? found : found.failure;
      const field = typeof found === 'string' ? 'problem' : 'failure';
      // Reasons may have parts that differ each time, such as a port. So only a new hint is written.
      const isSame = target.status[field]?.split(/[(:]/, 1)[0] === reason.split(/[(:]/, 1)[0];
      if (!isSame) await this.report(target, { [field]: reason });
      throw new Error(`the backup target "${name}" cannot be used: ${reason}`);
    }
    const node = sole ?? (identity?.id === found.id ? identity.node : undefined);
    const reason = `only ${found.seenBy.join(', ')} sees its backups`;
    await this.report(target, {
      identity: { ...this.#identityOf(found), ...(node !== undefined && { node }) },
      missingOn: found.unconfirmedBy.map((one) => ({ node: one, reason })),
    });
  }

  #identityOf({ id, seenBy }: Found): NonNullable<TargetReport['identity']> {
    return { id, seenBy: [...seenBy], clusterId: this.#options.view.clusterId };
  }

  #surveyOptions(
    target: BackupTarget,
    preferred: readonly string[],
    manner: Omit<SightManner, 'create'> = {},
  ): Survey {
    const { view } = this.#options;
    const connected = this.connected();
    const nodes = [...new Set([...preferred, ...connected])].filter((node) => connected.includes(node));
    return {
      target: target.metadata.name,
      nodes: this.#nodesToAsk(target, nodes),
      quorum: isPath(target.spec.repository) && namesOfNodes(view).length >= 2 ? 2 : 1,
      inherited: target.status.identity?.id,
      evidence: this.#earlierBackups(target).map((one) => (node) => this.#findsBackup(node, target, one)),
      sight: (node, create) => this.#sight(target, node, { create, ...manner }),
    };
  }

  /** A look at a remote target needs its credentials, so beyond the first node, only trusted ones and those with its volumes get one. */
  #nodesToAsk({ metadata, spec }: BackupTarget, nodes: readonly string[]): readonly string[] {
    if (isPath(spec.repository)) return nodes.slice(0, nodesMax.path);
    const { view } = this.#options;
    const volumes = [...view.table('volume').values()].filter((one) => one.spec.backup?.to === metadata.name);
    const hasVolume = (node: string): boolean =>
      volumes.some((volume) => {
        const { node: owner = [], holders = [] } = volume.status;
        return nodesAllowedToOpen(view, [owner, holders].flat(), volume, metadata.name).includes(node);
      });
    return nodes
      .filter((node, at) => at === 0 || mayEntrust(view, node) || hasVolume(node))
      .slice(0, nodesMax.remote);
  }

  /** A few backups that are recorded at the target, with the names of their repositories. */
  #earlierBackups(
    target: BackupTarget,
  ): readonly { readonly volume: string; readonly snapshot?: string | undefined }[] {
    const { view } = this.#options;
    const ofVolumes = [...view.table('volume').values()]
      .filter((volume) => hasBackupAt(volume, target.metadata.name))
      .map(({ metadata, status }) => ({ volume: metadata.name, snapshot: status.backup?.snapshot }));
    const state = stateRepositoryName(view) ?? '';
    const hasState = newestFirst(view.table('backup').values())
      .flatMap(storedCopies)
      .some(({ location }) => location?.startsWith(`${repositoryOf(target, state)},`) === true);
    return [...ofVolumes.slice(0, evidenceMax), ...(hasState ? [{ volume: state }] : [])];
  }

  async #findsBackup(
    node: string,
    target: BackupTarget,
    { volume, snapshot }: { readonly volume: string; readonly snapshot?: string | undefined },
  ): Promise<boolean> {
    const repository = sealedRepository(this.#options, { node, target: target.metadata.name, volume });
    if (repository === undefined) return false;
    const listed = await this.#options.agents.call(node, listBackups, { repository }, slotWait.query);
    return listed?.snapshots.some((one) => one.snapshot === (snapshot ?? one.snapshot)) === true;
  }

  /** Looks at the repository of the identity, or with the target's password at that of the password. */
  async #sight(
    target: BackupTarget,
    node: string,
    manner: SightManner,
    repository: typeof identityRepository | typeof passwordRepository = identityRepository,
  ): Promise<Sighting> {
    const { agents, deliver } = this.#options;
    const place: TargetPlace = { location: repositoryOf(target, repository) };
    for (const field of ['credentials', 'password'] as const) {
      const name = target.spec[field];
      if (name === undefined || (field === 'password' && repository === identityRepository)) continue;
      const secret = deliver(node, backupUse(name));
      if (secret === undefined) return { error: `the secret "${name}" cannot be sent`, mountDepth: 0 };
      place[field] = { ...secret, name };
    }
    const response = await agents.call(node, sightBackupTarget, { place, ...manner }, slotWait.query);
    return response?.sighting ?? { error: noResponse, mountDepth: 0 };
  }

  #probeOptions({ status }: BackupTarget): SightManner {
    const isKnown = status.identity !== undefined;
    return { create: false, ...(isKnown && { isKnown }) };
  }

  async #whyMissing(target: BackupTarget, node: string): Promise<Miss | undefined> {
    const key = `${node} ${target.metadata.name} ${target.metadata.resourceVersion}`;
    const look =
      this.#pendingProbes.get(key) ??
      this.#sight(target, node, this.#probeOptions(target)).finally(() => this.#pendingProbes.delete(key));
    this.#pendingProbes.set(key, look);
    const sighting = await look;
    const { id, error = noResponse } = sighting;
    if (id === undefined) return { reason: error, ...(hasFailed(sighting) && { isFailure: true }) };
    return id === target.status.identity?.id
      ? undefined
      : { reason: `${target.spec.repository} has the identity of another target` };
  }

  /** `reasons`: by node; undefined for one that sees the target. A node keeps its first reason of a kind, so that retries write nothing. */
  async #recordMissing(
    seen: BackupTarget,
    reasons: ReadonlyMap<string, Miss | undefined>,
    isSearch: boolean,
  ): Promise<void> {
    const target = this.#target(seen.metadata.name);
    const { identity, missingOn: before = [] } = target.status;
    if (identity === undefined || identity.id !== seen.status.identity?.id) return;
    const isRecorded = (miss: Miss): boolean => miss.reason !== noResponse;
    const staying = before.filter(({ node, isFailure }) => {
      const miss = reasons.get(node);
      return miss === undefined ? !reasons.has(node) : !isRecorded(miss) || miss.isFailure === isFailure;
    });
    const added = [...reasons].flatMap(([node, miss]) =>
      miss === undefined || !isRecorded(miss) || staying.some((one) => one.node === node)
        ? []
        : Object.assign({ node }, miss),
    );
    const missingOn = [...staying, ...added];
    if (missingOn.length + before.length === 0) return;
    // The hint names a node of `seenBy`, so an earlier sighting must not outlast a search that has failed.
    const finders = [...reasons].flatMap(([node, reason]) => (reason === undefined ? node : []));
    const seenBy = isSearch && missingOn.length > 0 ? finders : identity.seenBy;
    await this.report(target, { missingOn, identity: { ...identity, seenBy } });
  }

  #target(name: string): BackupTarget {
    const target = this.#options.view.table('backupTarget').get(name);
    if (target === undefined) throw new Error(`the backup target "${name}" was deleted`);
    return target;
  }

  #inTurn<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
    const turn = (this.#surveys.get(name) ?? Promise.resolve()).then(work, work);
    this.#surveys.set(name, turn);
    return turn.finally(() => this.#surveys.get(name) === turn && this.#surveys.delete(name));
  }
}

const namesOfNodes = (view: RepositoryFacts['view']): readonly string[] =>
  workersOf(view.nodes.values()).map(({ metadata }) => metadata.name);
