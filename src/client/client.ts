// The client of orion's HTTP API, for any platform with `fetch`. Browsers use it directly, Node through index.ts.
// Owns: requests and the meaning of their responses. Does not own: finding a peer (connection.ts).
//
// C1. Neither this file nor its imports use `node:` modules or Node's globals (`test/tidy.test.ts` and
//     `test/client/browser.test.ts` check it). Node-specific behaviour is injected.

import type { Silence, SilenceBody } from '../features/alerts/schema.ts';
import type { CertificateBody } from '../features/certificates/schema.ts';
import type { OidcAccount } from '../features/oidc/schema.ts';
import type { Queue } from '../features/queues/schema.ts';
import type { RebalanceBody } from '../features/rebalance/schema.ts';
import type { RecoverySheet } from '../features/recovery-sheet/schema.ts';
import type { CheckBody, Checked } from '../features/updates/schema.ts';
import type { Upgrade, UpgradeBody } from '../features/upgrades/schema.ts';
import type { TargetTest, TestTargetBody } from '../features/volume-backups/schema.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { fetchHttp, type Http } from '../lib/http.ts';
import type { RolloutAction } from '../model/command.ts';
import { type Collection, collectionOf, type Collections, firstKinds } from '../model/kinds.ts';
import type { AddressSpec } from '../model/network/address-schema.ts';
import { addressName } from '../model/network/shared-address.ts';
import type {
  Certificate,
  Image,
  Job,
  Node,
  OrionObject,
  Release,
  Run,
  Secret,
  Service,
  Setting,
  SharedAddress,
} from '../model/objects.ts';
import { keepsNoSecrets } from '../model/security/security.ts';
import type { Rehearsal } from '../model/services/rehearsal-schema.ts';
import type { StoredImage } from '../model/services/stored-image.ts';
import type { SignedTakeover } from '../model/takeover.ts';
import type {
  ComposeData,
  ConvertBody,
  ShowPathsBody,
  Survey,
  SurveyBody,
} from '../model/volumes/conversion-schema.ts';
import { loggedAppOf, type LogLine, logSubjectOf } from '../protocol/agent/logs.ts';
import type { NodeHistory, ServiceUsage, Usage, UsageRange } from '../protocol/agent/usage.ts';
import type {
  ApplyResponse,
  ClusterView,
  List,
  LossResponse,
  MembersResponse,
  PauseResponse,
  ReadyResponse,
  RevisionView,
  TransferResponse,
} from '../protocol/api/api.ts';
import type { AppView } from '../protocol/api/apps.ts';
import type { ArchiveStatus } from '../protocol/api/archives.ts';
import type { DeployBody } from '../protocol/api/deploy.ts';
import type { Isolation } from '../protocol/api/isolation.ts';
import type { InviteResponse, LockRequest, SecurityResponse } from '../protocol/api/machines.ts';
import type { AuditResponse, OperationView } from '../protocol/api/operations.ts';
import type {
  Destination,
  NodeDrain,
  ProtectionForecast,
  ProtectionPlanBody,
} from '../protocol/api/plans.ts';
import type { RebalanceResponse } from '../protocol/api/rebalance.ts';
import type { Restrictions } from '../protocol/api/restrictions.ts';
import type { SealSecret } from '../protocol/api/secrets.ts';
import type {
  AskedInvitation,
  AskedToken,
  InvitationLink,
  LoginLink,
  NewToken,
  RememberedDevice,
  WhoAmI,
} from '../protocol/api/tokens.ts';
import type { LeaderStats } from '../protocol/api/watch.ts';
import { AppVolumesClient } from './app-volumes.ts';
import type { ArchiveClient, ArchiveUpload } from './archives.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import { type LogsOptions, readLogs } from './logs.ts';
import type {
  DeleteOptions,
  AddPeerOptions,
  ApplyOptions,
  DrainOptions,
  ListOptions,
  PutOptions,
  ValueOptions,
  RunOptions,
  ReadOptions,
  UnbindOptions,
  UndoOptions,
  WriteOptions,
} from './options.ts';
import { QueueClient } from './queue.ts';
import type { RehearsalOptions } from './rehearsals.ts';
import { RepositoryClient } from './repository.ts';
import { appPath, conditions, jsonBody, keyOf, objectPath, queryText } from './request-parts.ts';
import { readSnapshot } from './snapshot.ts';
import { AppUpdatesClient } from './updates.ts';
import { VolumeClient } from './volume.ts';
import {
  type Snapshot,
  type SnapshotRequest,
  type WatchUpdate,
  watchObjects,
  type WatchOptions,
} from './watch.ts';

/** Items of one page of {@link OrionClient.listAll}. */
const pageItems = 500;
/** How often a paged list starts over because its resourceVersion expired. */
const listTriesMax = 3;
/** Attempts to lock a cluster while the outcome stays unknown. */
const lockTriesMax = 5;

/**
 * Every method throws an `OrionError`: with the code that a peer returned (`src/protocol/api/error-meanings.ts`), with
 * OUTCOME_UNKNOWN for a write that may have been applied, with TIMEOUT, or with UNREACHABLE, which lists the peers tried.
 * Reads and object writes are retried on any peer until the deadline. Such a write carries an Idempotency-Key, so the cluster
 * applies it once. Membership changes are sent at most once.
 */
export class OrionClient {
  /** The option `cluster`. With it, {@link peers}, {@link sharedUrl} and {@link health} describe the hub. */
  readonly member: string | undefined;
  /** For platform-specific subclasses (index.ts). */
  protected readonly connection: Connection;
  readonly #connection: Connection;
  readonly #seal: SealSecret | undefined;

  /** Without `seal`, the receiving peer encrypts secrets. */
  constructor(options: ConnectionOptions, http: Http = fetchHttp, seal?: SealSecret) {
    this.member = options.cluster;
    this.connection = this.#connection = new Connection(options, http);
    this.#seal = seal;
  }

  /** URLs of all known peers, the most recently used first. */
  get peers(): readonly string[] {
    return this.#connection.peers;
  }

  /** URLs of the peers that the cluster last reported, and of the reporting peer. Empty before the first request. */
  get clusterPeers(): readonly string[] {
    return this.#connection.clusterPeers;
  }

  /** The URL of the API at the cluster's shared address, as last reported. Undefined without one, and before the first request. */
  get sharedUrl(): string | undefined {
    return this.#connection.sharedUrl;
  }

  /** As reported by the last peer used. Null before the first request, or if that peer belongs to no cluster. */
  get clusterId(): string | null {
    return this.#connection.clusterId;
  }

  /** Applies the text of an orion.yaml. Its paths must be absolute on the nodes. */
  async apply(text: string, options: ApplyOptions): Promise<ApplyResponse> {
    return this.#connection.json({
      method: 'POST',
      path: `/api/apply${queryText({ dryRun: options.dryRun, prune: options.prune, bindTo: options.bindTo })}`,
      headers: { 'content-type': `application/${options.format}`, ...conditions(options) },
      body: text,
      ...keyOf(options),
    });
  }

  /** As {@link apply}, and stores secrets and settings in the same write. */
  async deploy(body: DeployBody, options: Omit<ApplyOptions, 'format'> = {}): Promise<ApplyResponse> {
    const path = `/api/deploy${queryText({ dryRun: options.dryRun, prune: options.prune, bindTo: options.bindTo })}`;
    return this.#write('POST', path, body, options);
  }

  async list<C extends Collection>(collection: C, options: ListOptions = {}): Promise<List<Collections[C]>> {
    return this.#read(`/api/${collection}`, { ...options });
  }

  /** The whole list, fetched in pages that are all as of one resourceVersion. */
  async listAll<C extends Collection>(
    collection: C,
    options: Omit<ListOptions, 'limit' | 'continue'> = {},
  ): Promise<List<Collections[C]>> {
    for (let tries = 1; ; tries += 1) {
      try {
        return await this.#pages(collection, options);
      } catch (error) {
        const mayTry = options.at === undefined && tries < listTriesMax;
        if (!mayTry || !isOrionError(error, 'EXPIRED')) throw error;
      }
    }
  }

  async #pages<C extends Collection>(
    collection: C,
    options: ListOptions,
    onTry?: (peer: string) => void,
  ): Promise<List<Collections[C]>> {
    const items: Collections[C][] = [];
    let page: List<Collections[C]> | undefined;
    do {
      const query = queryText({ ...options, continue: page?.continue, limit: pageItems });
      page = await this.#connection.json<List<Collections[C]>>({
        method: 'GET',
        path: `/api/${collection}${query}`,
        onTry,
      });
      items.push(...page.items);
    } while (page.continue !== undefined);
    return { items, resourceVersion: page.resourceVersion };
  }

  /** Throws NOT_FOUND when it is absent. */
  async get<C extends Collection>(
    collection: C,
    name: string,
    options: ReadOptions = {},
  ): Promise<Collections[C]> {
    return this.#read(objectPath(collection, name), { ...options });
  }

  /** Like {@link get}, but returns undefined while the object still has `resourceVersion`. */
  async getChanged<C extends Collection>(
    collection: C,
    name: string,
    resourceVersion: string,
    options: ReadOptions = {},
  ): Promise<Collections[C] | undefined> {
    const text = await this.#connection.text({
      method: 'GET',
      path: objectPath(collection, name) + queryText({ ...options }),
      headers: { 'if-none-match': `"${resourceVersion}"` },
    });
    return text === '' ? undefined : (JSON.parse(text) as Collections[C]);
  }

  /** Deletes an object, such as a service, a setting or a node that is down. */
  async delete(collection: Collection, name: string, options: DeleteOptions = {}): Promise<void> {
    const path = objectPath(collection, name) + (options.force === true ? '?force=true' : '');
    await this.#connection.text({ method: 'DELETE', path, headers: conditions(options), ...keyOf(options) });
  }

  async putSetting(name: string, data: string, options: ValueOptions = {}): Promise<Setting> {
    return this.#write('PUT', objectPath('settings', name), { data, staged: options.staged }, options);
  }

  /** What strict isolation does, or would do. */
  async isolation(): Promise<Isolation> {
    return this.#read('/api/isolation');
  }

  /** Starts an upgrade of all machines to uploaded releases, or undoes the last one. Throws CONFLICT or QUORUM_AT_RISK. */
  async upgrade(body: UpgradeBody, options: WriteOptions = {}): Promise<Upgrade> {
    return this.#write('POST', '/api/upgrades', body, options);
  }

  /** Holds back the messages of an alert, which need not exist yet. Deleting the silence ends it early. */
  async silence(body: SilenceBody, options: WriteOptions = {}): Promise<Silence> {
    return this.#write('POST', '/api/silences', body, options);
  }

  /** Sends a test message. Throws CONFLICT with the reason if the receiver does not accept it. */
  async testChannel(name: string): Promise<void> {
    const path = `${objectPath('channels', name)}/test`;
    await this.#connection.text({ method: 'POST', path, key: 'none' });
  }

  /** Sets the shared address. Throws CONFLICT if it is in use, or if no node can hold it. */
  async setAddress(spec: AddressSpec, options: WriteOptions = {}): Promise<SharedAddress> {
    return this.#write('PUT', objectPath('addresses', addressName), spec, options);
  }

  /** Lets another node answer at the address of `node` while that is down. `off` ends that, and is remembered. */
  async keepAddress(
    node: string,
    { off = false, ...options }: WriteOptions & { off?: boolean } = {},
  ): Promise<void> {
    const path = `${objectPath('addresses', node)}/keep`;
    await this.#connection.text({ method: 'POST', path, ...jsonBody({ off }, options), ...keyOf(options) });
  }

  /** The value cannot be read back. Throws CONFLICT in an insecure cluster. */
  async putSecret(name: string, secret: string | Uint8Array, options: ValueOptions = {}): Promise<Secret> {
    const { mode, secretKey } = await this.security();
    if (secretKey === undefined) {
      throw mode === 'locked'
        ? new OrionError('BUSY', 'The peer does not have the keys of the cluster yet: try again.')
        : new OrionError('CONFLICT', keepsNoSecrets(mode));
    }
    const text = (): string => (typeof secret === 'string' ? secret : new TextDecoder().decode(secret));
    const body =
      this.#seal === undefined ? { data: text() } : { sealed: this.#seal(secretKey, name, secret) };
    return this.#write('PUT', objectPath('secrets', name), { ...body, staged: options.staged }, options);
  }

  /** Stores a certificate for route hosts and its private key, both PEM. Throws CONFLICT in an insecure cluster. */
  async putCertificate(name: string, files: CertificateBody, options: PutOptions = {}): Promise<Certificate> {
    return this.#write('PUT', objectPath('certificates', name), files, options);
  }

  /** The queues that have messages. */
  async queues(): Promise<readonly Queue[]> {
    return (await this.#read<{ items: Queue[] }>('/api/queues')).items;
  }

  /** A queue needs no declaration: it exists while it has messages. */
  queue(name: string): QueueClient {
    return new QueueClient(this.#connection, name);
  }

  /** Inspects directories and engine volumes of a node. Repeat it while the result `isMeasuring`. */
  async survey(node: string, body: SurveyBody): Promise<Survey> {
    const path = `${objectPath('nodes', node)}/survey`;
    return this.#connection.json({ method: 'POST', path, ...jsonBody(body) });
  }

  /** Finds data of the Compose project `app` that the app would start without. `volumes`: those that it mounts. */
  async findComposeData(app: string, volumes: readonly string[]): Promise<readonly ComposeData[]> {
    const request = {
      method: 'POST',
      path: `${appPath(app)}/compose-data`,
      ...jsonBody({ volumes }),
    } as const;
    return (await this.#connection.json<{ readonly items: readonly ComposeData[] }>(request)).items;
  }

  /** Begins to turn data of a node into volumes of an app. `status.results` of each volume gets the returned id. */
  async convert(
    app: string,
    body: ConvertBody,
    options: WriteOptions & { readonly dryRun?: boolean } = {},
  ): Promise<{ id: string }> {
    const path = `${appPath(app)}/convert${queryText({ dryRun: options.dryRun })}`;
    return this.#connection.json({ method: 'POST', path, ...jsonBody(body), ...keyOf(options) });
  }

  /** Sets what the converted paths of an app show on their node. */
  async showPaths(app: string, body: ShowPathsBody, options: WriteOptions = {}): Promise<void> {
    const path = `${appPath(app)}/paths`;
    await this.#connection.text({ method: 'POST', path, ...jsonBody(body), ...keyOf(options) });
  }

  /** Copies, backs up, moves, fails over and restores a volume. */
  volume(name: string): VolumeClient {
    return new VolumeClient(this.#connection, name);
  }

  /** Asks the registries for newer images now, and waits for as long as they respond. */
  async checkUpdates(body: CheckBody = {}): Promise<Checked> {
    const request = { method: 'POST', path: '/api/updates/check', ...jsonBody(body) } as const;
    const checked: Checked = await this.#connection.json(request);
    const { continuation } = checked;
    return continuation === undefined ? checked : this.checkUpdates({ ...body, continuation });
  }

  /** Runs an app in isolation on the node that would take it over. Returns the result, also that of a failure. */
  async rehearseApp(name: string, options: RehearsalOptions = {}): Promise<Rehearsal> {
    const { rehearseApp } = await import('./rehearsals.ts');
    return rehearseApp(this.#connection, name, options);
  }

  /** Updates an app, and undoes a change with its data. */
  appUpdates(name: string): AppUpdatesClient {
    return new AppUpdatesClient(this.#connection, name);
  }

  /** Backs up, tests and restores all volumes of an app. */
  appVolumes(name: string): AppVolumesClient {
    return new AppVolumesClient(this.#connection, name);
  }

  /** Follows, syncs and pauses a git repository. */
  repository(name: string): RepositoryClient {
    return new RepositoryClient(this.#connection, name);
  }

  async scale(name: string, replicas: number, options: WriteOptions = {}): Promise<Service> {
    return this.#act('services', name, 'scale', { replicas }, options);
  }

  /** Starts a run of a job. `env` overrides variables of the job, and `args` follow its arguments. */
  async runJob(name: string, { env, args, input, ...options }: RunOptions = {}): Promise<Run> {
    return this.#write('POST', `${objectPath('jobs', name)}/run`, { env, args, input }, options);
  }

  /** Its state is `cancelled` once its processes have ended. Throws CONFLICT if it has succeeded or failed. */
  async cancelRun(name: string, options: WriteOptions = {}): Promise<Run> {
    const path = objectPath('runs', name);
    return this.#connection.json({ method: 'DELETE', path, headers: conditions(options), ...keyOf(options) });
  }

  /** Restarts every replica, as a new revision with the same spec. `pull` pulls the tag again instead of running the pinned image. */
  async restart(name: string, options: WriteOptions & { readonly pull?: boolean } = {}): Promise<Service> {
    return this.#act('services', name, 'restart', options.pull === true ? { pull: true } : {}, options);
  }

  /** Stops every replica until the service is started. `replicas` keeps its value. */
  async stop(name: string, options: WriteOptions = {}): Promise<Service> {
    return this.#act('services', name, 'stop', {}, options);
  }

  /** Runs the replicas of a stopped service again. */
  async start(name: string, options: WriteOptions = {}): Promise<Service> {
    return this.#act('services', name, 'start', {}, options);
  }

  /** Makes a kept revision's spec the newest one; the number of replicas stays. */
  async undo(name: string, { revision, keepData, ...options }: UndoOptions = {}): Promise<Service> {
    return this.#act('services', name, 'undo', { revision, keepData }, options);
  }

  /** Stops all services of an app in one write. */
  async stopApp(
    name: string,
    options: WriteOptions & { readonly eject?: boolean; readonly ejecting?: boolean } = {},
  ): Promise<ApplyResponse> {
    const { eject, ejecting } = options;
    return this.#write('POST', `${appPath(name)}/stop`, { eject, ejecting }, options);
  }

  async startApp(name: string, options: WriteOptions = {}): Promise<ApplyResponse> {
    return this.#write('POST', `${appPath(name)}/start`, {}, options);
  }

  /** Skips services that are stopped, and completed ones unless their image is pulled. */
  async restartApp(
    name: string,
    options: WriteOptions & { readonly pull?: boolean } = {},
  ): Promise<ApplyResponse> {
    return this.#write('POST', `${appPath(name)}/restart`, { pull: options.pull }, options);
  }

  /** Undoes its last change. `revision` is the `index` of a revision of any of its services. */
  async undoApp(name: string, { revision, keepData, ...options }: UndoOptions = {}): Promise<ApplyResponse> {
    return this.#write('POST', `${appPath(name)}/undo`, { revision, keepData }, options);
  }

  /** Sets `failover: auto` for its volumes that have copies and no setting. Later starts of a Compose app keep that. */
  async protectApp(name: string, options: WriteOptions = {}): Promise<ApplyResponse> {
    return this.#write('POST', `${appPath(name)}/protect`, {}, options);
  }

  /** Keeps its volumes, secrets, settings and backup targets, and pauses the repository that deploys it. */
  async deleteApp(name: string, options: WriteOptions = {}): Promise<ApplyResponse> {
    return this.#connection.json({ method: 'DELETE', path: appPath(name), ...keyOf(options) });
  }

  /** Where the replicas of a node would be placed if it were gone. */
  async planLoss(node: string, options: ReadOptions = {}): Promise<LossResponse> {
    return this.#read(`${objectPath('nodes', node)}/loss${queryText({ ...options })}`);
  }

  /** All apps, with whether each survives the loss of its machine. */
  async apps(): Promise<readonly AppView[]> {
    return (await this.#read<{ items: readonly AppView[] }>('/api/apps')).items;
  }

  async app(name: string): Promise<AppView> {
    return this.#read(appPath(name));
  }

  /** The replica moves that would balance the nodes. */
  async planRebalance(options: ReadOptions = {}): Promise<RebalanceResponse> {
    return this.#read('/api/rebalance', { ...options });
  }

  /** Has the cluster make these moves, one at a time. `spec.moves` of the nodes lists the remaining ones. */
  async rebalance(moves: RebalanceBody['moves'], options: WriteOptions = {}): Promise<void> {
    await this.#connection.text({
      method: 'POST',
      path: '/api/rebalance',
      ...jsonBody({ moves }),
      ...keyOf(options),
    });
  }

  /** The cluster completes the current move. */
  async stopRebalance(options: WriteOptions = {}): Promise<void> {
    await this.#connection.text({ method: 'DELETE', path: '/api/rebalance', ...keyOf(options) });
  }

  /** Lists the replicas and data that would leave these nodes or stay, and says whether the quorum needs the nodes. */
  async planDrain(nodes: readonly string[]): Promise<readonly NodeDrain[]> {
    return (await this.#plan<{ items: readonly NodeDrain[] }>('drain', { nodes })).items;
  }

  /** The other nodes for these volumes, the best first. One that cannot take them has an `obstacle`. */
  async planMove(volumes: readonly string[]): Promise<readonly Destination[]> {
    return (await this.#plan<{ items: readonly Destination[] }>('move', { volumes })).items;
  }

  /** Whether an app would survive the loss of its machine after the conversion. Pass the result's `protects` to `convert`. */
  async planProtection(body: ProtectionPlanBody): Promise<ProtectionForecast> {
    return this.#plan('protection', body);
  }

  async #plan<Plan>(action: string, body: object): Promise<Plan> {
    return this.#connection.json({ method: 'POST', path: `/api/plans/${action}`, ...jsonBody(body) });
  }

  /** Starts a replacement of replica `index` on `node`, which takes its place once it is healthy. */
  async move(name: string, index: number, node: string, options: WriteOptions = {}): Promise<Service> {
    return this.#act('services', name, 'move', { index, node }, options);
  }

  /** Lets a service leave the node that has its data. No data is copied or deleted. */
  async unbind(name: string, { node, index, ...options }: UnbindOptions = {}): Promise<Service> {
    return this.#act('services', name, 'unbind', { node, index }, options);
  }

  /** The same for a job. */
  async unbindJob(name: string, { node, index, ...options }: UnbindOptions = {}): Promise<Job> {
    return this.#act('jobs', name, 'unbind', { node, index }, options);
  }

  /** Places no new replicas on a node; those that it has stay. */
  async cordon(node: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'cordon', {}, options);
  }

  /** Uses a node again; this also ends its drain. */
  async uncordon(node: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'uncordon', {}, options);
  }

  /** Lets a node plan repositories that have credentials or the role admin, and build privileged images. */
  async trust(node: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'trust', {}, options);
  }

  async untrust(node: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'untrust', {}, options);
  }

  /** Moves a node's replicas to other nodes. Its Drained condition reports the progress. Throws CONFLICT if the quorum needs it. */
  async drain(node: string, { deadlineSeconds, force, ...options }: DrainOptions = {}): Promise<Node> {
    return this.#act(
      'nodes',
      node,
      'drain',
      { ...(deadlineSeconds !== undefined && { deadlineSeconds }), ...(force === true && { force }) },
      options,
    );
  }

  /** Gives a node a named disk, for the volumes that have this `disk`. */
  async addDisk(node: string, disk: string, path: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'add-disk', { disk, path }, options);
  }

  /** Throws CONFLICT while a volume, a copy or kept data uses the disk. */
  async removeDisk(node: string, disk: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'remove-disk', { disk }, options);
  }

  /** Lets the disk that a node has take the place of its missing one, whose volumes and copies are given up. */
  async acceptDisk(node: string, disk: string, options: WriteOptions = {}): Promise<Node> {
    return this.#act('nodes', node, 'accept-disk', { disk }, options);
  }

  /** Sets labels of a node, and removes those whose value is null. */
  async label(
    node: string,
    labels: Readonly<Record<string, string | null>>,
    options: WriteOptions = {},
  ): Promise<Node> {
    return this.#act('nodes', node, 'labels', { labels }, options);
  }

  /** Promotes, aborts, pauses or resumes a service's rollout. Throws CONFLICT if none is in progress. */
  async rollout(name: string, action: RolloutAction, options: WriteOptions = {}): Promise<Service> {
    return this.#act('services', name, 'rollout', { action }, options);
  }

  /** The kept revisions of a service, newest first. */
  async revisions(name: string, options: ReadOptions = {}): Promise<List<RevisionView>> {
    return this.#read(`${objectPath('services', name)}/revisions`, { ...options });
  }

  /** The outcome of a write, by the id in an OUTCOME_UNKNOWN error. Throws NOT_FOUND until it is applied. */
  async operation(id: string): Promise<OperationView> {
    return this.#read(`/api/operations/${encodeURIComponent(id)}`);
  }

  /** The audit log, newest first. */
  async audit(options: Pick<ListOptions, 'limit' | 'continue'> = {}): Promise<AuditResponse> {
    return this.#read('/api/audit', { ...options });
  }

  /**
   * Streams changes, starting with the current objects unless `from` is given. Fails over to another peer without losing or
   * repeating a change. Ends when the signal aborts, the caller stops iterating, or the request is refused.
   */
  watch(options: WatchOptions = {}): AsyncGenerator<WatchUpdate, void, undefined> {
    return watchObjects(
      {
        open: (request) => this.#connection.stream(request),
        snapshot: (request) => this.#snapshot(options, request),
        clusterId: () => this.#connection.clusterId,
      },
      options,
    );
  }

  async #snapshot(options: WatchOptions, request: SnapshotRequest): Promise<Snapshot> {
    const { kinds = firstKinds, labelSelector, fieldSelector } = options;
    const { consistency, onTry } = request;
    if (kinds.length > firstKinds.length && labelSelector === undefined && fieldSelector === undefined)
      return readSnapshot(this.#connection, kinds, request);
    const items: OrionObject[] = [];
    const versions = new Map<string, string>();
    for (const kind of kinds) {
      const selection = { labelSelector, fieldSelector, consistency };
      const list = await this.#pages(collectionOf(kind), selection, onTry);
      items.push(...list.items);
      versions.set(kind, list.resourceVersion);
    }
    return { items, versions };
  }

  /** The output of a service, of `job/NAME` or of `run/NAME`, as it comes. The iteration's end closes the stream. */
  logs(service: string, options: LogsOptions = {}): AsyncGenerator<LogLine, void, undefined> {
    const { signal: _signal, onBreak: _onBreak, follow, tail: _tail, ...query } = options;
    const { kind, name } = logSubjectOf(service);
    const app = loggedAppOf(service);
    const subject = app === undefined ? objectPath(collectionOf(kind), name) : appPath(app);
    const open = async (tail: number | undefined, stop: AbortSignal): Promise<AsyncIterable<Uint8Array>> => {
      const path = `${subject}/logs${queryText({ follow, tail, ...query })}`;
      const headers = { accept: 'application/x-ndjson' };
      return (await this.#connection.stream({ path, headers, stop, guard: 'leader' })).body;
    };
    return readLogs(open, options);
  }

  /** Uses what is at the location of a backup target now. `node`: the only one that sees it. */
  async acceptTarget(
    name: string,
    node?: string,
    options: WriteOptions = {},
  ): Promise<Collections['backuptargets']> {
    const path = `${objectPath('backuptargets', name)}/accept`;
    return this.#write('POST', path, { node }, options);
  }

  /** Tests whether nodes can write to a backup target. It has passed if there are no `problems`. */
  async testTarget(name: string, body?: TestTargetBody): Promise<TargetTest> {
    const path = `${objectPath('backuptargets', name)}/test`;
    return this.#connection.json({ method: 'POST', path, ...(body && jsonBody(body, {})) });
  }

  /** The locations and secrets of all backup targets. It needs the role admin, and counts as a print of the recovery sheet. */
  async recoverySheet(): Promise<RecoverySheet> {
    return this.#connection.json({ method: 'POST', path: '/api/recovery-sheet', ...keyOf({}) });
  }

  /** Volumes without `backup` are backed up to the default target. */
  async setDefaultTarget(name: string, isDefault = true): Promise<Collections['backuptargets']> {
    return this.#write('POST', `${objectPath('backuptargets', name)}/default`, { isDefault });
  }

  /** Begins a check of all repositories of a backup target. It has ended when `status.checkRequest` is absent. */
  async checkTarget(name: string, options: WriteOptions = {}): Promise<Collections['backuptargets']> {
    return this.#connection.json({
      method: 'POST',
      path: `${objectPath('backuptargets', name)}/check`,
      ...keyOf(options),
    });
  }

  /** Begins a backup of the state to each voter and backup target. */
  async startBackup(options: WriteOptions = {}): Promise<Collections['backups']> {
    return this.#connection.json({ method: 'POST', path: '/api/backups', ...keyOf(options) });
  }

  /**
   * Streams a backup in the format of `src/protocol/backup.ts`. Only its final record proves that it is complete. Throws
   * UNREACHABLE if the stream is interrupted.
   */
  async *backup(signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const done = new AbortController();
    const stop = signal === undefined ? done.signal : AbortSignal.any([done.signal, signal]);
    try {
      yield* (await this.#connection.stream({ path: '/api/backup', stop, guard: 'peer' })).body;
    } catch (error) {
      if (isOrionError(error)) throw error;
      const message = 'The backup was interrupted: lost the connection to the peer. Try again.';
      throw new OrionError('UNREACHABLE', message, { cause: error });
    } finally {
      done.abort();
    }
  }

  /** How much of an archive the cluster has. */
  async archiveStatus(digest: string): Promise<ArchiveStatus> {
    return (await this.#archives()).status(digest);
  }

  /**
   * Uploads a service's files as a tar file, and resolves once a manifest can refer to them. Resumes an earlier upload, and skips
   * what the cluster already has. Throws STORE_FULL if peers lack space, and INVALID if the bytes do not match the digest.
   */
  async uploadArchive(upload: ArchiveUpload): Promise<void> {
    return (await this.#archives()).upload(upload);
  }

  /** Loaded on first use, which keeps it out of the dashboard's first view. */
  async #archives(): Promise<ArchiveClient> {
    await this.cluster(); // discovers the other peers
    const archives = await import('./archives.ts');
    return new archives.ArchiveClient(this.#connection.http, () => this.#connection.endpoints);
  }

  /** Names an image whose configuration and layers were uploaded with `uploadArchive`. */
  pushImage(reference: string, image: StoredImage): Promise<Image> {
    return this.#write('POST', '/api/images', { reference, image });
  }

  /** Stores a release tarball on the peers. `read` yields the file from an offset on. */
  async uploadRelease(spec: Release['spec'], read: ArchiveUpload['read']): Promise<Release> {
    await this.uploadArchive({ digest: spec.digest, bytes: spec.bytes, read });
    return this.#write('POST', '/api/releases', spec);
  }

  /** The cluster as seen by the first peer that responds. */
  async cluster(): Promise<ClusterView> {
    return this.#connection.view();
  }

  /** The leader's stats for peers and nodes: disks, lag, load, builds. */
  async stats(signal?: AbortSignal): Promise<LeaderStats> {
    return this.#connection.json({ method: 'GET', path: '/api/cluster/stats', stop: signal });
  }

  /** Current usage of replicas and nodes. */
  async usage(): Promise<Usage> {
    return this.#read('/api/usage');
  }

  /** The usage of a service over time; by default, in the last 15 minutes. */
  async serviceUsage(service: string, range?: UsageRange): Promise<ServiceUsage> {
    return this.#read(`${objectPath('services', service)}/usage`, { range });
  }

  /** The same for a node. */
  async nodeUsage(node: string, range?: UsageRange): Promise<NodeHistory> {
    return this.#read(`${objectPath('nodes', node)}/usage`, { range });
  }

  /** Only this response contains the token. Throws CONFLICT in an insecure cluster, or if the name is taken. */
  async createToken(token: AskedToken): Promise<NewToken> {
    return this.#write('POST', '/api/tokens', token);
  }

  /** A single-use link that logs a browser in to the dashboard, with the role of the caller. */
  async loginLink(): Promise<LoginLink> {
    return this.#connection.json({ method: 'POST', path: '/api/session/links' });
  }

  /** A link that logs a browser in as the token `name`, once. It creates that token, unless it exists with this role. */
  async inviteUser(invitation: AskedInvitation): Promise<InvitationLink> {
    return this.#connection.json({
      method: 'POST',
      path: '/api/session/invitations',
      ...jsonBody(invitation),
    });
  }

  /** The remembered devices and phones of the caller's token; for an admin, of all tokens. */
  async devices(options: ReadOptions = {}): Promise<readonly RememberedDevice[]> {
    return (await this.#read<{ items: RememberedDevice[] }>('/api/session/devices', { ...options })).items;
  }

  async revokeDevice(id: string): Promise<void> {
    await this.#connection.text({ method: 'DELETE', path: `/api/session/devices/${encodeURIComponent(id)}` });
  }

  /** The accounts to which the emails in `orion-oidc` are bound. */
  async accounts(): Promise<readonly OidcAccount[]> {
    return (await this.#read<{ items: OidcAccount[] }>('/api/oidc/accounts')).items;
  }

  /** The next account that logs in with `email` then gets its role. */
  async unbindAccount(email: string): Promise<void> {
    await this.#connection.text({
      method: 'DELETE',
      path: `/api/oidc/accounts/${encodeURIComponent(email)}`,
    });
  }

  /** The caller's name and role. */
  async whoami(): Promise<WhoAmI> {
    return this.#read('/api/whoami');
  }

  /** The objects that need a higher role than the caller has, such as privileged services. */
  async restrictions(): Promise<Restrictions> {
    return this.#read('/api/restrictions');
  }

  /** Adds a peer, which must be running with `--join`; the leader promotes it when it has caught up, unless `as: learner`. */
  async addPeer(peer: AddPeerOptions): Promise<MembersResponse> {
    const { id, api, raft, as = 'voter', replace = false } = peer;
    const body = jsonBody({ id, api, raft, as, replace });
    return this.#connection.json({ method: 'POST', path: '/api/cluster/peers', ...body });
  }

  async removePeer(id: string): Promise<MembersResponse> {
    return this.#connection.json({ method: 'DELETE', path: `/api/cluster/peers/${encodeURIComponent(id)}` });
  }

  /** Makes a voter of a learner that has caught up. */
  async promotePeer(id: string): Promise<MembersResponse> {
    return this.#connection.json({
      method: 'POST',
      path: `/api/cluster/peers/${encodeURIComponent(id)}/promote`,
    });
  }

  /** Transfers leadership to the voter `to`, or to the most up-to-date one. */
  async transferLeadership(to?: string): Promise<TransferResponse> {
    return this.#connection.json({ method: 'POST', path: '/api/cluster/transfer', ...jsonBody({ to }) });
  }

  /** Keeps this side of two rival takeovers. Throws CONFLICT if there is no rival. */
  async prevail(): Promise<SignedTakeover> {
    return this.#connection.json({ method: 'POST', path: '/api/takeover/prevail' });
  }

  /** Freezes the leader, which resumes by itself. Throws QUORUM_AT_RISK unless the cluster can do without it. */
  async pauseLeader(seconds: number): Promise<PauseResponse> {
    return this.#connection.json({ method: 'POST', path: '/api/cluster/pause', ...jsonBody({ seconds }) });
  }

  /** Whether the cluster is secure, and its certificates. */
  async security(): Promise<SecurityResponse> {
    return this.#read('/api/security');
  }

  /** A token with which one machine can join, as a peer or only as an agent. */
  async invite(body: { readonly role: 'peer' | 'agent'; readonly witness?: true }): Promise<InviteResponse> {
    return this.#connection.json({ method: 'POST', path: '/api/invites', ...jsonBody(body) });
  }

  /** Starts securing an insecure cluster. With `finish`, stops accepting plain text. */
  async lock(how: LockRequest): Promise<SecurityResponse> {
    const request = { method: 'POST', path: '/api/security/lock', ...jsonBody(how) } as const;
    for (let tries = 1; ;) {
      try {
        const response = await this.#connection.json<SecurityResponse>(request);
        if (response.mode !== 'open') return response; // while keys are generated, a peer waits a second and then reports `open`
      } catch (error) {
        // The request is idempotent.
        if (tries === lockTriesMax || !isOrionError(error, 'OUTCOME_UNKNOWN')) throw error;
        tries += 1;
      }
    }
  }

  /** Whether the first peer that responds is ready, and if not, why. */
  async health(): Promise<ReadyResponse> {
    const { body } = await this.#connection.answer('/readyz');
    return JSON.parse(body) as ReadyResponse;
  }

  /** Posts an action on an object, which responds with that object. */
  #act<C extends Collection>(
    collection: C,
    name: string,
    verb: string,
    body: object,
    options: WriteOptions,
  ): Promise<Collections[C]> {
    return this.#write('POST', `${objectPath(collection, name)}/${verb}`, body, options);
  }

  /** Sends JSON with an idempotency key, so that it can be repeated. */
  #write<T>(method: 'POST' | 'PUT', path: string, body: object, options: PutOptions = {}): Promise<T> {
    return this.#connection.json({ method, path, ...jsonBody(body, options), ...keyOf(options) });
  }

  #read<T>(path: string, query: Parameters<typeof queryText>[0] = {}): Promise<T> {
    return this.#connection.json({ method: 'GET', path: path + queryText(query) });
  }
}
