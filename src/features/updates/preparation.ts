// The leader's side of the steps of an update that agents carry out: fetching the images, the trial, and
// keeping the data. The controller creates a `Preparation` for each attempt at a step. Nothing here changes
// what the app runs, so a new leader can repeat it.

import type { Clock } from '../../lib/clock.ts';
import { until } from '../../lib/until.ts';
import type { AppMembers } from '../../model/apps.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { isLive } from '../../model/services/replica.ts';
import { isGood } from '../../model/services/revert.ts';
import { partsOfImage, activeUpdate } from '../../model/services/updates.ts';
import { holdersOf, type VolumeGroup } from '../../model/volumes/groups.ts';
import { isAnchored } from '../../model/volumes/policy.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { prefetchImage } from '../../protocol/agent/images.ts';
import { draftForUpdate, keepForUpdate, tryUpdate } from '../../protocol/agent/updates.ts';
import type { Propose } from '../../server/control/leader-loop.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { WithSecrets } from '../../server/dispatcher/secrets.ts';
import { editsOf } from '../../server/state/apply/rollout-keep.ts';
import { withResolvedImage } from '../../server/state/resolved-image.ts';
import { imageNeededOn } from '../prefetch/control/needed-image.ts';
import { imageReplicaOf } from '../prefetch/control/plan.ts';
import { isCopied, type VolumeFacts } from '../volumes/control/copies.ts';
import { unreportedNodes } from '../volumes/control/survivors.ts';
import { groupsOfApp, planRestore } from './control/way-back.ts';
import { obstacleInVersions } from './later-data.ts';
import { updateLimits } from './limits.ts';
import { keepsBeforeRollout } from './state/facts.ts';
import { pinOfUpdate } from './state/replicas.ts';
import { obstacleToTrial, trialNodes, trialWithNewImages, triedGroups } from './trial-plan.ts';

export interface PreparationParts extends VolumeFacts {
  readonly agents: Pick<Agents, 'call' | 'isConnected'>;
  readonly withSecrets: WithSecrets;
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly newId: () => string;
}

export interface Failure {
  readonly message: string;
  /** The new images are at fault: they have failed the trial. */
  readonly isRejected?: true;
}

/** Each step resolves with its failure, if any, and rejects once `signal` has aborted. */
export class Preparation {
  readonly #parts: PreparationParts;
  readonly #app: AppMembers;
  readonly #term: number;
  readonly #signal: AbortSignal;

  constructor(parts: PreparationParts, app: AppMembers, term: number, signal: AbortSignal) {
    this.#parts = parts;
    this.#app = app;
    this.#term = term;
    this.#signal = signal;
  }

  /** Fetches the new images and tries them, while the app runs (U2 of schema.ts). */
  async prepare(skipsTrial: boolean): Promise<Failure | undefined> {
    const targets = this.#app.services.filter((one) => activeUpdate(one)?.image !== undefined);
    const names = targets.map(({ metadata }) => metadata.name);
    const obstacle = skipsTrial ? undefined : obstacleToTrial(this.#app, names);
    if (obstacle !== undefined) return cannotTry(obstacle);
    for (const service of targets) {
      const message = await this.#fetch(service);
      if (message !== undefined) return { message };
    }
    return (skipsTrial ? undefined : await this.#runTrial()) ?? this.#draft();
  }

  /** Begins the slow copies of large volumes, so that the stopped app waits only for the latest changes. */
  async #draft(): Promise<Failure | undefined> {
    const { view, agents } = this.#parts;
    for (const { node, volumes: all } of groupsOfApp(view, this.#app)) {
      const volumes = all.filter(keepsBeforeRollout).map(({ metadata: { name, uid } }) => ({ name, uid }));
      if (volumes.length === 0) continue;
      const { error } = await this.#callAgent(node, (signal) =>
        agents.call(node, draftForUpdate, { volumes }, { signal }),
      );
      if (error !== undefined) return { message: `its data could not be kept: ${error}` };
    }
    return undefined;
  }

  /** Checks the kept data, and fetches the earlier images while the app runs. They may be gone, or the app may have moved. */
  async prepareUndo(keptAt: string | undefined): Promise<Failure | undefined> {
    const { view } = this.#parts;
    await this.#until(() => unreportedNodes(this.#parts).length === 0, updateLimits.reconnectMs);
    for (const group of groupsOfApp(view, this.#app)) {
      const plan = keptAt === undefined ? undefined : planRestore(this.#parts, group, keptAt, this.#app.name);
      const message =
        typeof plan === 'object' ? await obstacleInVersions(this.#parts, this.#app, plan) : undefined;
      if (message !== undefined) return { message };
    }
    for (const service of this.#app.services) {
      const revision = activeUpdate(service)?.returnsTo;
      const rows = view.revisionsOf(service.metadata.name);
      const row = rows.find((one) => one.revision === revision);
      for (const node of this.#nodesAfterUndo(service, keptAt)) {
        const replica = row && imageNeededOn(view, withResolvedImage(row, rows), node);
        const message = replica && (await this.#fetchOn(node, replica));
        if (message !== undefined) return { message };
      }
    }
    return undefined;
  }

  /** The node with its kept data, or else the connected ones that run it now. */
  #nodesAfterUndo({ metadata: { name } }: Service, keptAt: string | undefined): readonly string[] {
    const { view, agents } = this.#parts;
    const group = groupsOfApp(view, this.#app).find(({ users }) =>
      users.some((one) => one.metadata.name === name),
    );
    const plan =
      group && keptAt !== undefined ? planRestore(this.#parts, group, keptAt, this.#app.name) : undefined;
    if (typeof plan === 'object') return [plan.request.to];
    const nodes = new Set(
      view
        .assignmentsOfService(name)
        .filter(isLive)
        .map(({ spec }) => spec.node),
    );
    return [...nodes].filter((node) => agents.isConnected(node));
  }

  /** Keeps the data of the stopped app, before any new image starts (U3). */
  async keep(keptAt: string): Promise<Failure | undefined> {
    const { view, agents, clock } = this.#parts;
    // The data from before an update that has failed stays, too.
    const [since = keptAt] = this.#app.services
      .map(({ metadata }) => view.revisionsOf(metadata.name))
      .flatMap((rows) => (rows.slice(-1).every(isGood) ? [] : (rows.findLast(isGood)?.time ?? [])))
      .sort();
    for (const group of groupsOfApp(view, this.#app)) {
      const volumes = group.volumes
        .filter(keepsBeforeRollout)
        .map(({ metadata: { name, uid } }) => ({ name, uid }));
      if (volumes.length === 0) continue;
      const keep = {
        volumes,
        rollout: keptAt,
        since,
        edits: editsOf(view, group.users),
      };
      const ask = () =>
        this.#callAgent(group.node, (signal) => agents.call(group.node, keepForUpdate, { keep }, { signal }));
      let { error } = await ask();
      // After a change of the leader or a restart of an agent, the owner takes a moment to learn that a holder is ready.
      const endMs = clock.monotonicMs() + (holdersOf(group).length > 0 ? updateLimits.reconnectMs : 0);
      while (error !== undefined && clock.monotonicMs() < endMs) {
        await this.#until(() => false, updateLimits.keepAgainMs);
        ({ error } = await ask());
      }
      if (error !== undefined) return { message: `its data could not be kept: ${error}` };
      const isRestorable = (): boolean => typeof planRestore(this.#parts, group, keptAt) !== 'string';
      if (!(await this.#until(isRestorable, updateLimits.reconnectMs)))
        return { message: `no single node has kept all its data: ${keepHint(group)}` };
    }
    return undefined;
  }

  /** Brings the new image to the nodes that run the service. Returns why that failed. */
  async #fetch(service: Service): Promise<string | undefined> {
    const { view } = this.#parts;
    const { name } = service.metadata;
    const [row, exact] = [view.revisionsOf(name).at(-1), activeUpdate(service)?.image];
    if (row === undefined || exact === undefined) return undefined;
    const { name: repository, tag } = partsOfImage(exact);
    const bare = imageReplicaOf(
      view,
      { ...row, spec: { ...row.spec, image: `${repository}:${tag}` } },
      exact,
    );
    for (const node of new Set(
      view
        .assignmentsOfService(name)
        .filter(isLive)
        .map(({ spec }) => spec.node),
    )) {
      const message = await this.#fetchOn(node, { ...bare, pin: pinOfUpdate(exact) });
      if (message !== undefined) return message;
    }
    return undefined;
  }

  async #fetchOn(node: string, replica: Assigned): Promise<string | undefined> {
    const { agents, withSecrets } = this.#parts;
    const body = { replica: withSecrets(node, replica), isNeeded: true };
    const { error } = await this.#callAgent(node, (signal) =>
      agents.call(node, prefetchImage, body, { signal }),
    );
    return error === undefined
      ? undefined
      : `${node} could not fetch the image of ${replica.service}: ${error}`;
  }

  /**
   * Tries the candidate nodes in order, until one can run the trial. A node whose session ends meanwhile gets
   * a second attempt.
   */
  async #runTrial(): Promise<Failure | undefined> {
    const obstacles = new Map<string, string>();
    const candidates = (): readonly string[] =>
      trialNodes(this.#parts, this.#app).filter((one) => !obstacles.has(one));
    // A new leader would otherwise pass over a holder that has not reported yet.
    const haveNodesReported = (): boolean =>
      candidates().length > 0 && unreportedNodes(this.#parts).length === 0;
    await this.#until(haveNodesReported, updateLimits.reconnectMs);
    for (let [node] = candidates(); node !== undefined; [node] = candidates()) {
      const at = node;
      const hasReconnected = (): Promise<boolean> =>
        this.#until(
          () => this.#parts.agents.isConnected(at) && candidates().includes(at),
          updateLimits.reconnectMs,
        );
      const result =
        (await this.#tryOn(at)) ?? ((await hasReconnected()) ? await this.#tryOn(at) : undefined);
      const { failure, obstacle } = result ?? { obstacle: 'it does not respond' };
      if (obstacle === undefined)
        return failure === undefined ? undefined : { message: failure, isRejected: true };
      obstacles.set(at, `on ${at}, ${obstacle}`);
    }
    const anchored = anchoredVolumeNames(
      groupsOfApp(this.#parts.view, this.#app).flatMap(({ volumes }) => volumes),
    );
    const reasons = [...obstacles.values()].join('; ') || 'no trusted node with an engine has all its data';
    return cannotTry(
      anchored === ''
        ? reasons
        : `${reasons}; without a copy or \`cache: true\`, ${anchored} cannot be tried on another node`,
    );
  }

  /**
   * Runs the trial on `node`. `failure` blames the images, and `obstacle` means that it could not run.
   * Undefined if the node does not respond.
   */
  async #tryOn(
    node: string,
  ): Promise<Partial<Record<'failure' | 'obstacle', string | undefined>> | undefined> {
    const { view, agents, withSecrets } = this.#parts;
    const groups = groupsOfApp(view, this.#app);
    const obstacle = await this.#copyGroups(groups.filter((group) => group.node !== node));
    if (obstacle !== undefined) return { obstacle };
    const body = {
      services: trialWithNewImages(view, this.#app, node).map((one) =>
        Object.assign(one, {
          service: withSecrets(node, one.service),
          ...(one.running && { running: withSecrets(node, one.running) }),
        }),
      ),
      groups: triedGroups(view, this.#app),
    };
    const result = await agents.call(node, tryUpdate, body, { signal: this.#signal });
    this.#signal.throwIfAborted();
    return result;
  }

  /** Brings the holders up to date. Returns why that failed. */
  async #copyGroups(groups: readonly VolumeGroup[]): Promise<string | undefined> {
    for (const { volumes } of groups) {
      const name = volumes.find(isCopied)?.metadata.name;
      const obstacle = name === undefined ? undefined : await this.#copyVolume(name);
      if (obstacle !== undefined) return obstacle;
    }
    return undefined;
  }

  /**
   * Has the group of the volume copied, with retries: a busy database may outlast the pause of a copy, and
   * the next attempt has less to send.
   */
  async #copyVolume(name: string, attempt = 1): Promise<string | undefined> {
    const { view, propose, newId } = this.#parts;
    const id = newId();
    const status = () => view.table('volume').get(name)?.status;
    const isIdle = (): boolean => status()?.tasks?.some(({ kind }) => kind === 'copy') !== true;
    await this.#until(isIdle, updateLimits.copyMs);
    const { result } = await propose(this.#term, { kind: 'volume.startTask', name, id, task: 'copy' });
    if (result.kind === 'refused') return result.message;
    if (!(await this.#until(isIdle, updateLimits.copyMs))) return 'its copy took too long';
    const error = status()?.results?.find((one) => one.id === id)?.error;
    if (error === undefined) return undefined;
    return attempt < updateLimits.copyAttemptsMax
      ? this.#copyVolume(name, attempt + 1)
      : `its copy failed: ${error}`;
  }

  /** Calls an agent, and again if its session has ended meanwhile. */
  async #callAgent(
    node: string,
    call: (signal: AbortSignal) => Promise<{ readonly error?: string | undefined } | undefined>,
  ): Promise<{ readonly error?: string | undefined }> {
    const isConnected = (): boolean => this.#parts.agents.isConnected(node);
    for (
      let attempts = 0;
      attempts < 2 && (await this.#until(isConnected, updateLimits.reconnectMs));
      attempts++
    ) {
      const result = await call(this.#signal);
      if (result !== undefined) return result;
    }
    return { error: `the agent of ${node} does not respond` };
  }

  /** Polls until `holds` is true. Resolves with false after `timeoutMs`. */
  async #until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    const { clock } = this.#parts;
    const probe = (): boolean => {
      this.#signal.throwIfAborted();
      return holds();
    };
    return (await until(probe, { clock, timeoutMs, everyMs: updateLimits.pollMs })) ?? false;
  }
}

const cannotTry = (obstacle: string): Failure => ({
  message: `it cannot be tried (${obstacle}); --no-trial updates without a trial`,
});

const anchoredVolumeNames = (volumes: readonly Volume[]): string =>
  volumes
    .filter(isAnchored)
    .map(({ metadata }) => metadata.name)
    .join(', ');

function keepHint({ volumes }: VolumeGroup): string {
  const anchored = anchoredVolumeNames(volumes);
  return anchored === ''
    ? 'give each of its volumes a copy'
    : `give ${anchored} a copy or \`cache: true\`, or set \`keepBeforeRollout: 1\` for the other volumes, so that their node keeps them, too`;
}
