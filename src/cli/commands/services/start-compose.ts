// The part of `orion start` that only a Compose file needs: an import that knows the cluster, and the protection of its data.

import type { OrionClient } from '../../../client/index.ts';
import { whyNoSource } from '../../../importing/anonymous-volumes.ts';
import { lineOf } from '../../../importing/command-line.ts';
import { type ComposeDraft, convertCompose } from '../../../importing/compose/compose.ts';
import type { Disk } from '../../../importing/compose/load/disk.ts';
import type { LoadOptions } from '../../../importing/compose/load/project.ts';
import type { Cluster, Port } from '../../../importing/compose/translate/app.ts';
import type { Protection } from '../../../importing/compose/translate/storage.ts';
import { lossesText, variablesFor } from '../../../importing/losses.ts';
import type { Neighbours } from '../../../importing/other-users.ts';
import { protectGroupOf } from '../../../importing/protect-running.ts';
import type { ProtectionPlan } from '../../../importing/protection.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import type { Manifest } from '../../../model/command.ts';
import { clusterSizeOf, dataFactsOf, nodeLabel } from '../../../model/data-facts.ts';
import { asService } from '../../../model/jobs/jobs.ts';
import type { EngineAddresses } from '../../../model/network/default-address.ts';
import { stackFactsOf } from '../../../model/network/stack-facts.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { imageMountsOf } from '../../../model/services/image-volumes.ts';
import { isInConversionOf, isShown } from '../../../model/volumes/conversion.ts';
import { readDefaultAddresses } from '../../../platform/engine/default-addresses.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine } from '../../../platform/engine/engine.ts';
import { readUsedSubnets } from '../../../platform/engine/subnets.ts';
import { describeHolder } from '../../../platform/net/port-holder.ts';
import { localDisk } from '../../../project/other-tools/compose/local-disk.ts';
import { blockerAmong, blocksFailover } from '../../../views/apps/survival.ts';
import { printable } from '../../../views/text.ts';
import { agrees, confirm } from '../../confirm.ts';
import { listItems } from '../../connection/endpoints.ts';
import { readStackSource } from '../../connection/stack-source.ts';
import { isTerminal } from '../../is-terminal.ts';
import { localNodesOf } from '../../local-nodes.ts';
import type { Terminal } from '../../output/terminal.ts';
import { readDroppedFiles } from './dropped-files.ts';
import { keepProject } from './kept-compose.ts';
import { findLocalTraefik } from './local-traefik.ts';
import { findHome, type Home, type Planning } from './protect/home.ts';
import { reviewIdleVolumes } from './protect/idle-volumes.ts';
import { type ConvertedPath, movedPaths, pathsOf } from './protect/paths.ts';
import { planOn } from './protect/planner.ts';
import { followConversion, readAppStatus } from './protect/progress.ts';
import { recogniseOriginals } from './protect/stale-originals.ts';
import { suggestSync } from './protect/suggest-sync.ts';
import { commentOn, editsOf, surveyIfPossible } from './protect/survey.ts';
import { consequencesOf, renderPlan } from './protect/table.ts';
import { notesOnUnreachedData } from './protect/unreached-data.ts';
import { readLosses } from './read-losses.ts';
import { storeValues } from './stored-values.ts';

export interface ComposeRequest {
  readonly paths: readonly string[];
  readonly options: LoadOptions;
  /** Undefined: neither `--protect` nor `--no-protect`. */
  readonly protect: boolean | undefined;
  readonly move: boolean;
  readonly yes: boolean;
  /** Only `orion adopt` has them. */
  readonly neighbours?: Neighbours;
  /** `orion adopt` may still return it to Compose, with the projects to which it is bound. */
  readonly isProvisional?: boolean;
  /** For a plan of `orion adopt`: how things will be at the start. */
  readonly assumed?: {
    readonly disk: Disk;
    /** The setting `orion-hosts`. */
    readonly hosts: string | undefined;
    /** The names of containers that run now. */
    readonly stopped: readonly string[];
    readonly freePorts: readonly number[];
  };
}

interface ClusterState {
  readonly cluster: Cluster;
  readonly nodes: readonly Node[];
  readonly volumes: readonly Volume[];
  readonly localNode: string | undefined;
  readonly mayShowPaths: boolean;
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
  #engineAddresses: EngineAddresses | undefined;
  #home: Home | undefined;
  #plan: ProtectionPlan | undefined;

  private constructor(client: OrionClient, request: ComposeRequest, terminal: Terminal, state: ClusterState) {
    this.#client = client;
    this.#request = request;
    this.#terminal = terminal;
    this.#state = state;
    this.#protection = {
      isAsked: request.protect,
      isAdoption: request.neighbours !== undefined,
      isProvisional: request.isProvisional === true,
      writtenByOthers: (request.neighbours?.mounts ?? []).flatMap(({ source, isWritable }) =>
        isWritable ? source : [],
      ),
      localNode: state.localNode,
      command: commandOf(request, '--protect'),
    };
    this.draft = this.#import({});
  }

  static async read(client: OrionClient, request: ComposeRequest, terminal: Terminal): Promise<ComposeStart> {
    const state = await readCluster(client);
    const engine = new Engine(() => engineSocket(terminal.context.env));
    const engineSubnets =
      request.options.engineSubnets ??
      (state.localNode === undefined ? undefined : await readUsedSubnets(engine).catch(() => undefined));
    const options = { ...request.options, engineSubnets };
    const start = new ComposeStart(client, { ...request, options }, terminal, state);
    await start.#readEngine();
    return start;
  }

  /** The same command with `--protect`. */
  get protectCommand(): string {
    return commandOf(this.#request, '--protect');
  }

  /** The node on which new directories of the app must be, because it has their files. */
  get bindTo(): string | undefined {
    const { cluster, localNode } = this.#state;
    const { node, hasData = false, specialPaths = [] } = this.#home ?? {};
    const written = this.draft.data.paths.filter(
      ({ path, isWritable, isMounted }) => isWritable && !isMounted && !specialPaths.includes(path),
    );
    if (cluster.data === undefined || written.length === 0) return undefined;
    const { name, data } = this.draft;
    if (node !== undefined && (hasData || data.isProtected)) return node;
    // An empty directory may just as well start on the node that the app has.
    const isElsewhere = cluster.data.services.some(
      ({ app, node }) => app === name && node !== undefined && node !== localNode,
    );
    const isHere =
      (!isElsewhere && written.some(({ isInProject }) => isInProject)) ||
      (data.isNew ? data.paths : written).some(({ path }) => localDisk().contentAt(path) === 'files');
    return isHere && cluster.localNodes.kind === 'some' ? localNode : undefined;
  }

  /** Whether the start shows how the data is protected. That of a project without any stays quiet. */
  get showsProtection(): boolean {
    return this.#request.protect === true || this.#home?.hasData === true || this.conversion !== undefined;
  }

  /** Plans the protection of the data, and changes nothing. `draft` is final afterwards. */
  async plan(): Promise<void> {
    await this.#awaitConversion();
    const { move } = this.#request;
    if (move && !this.draft.data.isProtected)
      throw new OrionError('USAGE', '--move is for a protected app: add --protect');
    const own = this.#state.cluster.data?.services.find(
      ({ app, node }) => app === this.draft.name && node !== undefined,
    );
    const home = await findHome(this.#planning, own?.node);
    this.#home = home;
    if (own === undefined && home.node !== this.#state.localNode) await this.#readEngine(home.node);
    const ofOriginals = await this.#recogniseOriginals(home.node);
    const { plan, conflicts } = await reviewIdleVolumes(this.#planning, {
      home,
      plan: await this.#planProtection(home),
      volumes: this.#state.volumes,
    });
    await this.#confirmConflicts(conflicts);
    this.#plan = plan;
    const filled = new Set(plan.conversions.map(({ volume }) => volume));
    this.draft = this.#import({ filled, ...(this.draft.data.isProtected && { fates: plan.fates }) });
    const unreached = await notesOnUnreachedData(this.#planning, { home, plan }, this.#localEngine);
    const notes = [
      ...ofOriginals,
      ...unreached,
      ...this.#notesOnNewVolumes(plan),
      ...(await this.#notesOnEdits()),
    ];
    this.draft = { ...this.draft, notes: [...this.draft.notes, ...notes] };
  }

  /** Asks for confirmation, stores secrets and settings, and converts the data. `dryRun` throws if the cluster would refuse it. */
  async prepare(manifests: readonly Manifest[], dryRun: () => Promise<unknown>): Promise<void> {
    const [client, { context, say, detail, style }] = [this.#client, this.#terminal];
    const { draft } = this;
    const plan = this.#plan;
    await this.#confirmLosses(manifests);
    const { nodes } = this.#state;
    const suggestion = this.showsProtection && draft.data.reviewsAll ? suggestSync(draft, nodes) : undefined;
    if (suggestion !== undefined) detail(printable(suggestion));
    if (plan !== undefined && plan.rows.length > 0 && this.showsProtection) {
      const asks = this.#needsConsent(plan);
      const facts = { isRunning: !draft.data.isNew, isSecure: this.#state.cluster.isSecure };
      // An adoption has one plan for all its apps.
      (this.#protection.isAdoption === true ? detail : say)(renderPlan(plan, style));
      for (const line of consequencesOf(plan, facts)) (asks ? say : detail)(line);
      if (asks) await confirm(context, `this protects ${draft.name} as shown`);
    }
    await storeValues(client, draft, { env: context.env, say, detail, dryRun });
    await this.#labelNode();
    await this.#updatePaths(dryRun);
    const { isSecure } = this.#state.cluster;
    const whyNot = await keepProject(client, { draft, manifests, isSecure, dryRun });
    if (whyNot !== undefined)
      say(`note: keep the Compose file of ${draft.name}: the cluster keeps no copy, because ${whyNot}`);
    const { conversion } = this;
    if (conversion === undefined) return;
    await dryRun();
    const { id } = await client.convert(draft.name, conversion);
    await this.#follow(
      id,
      conversion.volumes.map(({ volume }) => volume),
    );
  }

  /** The request that copies the data, after `plan`. Undefined if there is none to copy. */
  get conversion(): Parameters<OrionClient['convert']>[1] | undefined {
    const { node, conversions = [] } = this.#plan ?? {};
    if (node === undefined || conversions.length === 0) return undefined;
    const { disks } = this.#protection;
    const withDisk = (one: (typeof conversions)[number]): typeof one =>
      disks?.has(one.volume) === true ? { ...one, keepsDisk: true } : one;
    return { node, volumes: conversions.map(withDisk) };
  }

  /** The draft with `failover: auto`, if manual failover is the applied app's only lasting obstacle and its file sets no `failover`. */
  async withFailover(): Promise<ComposeDraft | undefined> {
    if (!this.draft.data.isProtected) return undefined;
    const { obstacles } = (await readAppStatus(this.#client, this.draft.name)).status;
    // A plain start stores no wish for later machines, so that an unchanged project stays unchanged.
    const blocker = this.draft.data.reviewsAll ? blockerAmong(obstacles) : obstacles.find(blocksFailover);
    if (blocker !== undefined) return undefined;
    const automatic = this.#import({ isAutomatic: true });
    return settingsOf(automatic) === settingsOf(this.draft) ? undefined : automatic;
  }

  /** The draft for an app that can no longer return to Compose. Undefined unless it was provisional. */
  released(): ComposeDraft | undefined {
    return this.isProvisional ? this.#import({ isProvisional: false }) : undefined;
  }

  get isProvisional(): boolean {
    return this.#protection.isProvisional === true;
  }

  /** Gives automatic failover to the apps with which a conversion has tied it. */
  async protectGroup(): Promise<void> {
    if (this.conversion?.volumes.some(({ sharedWith }) => sharedWith) === true)
      await protectGroupOf(this.#client, this.draft.name);
  }

  /** What the user must know after the start, and what the plan could not say. */
  async closingNotes(): Promise<readonly string[]> {
    const { leftovers, anonymous } = this.#home ?? {};
    const unknown = this.draft.data.isNew && this.showsProtection ? (anonymous?.unknown ?? []) : [];
    const { items } = unknown.length > 0 ? await this.#client.listAll('services') : { items: [] };
    const filled = new Set(this.#state.volumes.map(({ metadata }) => metadata.name));
    const paths = items
      .filter(({ metadata }) => unknown.includes(metadata.name))
      .flatMap(({ metadata, spec }) =>
        imageMountsOf(spec).flatMap(({ volume, target }) =>
          filled.has(volume) ? [] : `${metadata.name}:${target}`,
        ),
      );
    // The agent removes the originals of an app whose data it has converted. An adoption leaves only a Watchtower or its like.
    const startsAtBoot =
      leftovers?.startsAtBoot === true &&
      this.conversion === undefined &&
      this.#request.neighbours === undefined;
    return [
      ...paths.map((path) => `${path} has started empty: ${whyNoSource(leftovers)}`),
      ...(startsAtBoot
        ? [
            `the containers of Compose have \`restart: always\`, and would run again after a reboot of ${this.#home?.node ?? 'their node'}. Remove them there: docker compose -p ${leftovers.project} down`,
          ]
        : []),
    ];
  }

  /** A script needs `--yes` only to move originals, or to change the data of an app that exists, apart from anonymous volumes. */
  #needsConsent({ conversions, hasChoices }: ProtectionPlan): boolean {
    const { candidates = [], rows = [] } = this.#home?.anonymous ?? {};
    const isNamed = (volume: string): boolean => candidates.every((one) => one.volume !== volume);
    if (this.#request.yes) return false;
    if (this.#mayAsk && conversions.length + rows.length > 0) return true;
    if (this.draft.data.isNew) return this.#request.move;
    return (
      conversions.some(({ volume }) => isNamed(volume)) || (this.#request.protect === true && hasChoices)
    );
  }

  get #mayAsk(): boolean {
    const { stdin, stderr } = this.#terminal.context;
    return !this.#request.yes && isTerminal(stdin) && isTerminal(stderr);
  }

  /** `--yes` does not answer this, because the app would lack writes. Throws CONFLICT. */
  async #confirmConflicts(conflicts: readonly string[]): Promise<void> {
    if (conflicts.length === 0) return;
    const { context, say } = this.#terminal;
    const text = conflicts.map(printable).join('\n');
    if (!this.#mayAsk) {
      const command = commandOf(this.#request);
      const hint = `To use the data that orion has, run \`${command}\` in a terminal, which asks.`;
      throw new OrionError('CONFLICT', `${text}\n${hint} Nothing was changed.`);
    }
    say(text);
    if (!(await agrees(context, 'Start with the data that orion has, without those changes? [y/N] ')))
      throw new OrionError('CONFLICT', 'Nothing was changed.');
  }

  /** Makes the converted paths show their volumes, also after a move of the project. */
  async #updatePaths(dryRun: () => Promise<unknown>): Promise<void> {
    const { name, data } = this.draft;
    const { volumes, localNode, mayShowPaths } = this.#state;
    if (!mayShowPaths) return;
    const filled = new Set(this.#plan?.conversions.map(({ volume }) => volume));
    const paths = pathsOf(volumes, name).filter(
      ({ volume: { metadata } }) => data.volumes.has(metadata.name) && !filled.has(metadata.name),
    );
    const moved = movedPaths(paths, data.converted, localNode);
    const outdated = paths.filter(({ volume }) => !isShown(volume.status.original));
    const shows = outdated.length > 0 && (await this.#agreesToShow(outdated));
    if (!shows && Object.keys(moved).length === 0) return;
    await dryRun();
    await this.#client
      .showPaths(name, { moved, ...(shows && { view: 'volume' }) })
      .catch((error: unknown) => {
        if (!isOrionError(error, 'FORBIDDEN')) throw error;
        this.#terminal.say('note: its converted paths stay as they are, since a change needs the role admin');
      });
  }

  /** A script without `--yes` changes no path that an earlier release has converted. */
  async #agreesToShow(outdated: readonly ConvertedPath[]): Promise<boolean> {
    const { context, say } = this.#terminal;
    const paths = printable(outdated.map(({ node, path }) => `${node}:${path}`).join(', '));
    say(`These paths still have the files from before the conversion: ${paths}`);
    say("A change also removes Compose's stopped containers of the project, without their volumes.");
    const question = 'Show the current data there, and keep those files out of sight? [y/N] ';
    if (this.#request.yes || (this.#mayAsk && (await agrees(context, question)))) return true;
    say(`note: \`${commandOf(this.#request, '--yes')}\` shows the current data there`);
    return false;
  }

  async #confirmLosses(manifests: readonly Manifest[]): Promise<void> {
    const { name: app, stored, unset, data } = this.draft;
    const { context, say } = this.#terminal;
    const deployed = { app, stored, manifests, unset, converted: data.converted };
    const dropped = await readDroppedFiles(this.#client, this.draft, {
      localNode: this.#state.localNode,
      mayGuess: isTerminal(context.stdin),
    });
    const losses = [...(await readLosses(this.#client, deployed, context.env)), ...dropped];
    if (losses.length === 0) return;
    say(`warning: ${lossesText(losses).split('\n').map(printable).join('\n')}`);
    if (this.#request.yes) return;
    const names = variablesFor(losses).map((one) => one.split('=')[0]);
    const commands = dropped.flatMap(({ command }) => command ?? []);
    if (commands.length < losses.length)
      say(
        names.length === 0
          ? 'To keep them, correct the file, or start it from the directory that has them.'
          : `To keep them, set ${names.join(', ')} in .env, or name their file with --env-file FILE.`,
      );
    if (commands.length > 0)
      say("To keep the files, move yours aside, get the cluster's, and add your changes:");
    for (const command of commands) say(`  ${printable(command)}`);
    await confirm(context, `this changes ${app} as shown`);
  }

  #import(decided: Partial<Protection>): ComposeDraft {
    this.#protection = { ...this.#protection, ...decided };
    const { paths, options, assumed } = this.#request;
    const { cluster } = this.#state;
    return convertCompose(assumed?.disk ?? localDisk(), paths, options, {
      ...cluster,
      ...(assumed && {
        stacks: cluster.stacks && { ...cluster.stacks, hosts: assumed.hosts },
        listenerOn: (port) => (assumed.freePorts.includes(port) ? undefined : cluster.listenerOn?.(port)),
      }),
      engineAddresses: this.#engineAddresses,
      protection: this.#protection,
    });
  }

  /**
   * The ports of a new service are only as open as Compose would make them on `node`: this machine, or the one that has the project's
   * data. An adoption knows that already.
   */
  async #readEngine(node = this.#state.localNode): Promise<void> {
    const { cluster, localNode } = this.#state;
    const known = new Set(cluster.data?.services.map(({ name }) => name));
    const opensPorts = this.draft.services
      .filter(({ name }) => !known.has(name))
      .flatMap((service) => (service.get('ports') as readonly Port[] | undefined) ?? [])
      .some(({ publish, address }) => publish !== undefined && address === undefined);
    if (!opensPorts || node === undefined || this.#request.options.defaultAddresses !== undefined) return;
    this.#engineAddresses =
      node === localNode
        ? await readDefaultAddresses(this.#localEngine)
        : (await surveyIfPossible(this.#client, node, { originals: [], readsAddresses: true }))
            ?.engineAddresses;
    if (this.#engineAddresses !== undefined) this.draft = this.#import({});
  }

  /** Waits for a conversion that an earlier command has begun. */
  async #awaitConversion(): Promise<void> {
    const filled = this.#state.volumes.filter((one) => isInConversionOf(this.draft.name, one));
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
    if (!(await followConversion(this.#client, { id, volumes }, this.#terminal))) throw new Detached();
  }

  get #localEngine(): Engine {
    return new Engine(() => engineSocket(this.#terminal.context.env));
  }

  get #planning(): Planning {
    const { cluster, nodes, localNode } = this.#state;
    return {
      client: this.#client,
      lines: this.#terminal.liveLines(),
      draft: this.draft,
      facts: cluster.data ?? { keepsQuorum: false, services: [], volumes: [] },
      nodes,
      localNodes: cluster.localNodes,
      localNode,
      isAsked: this.#request.protect === true,
      isMove: this.#request.move,
      // `orion adopt` converts shared directories at its end.
      mayShare: this.#state.mayShowPaths && this.#request.neighbours === undefined,
      neighbours: this.#request.neighbours,
      stopped: this.#request.assumed?.stopped,
    };
  }

  /** On a terminal, it offers to keep data on the named disk that it is on. */
  async #planProtection(home: Home): Promise<ProtectionPlan> {
    const { paths, isProtected } = this.draft.data;
    const convertible = paths.filter(({ obstacle }) => isProtected && obstacle === undefined);
    const fates = new Map(convertible.map(({ path }) => [path, { kind: 'volume' } as const]));
    const disks = new Map<string, string>();
    // The settings of a path apply only once it is a volume.
    const planned = (): Promise<ProtectionPlan> =>
      planOn(home, this.#import({ fates, disks }).data, this.#planning);
    const plan = await planned();
    if (!this.#mayAsk) return plan;
    for (const { title, volume, disk, isWholeDisk } of plan.offers) {
      if (disk === undefined || isWholeDisk) continue;
      const question = `Keep ${title} on the disk ${disk}? Its copy then needs a disk of that name on another node. [y/N] `;
      if (await agrees(this.#terminal.context, question)) disks.set(volume, disk);
    }
    return disks.size === 0 ? plan : planned();
  }

  /** Throws CONFLICT for an outdated original. */
  async #recogniseOriginals(node: string | undefined): Promise<ComposeDraft['notes']> {
    const { volumes } = this.#state;
    if (node === undefined) return [];
    const commandFor = (name: string): string =>
      commandOf({ ...this.#request, options: { ...this.#request.options, name } });
    const { recognised, notes } = await recogniseOriginals(this.#client, {
      draft: this.draft,
      volumes,
      node,
      commandFor,
    });
    if (recognised.size > 0) this.draft = this.#import({ recognised });
    return notes;
  }

  /** Without the table, the user must still learn which paths the app does not write to, and which have no copy. */
  #notesOnNewVolumes({ rows }: ProtectionPlan): ComposeDraft['notes'] {
    if (this.showsProtection || !this.draft.data.isProtected) return [];
    return rows.flatMap(({ title, note }) =>
      note === undefined ? [] : { urgency: 'check' as const, path: [], text: `${title} ${note}.` },
    );
  }

  async #notesOnEdits(): Promise<ComposeDraft['notes']> {
    const { data } = this.draft;
    const own = this.#state.volumes.filter(
      ({ metadata, status }) => data.volumes.has(metadata.name) && status.usedBy.length > 0,
    );
    return (await editsOf(this.#client, own)).flatMap((edit) => commentOn(edit, data.isNew));
  }

  /** An app that release 0.3.0 has started keeps the label that ties it to the node with its files. */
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

export async function readCluster(client: OrionClient): Promise<ClusterState> {
  const [{ mode }, status, settings, { items: services }, { items: nodes }, volumes, jobs] =
    await Promise.all([
      client.security(),
      client.cluster(),
      client.listAll('settings'),
      client.listAll('services'),
      client.listAll('nodes'),
      listItems(client, 'volumes'),
      listItems(client, 'jobs'),
    ]);
  const local = localNodesOf(workersOf(nodes));
  const [name] = local;
  const cluster: Cluster = {
    isSecure: mode === 'locked',
    settings: new Set(settings.items.map(({ metadata }) => metadata.name)),
    volumes: new Set(volumes.map(({ metadata }) => metadata.name)),
    mountSources: new Set(services.flatMap(({ spec }) => spec.mounts ?? []).map(({ source }) => source)),
    services,
    localNodes:
      name === undefined
        ? { kind: 'none' }
        : local.length === workersOf(nodes).length
          ? { kind: 'all' }
          : { kind: 'some', name },
    stacks: stackFactsOf(await readStackSource(client, mode === 'locked'), services, nodes, settings.items),
    listenerOn: name === undefined ? undefined : describeHolder,
    localTraefik: name === undefined ? undefined : await findLocalTraefik(),
    data: dataFactsOf({
      ...clusterSizeOf(status),
      nodes,
      services: [...services, ...jobs.map(asService)],
      volumes,
    }),
  };
  return { cluster, nodes, volumes, localNode: name, mayShowPaths: (status.level?.active ?? 0) >= 6 };
}

function commandOf(
  { paths, options: { name, profiles, envFiles = [] } }: ComposeRequest,
  ...added: string[]
): string {
  const options = [
    ...(name === undefined ? [] : ['--name', name]),
    ...profiles.flatMap((profile) => ['--profile', profile]),
    ...envFiles.flatMap((file) => ['--env-file', file]),
  ];
  return lineOf({ kind: 'words', words: ['orion', 'start', ...paths, ...options, ...added] });
}
