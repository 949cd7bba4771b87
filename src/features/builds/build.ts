// The leader's side of one build: one image for one architecture.
//
// B1. The state names the builder only so that peers let it download. Before a leader starts a build, it polls every candidate, and so finds the build that an
//     earlier leader started.
// B2. Candidates are the nodes that could run a waiting replica, since the builder gets its secrets. The build waits on the
//     leader for the first idle one. The node that built the service last is preferred for its cache, then that of a replica.
// B3. Another node takes over if the builder is down, or fails for a reason of its own.
// B4. The image of a privileged service or job has no base image that a developer pushed, and no cached layer. Any other build is
//     marked, also one that an earlier leader started, and is repeated once a privileged replica needs it.
// B5. Such an image is built on a trusted node, even one outside the placement.
// B6. A node runs one build for previews next to one for everything else, so a preview never delays production.

import { isOrionError } from '../../lib/errors.ts';
import { asService, jobNameOf } from '../../model/jobs/jobs.ts';
import type { Assignment, Node } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { meetsPlacement } from '../../model/scheduling/fit.ts';
import { diskProblem, isSchedulable } from '../../model/scheduling/node.ts';
import { mayEntrust, restrictsNodes, trustHint } from '../../model/security/node-trust.ts';
import { mayUseLayerCache } from '../../model/security/privileges.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import type { StoredImage } from '../../model/services/stored-image.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import {
  type BuildOrder,
  type BuildReport,
  type BuildStart,
  type BuildState,
  orderBuild,
} from '../../protocol/agent/builds.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { WithSecrets } from '../../server/dispatcher/secrets.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { View } from '../../server/state/view.ts';
import type { BuildCommand } from './schema.ts';

export interface BuildHost {
  readonly view: View;
  readonly agents: Agents;
  readonly withSecrets: WithSecrets;
  /** Resolves once a majority has all layers. Throws like `Archives.ensure`. */
  readonly ensureStored: (image: StoredImage) => Promise<void>;
  readonly propose: (command: BuildCommand) => Promise<unknown>;
}

type Target = Pick<Extract<BuildCommand, { kind: 'build.fail' }>, 'fence' | 'image' | 'arch'>;
export type Waiting = readonly [Assignment, ...Assignment[]];

/** B3. A build that crashes its node must not visit the whole cluster. */
const startsMax = 3;

export class Build {
  readonly #host: BuildHost;
  readonly #target: Target;
  /** B3: the failure of each node. */
  readonly #faults = new Map<string, string>();
  /** The nodes on which it was started, in order. */
  readonly #starts: string[] = [];
  #builder: string | undefined;
  /** B5: the last one that was sent. */
  #obstacle: string | undefined;
  /** B4. The node on which this leader started it for a privileged replica. */
  #privilegedOn: string | undefined;
  /** All builds of this leader. An agent's response does not count one that is about to start. */
  readonly #all: () => Iterable<Build>;
  /** B6. Whether its builder runs it as a build for previews. */
  #isPreview = false;
  #hasWaited = false;

  constructor(host: BuildHost, target: Target, all: () => Iterable<Build>) {
    this.#host = host;
    this.#target = target;
    this.#all = all;
  }

  /** Resolves with true once the result is committed. */
  async step(waiting: Waiting): Promise<boolean> {
    const node = this.#builder;
    if (node === undefined) return this.#choose(waiting);
    const state = await this.#poll(node, waiting);
    if (!mayEntrust(this.#host.view, node) && this.#isPrivileged(waiting)) {
      await this.drop(); // B5
      return false;
    }
    if (state?.kind === 'running') {
      await this.#record(node, waiting);
      return false;
    }
    const isDown = (this.#host.view.nodes.get(node)?.status.state ?? 'down') === 'down';
    if (state === undefined && !isDown) return false;
    if (state?.kind === 'built') return this.#complete(node, state.image, waiting);
    if (state?.kind === 'failed' && !state.isFaultOfNode) return this.#fail(node, state.message);
    if (state?.kind === 'failed') this.#faults.set(node, state.message);
    else this.#relay(waiting, `[orion] the build on ${node} was interrupted\n`);
    await this.drop();
    return false;
  }

  /** Cancels the build, or lets the builder discard its result. */
  async drop(): Promise<void> {
    if (this.#builder !== undefined) await this.#order(this.#builder, { kind: 'drop' });
    this.#builder = undefined;
  }

  async #choose(waiting: Waiting): Promise<boolean> {
    const { view } = this.#host;
    const isPrivileged = this.#isPrivileged(waiting);
    const needsTrust = isPrivileged && restrictsNodes(view);
    const able = [...view.nodes.values()]
      .filter((node) => this.#isCandidate(node, waiting, { isAnywhere: needsTrust }))
      .map(({ metadata }) => metadata.name);
    const candidates = able.filter((node) => !needsTrust || mayEntrust(view, node));
    if (this.#starts.length >= startsMax || (candidates.length === 0 && this.#faults.size > 0)) {
      const [node, message] = [...this.#faults][0] ?? [
        '',
        `the build was interrupted on ${this.#starts.join(', ')}: check the memory of these nodes`,
      ];
      return this.#fail(node, message);
    }
    if (candidates.length === 0 && able.length > 0) {
      this.#reportUntrusted(waiting, able);
      return false;
    }
    const polled = await Promise.all(
      candidates.map(async (node) => ({ node, state: await this.#poll(node, waiting) })),
    );
    this.#builder = polled.find(({ state }) => state !== undefined && state.kind !== 'absent')?.node; // B1
    if (this.#builder !== undefined) this.#isPreview = this.#runsAsPreview(waiting);
    const absent = polled.flatMap(({ node, state }) =>
      state?.kind === 'absent' ? [{ node, ...state }] : [],
    );
    if (absent.length === 0 || absent.length < candidates.length) return false;
    const idle = absent.filter(({ node, queued }) => queued === 0 && !this.#isTaken(node, waiting));
    const hasReplica = (node: string): number => Number(waiting.some(({ spec }) => spec.node === node));
    const [best] = idle.toSorted(
      (a, b) => b.cachedAtMs - a.cachedAtMs || hasReplica(b.node) - hasReplica(a.node),
    );
    const notice = this.#hasWaited ? '' : `[orion] waiting for other builds on ${candidates.join(', ')}\n`;
    if (best === undefined) this.#relay(waiting, notice);
    else await this.#start(best.node, waiting, isPrivileged);
    this.#hasWaited = best === undefined;
    return false;
  }

  async #start(node: string, waiting: Waiting, isPrivileged: boolean): Promise<void> {
    const { withSecrets } = this.#host;
    this.#builder = node;
    this.#isPreview = this.#runsAsPreview(waiting);
    await this.#record(node, waiting).catch((error: unknown) => {
      this.#builder = undefined;
      throw error;
    });
    this.#starts.push(node);
    const assigned = withSecrets(node, forBuilder(waiting[0]));
    this.#privilegedOn = isPrivileged ? node : undefined;
    const report = await this.#order(node, {
      kind: 'start',
      assigned,
      pushed: this.#pushedBases(isPrivileged),
      ...(isPrivileged && { isPrivileged }),
      ...(this.#isPreview && { isPreview: true }),
    });
    this.#relay(waiting, report?.output ?? '');
  }

  /** Whether only previews wait for the build (B6). */
  #runsAsPreview(waiting: Waiting): boolean {
    const { view } = this.#host;
    return waiting.every(({ spec }) => {
      const owner = view.services.get(spec.service) ?? view.table('job').get(jobNameOf(spec.service) ?? '');
      return owner !== undefined && isOfPreview(owner);
    });
  }

  #isTaken(node: string, waiting: Waiting): boolean {
    const isPreview = this.#runsAsPreview(waiting);
    return [...this.#all()].some((other) => other.#builder === node && other.#isPreview === isPreview);
  }

  /** B4. Programs with equal inputs share an image, so the inputs count as well as the programs that wait now. */
  #isPrivileged(waiting: Waiting): boolean {
    const privileges = Privileges.in(this.#host.view);
    return (
      !mayUseLayerCache(waiting[0].spec.workload) ||
      waiting.some(({ spec }) => privileges.of(privileges.ownerNamed(spec.service)) !== undefined)
    );
  }

  /** Reports to the waiting replicas that their image needs a trusted node (B5). */
  #reportUntrusted(waiting: Waiting, able: readonly string[]): void {
    const obstacle = `that needs a trusted node, and none with a container engine for ${this.#target.arch} is available; ${trustHint(able)}`;
    const output = obstacle === this.#obstacle ? '' : `[orion] the image is not built: ${obstacle}\n`;
    this.#obstacle = obstacle;
    for (const { metadata, spec } of waiting)
      this.#host.agents.send(spec.node, {
        type: 'build.progress',
        assignmentId: metadata.name,
        output,
        obstacle,
      });
  }

  /** Names the builder in the state, so that peers let it download (B1). */
  async #record(node: string, waiting: Waiting): Promise<void> {
    if (restrictsNodes(this.#host.view) && waiting.some(({ spec }) => spec.builder !== node))
      await this.#host.propose({ kind: 'build.assign', ...this.#target, node });
  }

  /** Lists the pushed base images. A privileged build gets none that a developer pushed (B4). */
  #pushedBases(isPrivileged: boolean): BuildStart['pushed'] {
    return [...this.#host.view.table('image').values()].flatMap(({ spec: { reference, variants } }) => {
      const variant = variants.find(({ arch }) => arch === this.#target.arch);
      if (reference === undefined || variant === undefined) return [];
      const { arch, config, layers, byDeveloper } = variant;
      return byDeveloper && isPrivileged ? [] : [{ reference, image: { arch, config, layers } }];
    });
  }

  /** Whether the node could run a waiting replica, since the builder gets its secrets (B2). */
  #isCandidate(node: Node, waiting: Waiting, { isAnywhere }: { readonly isAnywhere: boolean }): boolean {
    const { view } = this.#host;
    const { metadata, status } = node;
    if (status.state !== 'ready' || status.arch !== this.#target.arch || this.#faults.has(metadata.name))
      return false;
    if (!status.runtimes.includes('container')) return false;
    return waiting.some(({ spec }) => {
      if (spec.node === metadata.name) return true;
      const job = view.table('job').get(jobNameOf(spec.service) ?? '');
      const owner = job === undefined ? view.services.get(spec.service) : asService(job);
      return (
        owner !== undefined &&
        (isAnywhere || meetsPlacement(owner.spec, node)) &&
        isSchedulable(node, owner) &&
        diskProblem(node) === undefined
      );
    });
  }

  #order(node: string, order: BuildOrder): Promise<BuildReport | undefined> {
    return this.#host.agents.call(node, orderBuild, { image: this.#target.image, order });
  }

  async #poll(node: string, waiting: Waiting): Promise<BuildState | undefined> {
    const report = await this.#order(node, {
      kind: 'poll',
      service: waiting[0].spec.service,
      ...(this.#runsAsPreview(waiting) && { isPreview: true }),
    });
    if (report !== undefined && report.state.kind !== 'absent') this.#relay(waiting, report.output);
    return report?.state;
  }

  /** One replica of each service gets the output. Its progress defers the deadline of the rollout. */
  #relay(waiting: Waiting, output: string): void {
    const { view, agents } = this.#host;
    const reachable = waiting.filter(({ spec }) => view.nodes.get(spec.node)?.status.state === 'ready');
    const newest = reachable.toSorted(
      (a, b) => a.spec.revision - b.spec.revision || b.spec.index - a.spec.index,
    );
    if (this.#obstacle !== undefined) {
      this.#obstacle = undefined;
      for (const { metadata, spec } of reachable)
        agents.send(spec.node, { type: 'build.progress', assignmentId: metadata.name, output: '' });
    }
    for (const { metadata, spec } of new Map(newest.map((one) => [one.spec.service, one])).values())
      agents.send(spec.node, { type: 'build.progress', assignmentId: metadata.name, output });
  }

  async #complete(node: string, stored: StoredImage, [{ spec }]: Waiting): Promise<true> {
    const { arch } = this.#target;
    if (stored.arch !== arch)
      return this.#fail(
        node,
        `the image is for ${stored.arch}, but ${node} is ${arch}: check its base image`,
      );
    try {
      await this.#host.ensureStored(stored); // Full peers may evict the first layers of a slow upload.
    } catch (error) {
      if (!isOrionError(error, 'MISSING_ARCHIVE')) throw error;
      return this.#fail(
        node,
        'the peers did not keep all layers of the image: delete unused services or images',
      );
    }
    const { view } = this.#host;
    const isMarked =
      Privileges.in(view).isEnforced && this.#privilegedOn !== node && mayUseLayerCache(spec.workload); // B4
    await this.#host.propose({
      kind: 'build.complete',
      ...this.#target,
      node,
      stored,
      ...(isMarked && { byDeveloper: true }),
    });
    return true;
  }

  async #fail(node: string, message: string): Promise<true> {
    await this.#host.propose({ kind: 'build.fail', ...this.#target, node, message });
    return true;
  }
}

/** The replica without the variables, files and secrets that only its program needs. */
function forBuilder({ metadata, spec: { service, index, revision, workload } }: Assignment): Assigned {
  const { usedSecrets, files: _files, mountedFiles: _mountedFiles, ...rest } = workload;
  const needed = secretsOf(rest);
  const versions = Object.fromEntries(
    Object.entries(usedSecrets?.versions ?? {}).filter(([name]) => needed.has(name)),
  );
  const secrets = needed.size > 0 && { usedSecrets: { env: {}, files: [], versions, bytes: 0 } };
  return {
    assignmentId: metadata.name,
    service,
    index,
    revision,
    desired: 'running',
    workload: { ...rest, env: {}, ...secrets },
  };
}
