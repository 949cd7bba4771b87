// The part of `orion start` that only a Compose file needs: an import that knows the cluster, and the protection of its data.

import { networkInterfaces } from 'node:os';
import type { OrionClient } from '../../../client/index.ts';
import type { ComposeDraft } from '../../../importing/compose/compose.ts';
import type { LoadOptions } from '../../../importing/compose/load/project.ts';
import type { Cluster } from '../../../importing/compose/translate/app.ts';
import type { Protection } from '../../../importing/compose/translate/storage.ts';
import { lossesText, variablesFor } from '../../../importing/losses.ts';
import {
  type Candidate,
  candidatesOf,
  mayBeCopied,
  planProtection,
  type ProtectionPlan,
} from '../../../importing/protection.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import type { Manifest } from '../../../model/command.ts';
import { clusterSizeOf, dataFactsOf, dataLevel, nodeLabel } from '../../../model/data-facts.ts';
import { asService } from '../../../model/jobs/jobs.ts';
import { stackFactsOf } from '../../../model/network/stack-facts.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import { isWithin } from '../../../model/security/privileges.ts';
import type { Survey } from '../../../model/volumes/conversion-schema.ts';
import { describeHolder } from '../../../platform/net/port-holder.ts';
import { lineOf } from '../../../project/import/command-line.ts';
import { importCompose } from '../../../project/import/compose/compose.ts';
import { localDisk } from '../../../project/import/compose/local-disk.ts';
import { blocksFailover } from '../../../views/apps/survival.ts';
import { printable } from '../../../views/text.ts';
import { agrees, confirm } from '../../confirm.ts';
import { listIfKnown } from '../../connection/endpoints.ts';
import { readStackSource } from '../../connection/stack-source.ts';
import type { Context } from '../../context.ts';
import { isTerminal } from '../../is-terminal.ts';
import { LiveLines } from '../../output/live-lines.ts';
import type { TableStyle } from '../../output/table.ts';
import { followConversion, readAppStatus } from './protect/progress.ts';
import { suggestSync } from './protect/suggest-sync.ts';
import { commentOn, editsOf, emptySurvey, nodeWithData, surveyOn } from './protect/survey.ts';
import { renderPlan } from './protect/table.ts';
import { readLosses } from './read-losses.ts';
import { awaitLevel } from './rising-level.ts';
import { storeValues } from './stored-values.ts';

export interface ComposeRequest {
  readonly paths: readonly string[];
  readonly options: LoadOptions;
  readonly protect: boolean;
  readonly move: boolean;
  readonly yes: boolean;
}

export interface Terminal {
  readonly context: Context;
  readonly say: (text: string) => void;
  readonly style: TableStyle;
}

interface ClusterState {
  readonly cluster: Cluster;
  readonly nodes: readonly Node[];
  readonly volumes: readonly Volume[];
  readonly localNode: string | undefined;
  readonly level: number;
}

/** The user has stopped waiting for a conversion, which continues. */
export class Detached extends Error {}

export class ComposeStart {
  draft: ComposeDraft;
  readonly #client: OrionClient;
  readonly #request: ComposeRequest;
  readonly #terminal: Terminal;
  #state: ClusterState;
  #protection: Protection;
  #plan: ProtectionPlan | undefined;

  private constructor(client: OrionClient, request: ComposeRequest, terminal: Terminal, state: ClusterState) {
    this.#client = client;
    this.#request = request;
    this.#terminal = terminal;
    this.#state = state;
    this.#protection = {
      isAsked: request.protect,
      localNode: state.localNode,
      command: protectCommandOf(request),
    };
    this.draft = this.#import({});
  }

  static async read(client: OrionClient, request: ComposeRequest, terminal: Terminal): Promise<ComposeStart> {
    if (request.protect) await awaitLevel(client, dataLevel);
    return new ComposeStart(client, request, terminal, await readCluster(client));
  }

  /** The same command with `--protect`. */
  get protectCommand(): string {
    return protectCommandOf(this.#request);
  }

  /** The node on which new directories of the app must be, because it has their files. */
  get bindTo(): string | undefined {
    const { cluster, localNode } = this.#state;
    const written = this.draft.data.paths.filter(({ isWritable, isMounted }) => isWritable && !isMounted);
    if (cluster.data === undefined || written.length === 0) return undefined;
    if (this.#plan?.node !== undefined) return this.#plan.node;
    const { name, data } = this.draft;
    // An empty directory may just as well start on the node that the app has.
    const isElsewhere = cluster.data.services.some(
      ({ app, node }) => app === name && node !== undefined && node !== localNode,
    );
    const isHere =
      (!isElsewhere && written.some(({ isInProject }) => isInProject)) ||
      (data.isNew ? data.paths : written).some(({ path }) => localDisk().contentAt(path) === 'files');
    return isHere && cluster.localNodes.kind === 'some' ? localNode : undefined;
  }

  /** Plans the protection of the data, and changes nothing. `draft` is final afterwards. */
  async plan(): Promise<void> {
    await this.#awaitConversion();
    const { protect, move } = this.#request;
    if (this.#state.cluster.data === undefined && (protect || move))
      throw new OrionError('CONFLICT', '--protect needs feature level 4: see `orion cluster status`.');
    if (await this.#acceptsOffer()) this.draft = this.#import({ isAsked: true });
    if (move && !this.draft.data.isProtected) throw new OrionError('USAGE', '--move needs --protect');
    if (this.draft.data.isProtected) {
      this.#plan = await this.#planProtection();
      const { fates, conversions } = this.#plan;
      this.draft = this.#import({ fates, filled: new Set(conversions.map(({ volume }) => volume)) });
    }
    this.draft = { ...this.draft, notes: [...this.draft.notes, ...(await this.#notesOnEdits())] };
  }

  /** Asks for confirmation, stores secrets and settings, and converts the data. `dryRun` throws if the cluster would refuse it. */
  async prepare(manifests: readonly Manifest[], dryRun: () => Promise<unknown>): Promise<void> {
    const [client, { context, say, style }] = [this.#client, this.#terminal];
    const { draft } = this;
    const plan = this.#plan;
    await this.#confirmLosses(manifests);
    const { nodes, level } = this.#state;
    const suggestion = this.#protection.isAsked ? suggestSync(draft, nodes, level) : undefined;
    if (suggestion !== undefined) say(printable(suggestion));
    if (plan !== undefined && plan.rows.length > 0) {
      say(renderPlan(plan, { isRunning: !draft.data.isNew, isSecure: this.#state.cluster.isSecure }, style));
      const asks = plan.conversions.length > 0 || (this.#request.protect && plan.hasChoices);
      if (asks && !this.#request.yes) await confirm(context, `this protects ${draft.name} as shown`);
    }
    await storeValues(client, draft, { env: context.env, say, dryRun });
    await this.#labelNode();
    if (plan?.node === undefined || plan.conversions.length === 0) return;
    await dryRun();
    const { id } = await client.convert(draft.name, { node: plan.node, volumes: [...plan.conversions] });
    await this.#follow(
      id,
      plan.conversions.map(({ volume }) => volume),
    );
  }

  /** The draft with `failover: auto`, if manual failover is the applied app's only lasting obstacle and its file sets no `failover`. */
  async withFailover(): Promise<ComposeDraft | undefined> {
    if (!this.draft.data.isProtected) return undefined;
    const { obstacles } = (await readAppStatus(this.#client, this.draft.name)).status;
    if (obstacles.some(blocksFailover)) return undefined;
    const automatic = this.#import({ isAutomatic: true });
    return settingsOf(automatic) === settingsOf(this.draft) ? undefined : automatic;
  }

  async #confirmLosses(manifests: readonly Manifest[]): Promise<void> {
    const { name: app, stored, unset, data } = this.draft;
    const { context, say } = this.#terminal;
    const deployed = { app, stored, manifests, unset, converted: data.converted };
    const losses = await readLosses(this.#client, deployed, context.env);
    if (losses.length === 0) return;
    say(`warning: ${lossesText(losses).split('\n').map(printable).join('\n')}`);
    if (this.#request.yes) return;
    const names = variablesFor(losses).map((one) => one.split('=')[0]);
    say(
      names.length === 0
        ? 'To keep them, correct the file, or start it from the directory that has them.'
        : `To keep them, set ${names.join(', ')} in .env, or name their file with --env-file FILE.`,
    );
    await confirm(context, `this changes ${app} as shown`);
  }

  #import(decided: Partial<Protection>): ComposeDraft {
    this.#protection = { ...this.#protection, ...decided };
    const { paths, options } = this.#request;
    return importCompose(paths, options, { ...this.#state.cluster, protection: this.#protection });
  }

  /** Waits for a conversion that an earlier command has begun. */
  async #awaitConversion(): Promise<void> {
    const filled = this.#state.volumes.filter(
      ({ status }) => status.operation?.conversion?.app === this.draft.name,
    );
    const id = filled[0]?.status.operation?.id;
    if (id === undefined) return;
    await this.#follow(
      id,
      filled.map(({ metadata }) => metadata.name),
    );
    this.#state = await readCluster(this.#client);
    this.draft = this.#import({});
  }

  async #follow(id: string, volumes: readonly string[]): Promise<void> {
    if (!(await followConversion(this.#client, { id, volumes }, this.#terminal.context.stderr)))
      throw new Detached();
  }

  async #acceptsOffer(): Promise<boolean> {
    const { name, data } = this.draft;
    const { context } = this.#terminal;
    const hasData = data.engineVolumes.size > 0 || data.paths.some(({ isWritable }) => isWritable);
    const isOpen = data.isNew && data.isOpen && hasData && !this.#request.yes;
    if (!isOpen || !isTerminal(context.stdin) || !isTerminal(context.stderr)) return false;
    return agrees(
      context,
      `Protect ${name}? Its data then becomes volumes with copies on other nodes, as with --protect. [y/N] `,
    );
  }

  async #planProtection(): Promise<ProtectionPlan> {
    const { cluster, localNode } = this.#state;
    const facts = cluster.data ?? { keepsQuorum: false, services: [], volumes: [] };
    const { draft: project } = this;
    const candidates = candidatesOf(project, facts).map((one) =>
      Object.assign(one, { disk: project.data.diskOf(one.volume) }),
    );
    const own = facts.services.find(({ app, node }) => app === project.name && node !== undefined)?.node;
    const { node, survey } = await this.#survey(candidates, own ?? localNode);
    const isElsewhere = cluster.localNodes.kind !== 'all' && (node === undefined || node !== localNode);
    const hasFilesElsewhere = (path: string): boolean =>
      isElsewhere &&
      (localNode !== undefined || isWithin(path, [project.directory])) &&
      localDisk().contentAt(path) === 'files';
    const isMove = this.#request.move;
    return planProtection(candidates, { project, facts, node, survey, isMove, hasFilesElsewhere });
  }

  async #survey(
    candidates: readonly Candidate[],
    known: string | undefined,
  ): Promise<{ readonly node: string | undefined; readonly survey: Survey }> {
    const { nodes, localNode } = this.#state;
    if (candidates.length === 0) return { node: known, survey: emptySurvey };
    try {
      const node = known ?? (await nodeWithData(this.#client, nodes, candidates));
      const lines = new LiveLines(this.#terminal.context.stderr);
      return {
        node,
        survey: node === undefined ? emptySurvey : await surveyOn(this.#client, node, candidates, lines),
      };
    } catch (error) {
      if (!isOrionError(error, 'FORBIDDEN')) throw error;
      // Compose has filled no volume for a project that is started from another machine.
      const needed = candidates.find(
        (one) => mayBeCopied(one) && (one.source.kind !== 'docker' || localNode !== undefined),
      );
      if (needed === undefined) return { node: known, survey: emptySurvey };
      throw new OrionError(
        'FORBIDDEN',
        `--protect reads ${needed.title} on a node. This needs the role admin.`,
      );
    }
  }

  async #notesOnEdits(): Promise<ComposeDraft['notes']> {
    const { data } = this.draft;
    const own = this.#state.volumes.filter(({ metadata }) => data.volumes.has(metadata.name));
    return (await editsOf(this.#client, own)).flatMap((edit) => commentOn(edit, data.isNew));
  }

  /** Below feature level 4, a label keeps the app on the node that has its files. */
  async #labelNode(): Promise<void> {
    const placements = this.draft.services.map(
      (service) => service.get('placement') as { labels?: Record<string, string> } | undefined,
    );
    const name = placements.map((placement) => placement?.labels?.[nodeLabel]).find(Boolean);
    const node = this.#state.nodes.find(({ metadata }) => metadata.name === name);
    if (name !== undefined && node !== undefined && node.metadata.labels[nodeLabel] !== name)
      await this.#client.label(name, { [nodeLabel]: name });
  }
}

const settingsOf = ({ lists, imageVolumes }: ComposeDraft): string => JSON.stringify([lists, imageVolumes]);

async function readCluster(client: OrionClient): Promise<ClusterState> {
  const [{ mode }, status, settings, { items: services }, { items: nodes }, volumes, jobs] =
    await Promise.all([
      client.security(),
      client.cluster(),
      client.listAll('settings'),
      client.listAll('services'),
      client.listAll('nodes'),
      listIfKnown(client, 'volumes'),
      listIfKnown(client, 'jobs'),
    ]);
  const local = localNodesOf(nodes);
  const [name] = local;
  const cluster: Cluster = {
    isSecure: mode === 'locked',
    settings: new Set(settings.items.map(({ metadata }) => metadata.name)),
    volumes: new Set(volumes.map(({ metadata }) => metadata.name)),
    mountSources: new Set(services.flatMap(({ spec }) => spec.mounts ?? []).map(({ source }) => source)),
    localNodes:
      name === undefined
        ? { kind: 'none' }
        : local.length === nodes.length
          ? { kind: 'all' }
          : { kind: 'some', name },
    stacks: stackFactsOf(await readStackSource(client, mode === 'locked'), services, nodes),
    listenerOn: name === undefined ? undefined : describeHolder,
    data: dataFactsOf({ ...clusterSizeOf(status), services: [...services, ...jobs.map(asService)], volumes }),
  };
  return { cluster, nodes, volumes, localNode: name, level: clusterSizeOf(status).level };
}

function localNodesOf(nodes: readonly Node[]): readonly string[] {
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
  );
  return nodes
    .filter(({ status }) => own.has(status.address) || status.address.startsWith('127.'))
    .map(({ metadata }) => metadata.name);
}

function protectCommandOf({ paths, options: { name, profiles, envFiles = [] } }: ComposeRequest): string {
  const options = [
    ...(name === undefined ? [] : ['--name', name]),
    ...profiles.flatMap((profile) => ['--profile', profile]),
    ...envFiles.flatMap((file) => ['--env-file', file]),
  ];
  return lineOf({ kind: 'words', words: ['orion', 'start', ...paths, ...options, '--protect'] });
}
