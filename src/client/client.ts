// The client of orion's HTTP API, for every platform that has `fetch`: browsers as they are, Node by way of index.ts.
// Owns: the requests and what their answers mean. Finding a peer that answers is connection.ts's.
//
// C1. Neither this file nor anything that it imports uses `node:` modules or Node's own globals (`test/tidy.test.ts` and
//     `test/client/browser.test.ts` fail otherwise). What Node does otherwise comes in as a port.

import type { CertificateBody } from '../features/certificates/schema.ts';
import type { Queue } from '../features/queues/schema.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { fetchHttp, type Http } from '../lib/http.ts';
import { limits } from '../lib/limits.ts';
import type { RolloutAction } from '../model/command.ts';
import { type Collection, collectionOf, type Collections, firstKinds } from '../model/kinds.ts';
import type { Certificate, Job, Node, OrionObject, Run, Secret, Service, Setting } from '../model/objects.ts';
import { keepsNoSecrets } from '../model/security/security.ts';
import { type LogLine, logSubjectOf } from '../protocol/agent/logs.ts';
import type { NodeHistory, ServiceUsage, Usage } from '../protocol/agent/usage.ts';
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
import type { ArchiveStatus } from '../protocol/api/archives.ts';
import type { InviteResponse, LockRequest, SecurityResponse } from '../protocol/api/machines.ts';
import type { AuditResponse, OperationView } from '../protocol/api/operations.ts';
import type { RebalanceResponse } from '../protocol/api/rebalance.ts';
import type { SealSecret } from '../protocol/api/secrets.ts';
import type { AskedToken, LoginLink, NewToken, WhoAmI } from '../protocol/api/tokens.ts';
import type { LeaderStats } from '../protocol/api/watch.ts';
import { ArchiveClient, type ArchiveUpload } from './archives.ts';
import { Connection, type ConnectionOptions, type Request } from './connection.ts';
import { type LogsOptions, readLogs } from './logs.ts';
import type {
  AddPeerOptions,
  ApplyOptions,
  DrainOptions,
  ListOptions,
  PutOptions,
  RunOptions,
  ReadOptions,
  UnbindOptions,
  UndoOptions,
  WriteOptions,
} from './options.ts';
import { QueueClient } from './queue.ts';
import { conditions, jsonBody, keyOf, objectPath, queryText } from './request-parts.ts';
import { type Snapshot, type WatchUpdate, watchObjects, type WatchOptions } from './watch.ts';

/** Items of one page of {@link OrionClient.listAll}. */
const pageItems = 500;
/** Times that a long list begins anew because what it is as of was forgotten meanwhile. */
const listTriesMax = 3;
/** Requests to lock a cluster whose outcome stays unknown. */
const lockTriesMax = 5;

/**
 * Every method throws an `OrionError` with the code that a peer gave (`src/protocol/api/error-meanings.ts`), with
 * OUTCOME_UNKNOWN for a write that may have been applied, or with UNREACHABLE, which lists what was tried.
 *
 * Reads, and writes of objects, are sent again, to any peer, until one is answered or the deadline has passed: such a
 * write carries an Idempotency-Key, by which the cluster does it once. Changes of members are sent at most once.
 */
export class OrionClient {
  /** For clients of one platform (index.ts). */
  protected readonly connect: Connection['connect'];
  readonly #connection: Connection;
  readonly #archives: ArchiveClient;
  readonly #seal: SealSecret | undefined;

  /** `seal`: without it, the peer that is asked seals secrets. */
  constructor(options: ConnectionOptions, http: Http = fetchHttp, seal?: SealSecret) {
    this.#connection = new Connection(options, http);
    this.#archives = new ArchiveClient(http, () => this.#connection.endpoints);
    this.connect = (open) => this.#connection.connect(open);
    this.#seal = seal;
  }

  /** URLs of all peers that are known, the one that answered last first. */
  get peers(): readonly string[] {
    return this.#connection.peers;
  }

  /** URLs of the cluster's peers as it told last, and of the one that told it; empty before the first request. */
  get clusterPeers(): readonly string[] {
    return this.#connection.clusterPeers;
  }

  /** Of the peer that answered last; null before the first request, and of one that belongs to none. */
  get clusterId(): string | null {
    return this.#connection.clusterId;
  }

  /** Applies the text of an orion.yaml. Its paths must be absolute on the nodes. */
  async apply(text: string, options: ApplyOptions): Promise<ApplyResponse> {
    return this.#json({
      method: 'POST',
      path: `/api/apply${queryText({ dryRun: options.dryRun, prune: options.prune })}`,
      headers: { 'content-type': `application/${options.format}`, ...conditions(options) },
      body: text,
      ...keyOf(options),
    });
  }

  async list<C extends Collection>(collection: C, options: ListOptions = {}): Promise<List<Collections[C]>> {
    return this.#json({ method: 'GET', path: `/api/${collection}${queryText({ ...options })}` });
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
      page = await this.#json<List<Collections[C]>>({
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
    return this.#json({ method: 'GET', path: objectPath(collection, name) + queryText({ ...options }) });
  }

  /** As {@link get}; undefined while the object still has `resourceVersion`: it is not sent again then. */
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

  /** Services, settings, and nodes that are down. */
  async delete(collection: Collection, name: string, options: WriteOptions = {}): Promise<void> {
    const path = objectPath(collection, name);
    await this.#connection.text({ method: 'DELETE', path, headers: conditions(options), ...keyOf(options) });
  }

  async putSetting(name: string, data: string, options: PutOptions = {}): Promise<Setting> {
    const path = objectPath('settings', name);
    return this.#json({ method: 'PUT', path, ...jsonBody({ data }, options), ...keyOf(options) });
  }

  /** Nobody can read it again. Throws CONFLICT unless the cluster is locked. */
  async putSecret(name: string, secret: string | Uint8Array, options: PutOptions = {}): Promise<Secret> {
    const { mode, secretKey } = await this.security();
    if (secretKey === undefined) {
      throw mode === 'locked'
        ? new OrionError('BUSY', 'The peer does not have the keys of the cluster yet: try again.')
        : new OrionError('CONFLICT', keepsNoSecrets(mode));
    }
    const text = (): string => (typeof secret === 'string' ? secret : new TextDecoder().decode(secret));
    const body =
      this.#seal === undefined ? { data: text() } : { sealed: this.#seal(secretKey, name, secret) };
    const path = objectPath('secrets', name);
    return this.#json({ method: 'PUT', path, ...jsonBody(body, options), ...keyOf(options) });
  }

  /** A certificate for hosts of routes, with its private key: both PEM. Throws CONFLICT unless the cluster is locked. */
  async putCertificate(name: string, files: CertificateBody, options: PutOptions = {}): Promise<Certificate> {
    const path = objectPath('certificates', name);
    return this.#json({ method: 'PUT', path, ...jsonBody(files, options), ...keyOf(options) });
  }

  /** The queues that have messages. */
  async queues(): Promise<readonly Queue[]> {
    return (await this.#json<{ items: Queue[] }>({ method: 'GET', path: '/api/queues' })).items;
  }

  /** A queue needs no declaration: it exists while it has messages. */
  queue(name: string): QueueClient {
    return new QueueClient(this.#connection, name);
  }

  async scale(name: string, replicas: number, options: WriteOptions = {}): Promise<Service> {
    return this.#postService(name, 'scale', { replicas }, options);
  }

  /** Starts a run of a job. `env` overrides variables of the job, and `args` follow its arguments. */
  async runJob(name: string, { env, args, ...options }: RunOptions = {}): Promise<Run> {
    const path = `${objectPath('jobs', name)}/run`;
    return this.#json({ method: 'POST', path, ...jsonBody({ env, args }, options), ...keyOf(options) });
  }

  /** Its state is `cancelled` once its processes have ended. Throws CONFLICT if it has succeeded or failed. */
  async cancelRun(name: string, options: WriteOptions = {}): Promise<Run> {
    const path = objectPath('runs', name);
    return this.#json({ method: 'DELETE', path, headers: conditions(options), ...keyOf(options) });
  }

  /** Starts every replica anew, as a new revision with the same spec. `pull`: pull the tag again instead of running the pinned image. */
  async restart(name: string, options: WriteOptions & { readonly pull?: boolean } = {}): Promise<Service> {
    return this.#postService(name, 'restart', options.pull === true ? { pull: true } : {}, options);
  }

  /** Ends every replica; `replicas` stays as it is, until the service is started. */
  async stop(name: string, options: WriteOptions = {}): Promise<Service> {
    return this.#postService(name, 'stop', {}, options);
  }

  /** Runs the replicas of a stopped service again. */
  async start(name: string, options: WriteOptions = {}): Promise<Service> {
    return this.#postService(name, 'start', {}, options);
  }

  /** Makes a kept revision's spec the newest one; the number of replicas stays. */
  async undo(name: string, { revision, ...options }: UndoOptions = {}): Promise<Service> {
    return this.#postService(name, 'undo', revision === undefined ? {} : { revision }, options);
  }

  /** Where the replicas of a node would be placed if it were gone. */
  async planLoss(node: string, options: ReadOptions = {}): Promise<LossResponse> {
    return this.#json({
      method: 'GET',
      path: `${objectPath('nodes', node)}/loss${queryText({ ...options })}`,
    });
  }

  /** Moves of replicas that would make nodes even. */
  async planRebalance(options: ReadOptions = {}): Promise<RebalanceResponse> {
    return this.#json({ method: 'GET', path: `/api/rebalance${queryText({ ...options })}` });
  }

  /** Starts a replacement of replica `index` on `node`, which takes its place once it is healthy. */
  async move(name: string, index: number, node: string, options: WriteOptions = {}): Promise<Service> {
    return this.#postService(name, 'move', { index, node }, options);
  }

  /** Lets a service leave the node that has its data. No data is copied or deleted. */
  async unbind(name: string, { node, index, ...options }: UnbindOptions = {}): Promise<Service> {
    return this.#postService(name, 'unbind', { node, index }, options);
  }

  /** The same for a job. */
  async unbindJob(name: string, { node, index, ...options }: UnbindOptions = {}): Promise<Job> {
    const path = `${objectPath('jobs', name)}/unbind`;
    return this.#json({ method: 'POST', path, ...jsonBody({ node, index }, options), ...keyOf(options) });
  }

  /** Places no new replicas on a node; those that it has stay. */
  async cordon(node: string, options: WriteOptions = {}): Promise<Node> {
    return this.#postNode(node, 'cordon', {}, options);
  }

  /** Uses a node again; this also ends its drain. */
  async uncordon(node: string, options: WriteOptions = {}): Promise<Node> {
    return this.#postNode(node, 'uncordon', {}, options);
  }

  /** Moves the replicas of a node to other nodes. Its condition Drained tells how far that is. */
  async drain(node: string, { deadlineSeconds, ...options }: DrainOptions = {}): Promise<Node> {
    return this.#postNode(node, 'drain', deadlineSeconds === undefined ? {} : { deadlineSeconds }, options);
  }

  /** Sets labels of a node, and removes those whose value is null. */
  async label(
    node: string,
    labels: Readonly<Record<string, string | null>>,
    options: WriteOptions = {},
  ): Promise<Node> {
    return this.#postNode(node, 'labels', { labels }, options);
  }

  /** Promotes, aborts, pauses or resumes the rollout of a service. Throws CONFLICT when none is under way. */
  async rollout(name: string, action: RolloutAction, options: WriteOptions = {}): Promise<Service> {
    return this.#postService(name, 'rollout', { action }, options);
  }

  /** The kept revisions of a service, newest first. */
  async revisions(name: string, options: ReadOptions = {}): Promise<List<RevisionView>> {
    const path = `${objectPath('services', name)}/revisions${queryText({ ...options })}`;
    return this.#json({ method: 'GET', path });
  }

  /** What became of a write, by the id that an unknown outcome names. Throws NOT_FOUND while it has not been applied. */
  async operation(id: string): Promise<OperationView> {
    return this.#json({ method: 'GET', path: `/api/operations/${encodeURIComponent(id)}` });
  }

  /** Who wrote what, newest first. */
  async audit(options: Pick<ListOptions, 'limit' | 'continue'> = {}): Promise<AuditResponse> {
    return this.#json({ method: 'GET', path: `/api/audit${queryText({ ...options })}` });
  }

  /**
   * What changes, as it happens; begins with what there is, unless `from` is given. Goes on by itself with another peer,
   * with nothing lost and nothing twice; ends by its signal, by leaving the iteration, or by a refusal of the request.
   */
  watch(options: WatchOptions = {}): AsyncGenerator<WatchUpdate, void, undefined> {
    return watchObjects(
      {
        open: (request) => this.#connection.stream(request),
        snapshot: (isFirst, onTry) => this.#snapshot(options, isFirst, onTry),
        clusterId: () => this.#connection.clusterId,
      },
      options,
    );
  }

  async #snapshot(options: WatchOptions, isFirst: boolean, onTry: (peer: string) => void): Promise<Snapshot> {
    const { kinds = firstKinds, labelSelector, fieldSelector } = options;
    const items: OrionObject[] = [];
    const versions = new Map<string, string>();
    for (const kind of kinds) {
      const consistency = isFirst ? ('stale' as const) : undefined;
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
    const open = async (tail: number | undefined, stop: AbortSignal): Promise<AsyncIterable<Uint8Array>> => {
      const path = `${objectPath(collectionOf(kind), name)}/logs${queryText({ follow, tail, ...query })}`;
      const headers = { accept: 'application/x-ndjson' };
      return (await this.#connection.stream({ path, headers, stop, guard: 'leader' })).body;
    };
    return readLogs(open, options);
  }

  /**
   * The bytes of a backup, as they come: the form is that of `src/protocol/backup.ts`, and only its end says that it is
   * whole. Throws UNREACHABLE when it breaks off.
   */
  async *backup(signal?: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const done = new AbortController();
    const stop = signal === undefined ? done.signal : AbortSignal.any([done.signal, signal]);
    try {
      yield* (await this.#connection.stream({ path: '/api/backup', stop, guard: 'peer' })).body;
    } catch (error) {
      if (isOrionError(error)) throw error;
      const message = 'The backup broke off: its peer went away. Ask again.';
      throw new OrionError('UNREACHABLE', message, { cause: error });
    } finally {
      done.abort();
    }
  }

  /** What the cluster has of the files of a service. */
  async archiveStatus(digest: string): Promise<ArchiveStatus> {
    await this.cluster(); // tells of further peers
    return this.#archives.status(digest);
  }

  /**
   * Uploads the files of a service as a tar file, and resolves once a manifest may name them: soon where the cluster has them. Goes on where
   * an upload before stopped. Throws STORE_FULL where peers have no room, and INVALID where the bytes are not those of the digest.
   */
  async uploadArchive(upload: ArchiveUpload): Promise<void> {
    await this.cluster();
    return this.#archives.upload(upload);
  }

  /** The cluster as the first peer that answers knows it. */
  async cluster(): Promise<ClusterView> {
    return this.#connection.view();
  }

  /** What the leader knows of peers and nodes: disks, lag, load, builds. Throws NOT_FOUND where a peer of the first release answers. */
  async stats(): Promise<LeaderStats> {
    return this.#json({ method: 'GET', path: '/api/cluster/stats' });
  }

  /** What replicas and nodes use now. Throws NOT_FOUND where the leader is of an earlier version, as the next two do. */
  async usage(): Promise<Usage> {
    return this.#json({ method: 'GET', path: '/api/usage' });
  }

  /** What the replicas of a service used in the last 15 minutes. */
  async serviceUsage(service: string): Promise<ServiceUsage> {
    return this.#json({ method: 'GET', path: `${objectPath('services', service)}/usage` });
  }

  /** What a node used in the last 15 minutes. */
  async nodeUsage(node: string): Promise<NodeHistory> {
    return this.#json({ method: 'GET', path: `${objectPath('nodes', node)}/usage` });
  }

  /** The answer is the only one that has the token itself. Throws CONFLICT in an open cluster, or when the name is taken. */
  async createToken(token: AskedToken): Promise<NewToken> {
    return this.#json({ method: 'POST', path: '/api/tokens', ...jsonBody(token), key: 'new' });
  }

  /** A single-use link that logs a browser in to the dashboard, with the role of the caller. */
  async loginLink(): Promise<LoginLink> {
    return this.#json({ method: 'POST', path: '/api/session/links' });
  }

  /** The name and role that the cluster knows the caller by. */
  async whoami(): Promise<WhoAmI> {
    return this.#json({ method: 'GET', path: '/api/whoami' });
  }

  /** Adds a peer, which must be running with `--join`; the leader promotes it when it has caught up, unless `as: learner`. */
  async addPeer(peer: AddPeerOptions): Promise<MembersResponse> {
    const { id, api, raft, as = 'voter', replace = false } = peer;
    const body = jsonBody({ id, api, raft, as, replace });
    return this.#json({ method: 'POST', path: '/api/cluster/peers', ...body });
  }

  async removePeer(id: string): Promise<MembersResponse> {
    return this.#json({ method: 'DELETE', path: `/api/cluster/peers/${encodeURIComponent(id)}` });
  }

  /** Makes a voter of a learner that has caught up. */
  async promotePeer(id: string): Promise<MembersResponse> {
    return this.#json({ method: 'POST', path: `/api/cluster/peers/${encodeURIComponent(id)}/promote` });
  }

  /** Has leadership handed over to the voter called `to`, or to the one that holds most. */
  async transferLeadership(to?: string): Promise<TransferResponse> {
    return this.#json({ method: 'POST', path: '/api/cluster/transfer', ...jsonBody({ to }) });
  }

  /** Freezes the leader, which resumes by itself. Throws QUORUM_AT_RISK unless the cluster can do without it. */
  async pauseLeader(seconds: number): Promise<PauseResponse> {
    return this.#json({ method: 'POST', path: '/api/cluster/pause', ...jsonBody({ seconds }) });
  }

  /** Whether the cluster is locked, and its certificates. */
  async security(): Promise<SecurityResponse> {
    return this.#json({ method: 'GET', path: '/api/security' });
  }

  /** A token with which one box can join: with a peer, or with an agent alone. */
  async invite({ role }: { readonly role: 'peer' | 'agent' }): Promise<InviteResponse> {
    return this.#json({ method: 'POST', path: '/api/invites', ...jsonBody({ role }) });
  }

  /** Begins to lock an open cluster, or with `finish` ends plain text there. */
  async lock(how: LockRequest): Promise<SecurityResponse> {
    const request = { method: 'POST', path: '/api/security/lock', ...jsonBody(how) } as const;
    for (let tries = 1; ;) {
      try {
        const answer = await this.#json<SecurityResponse>(request);
        if (answer.mode !== 'open') return answer; // open: its keys are being made, and a peer waits a second before it says so
      } catch (error) {
        // The same request again changes nothing.
        if (tries === lockTriesMax || !isOrionError(error, 'OUTCOME_UNKNOWN')) throw error;
        tries += 1;
      }
    }
  }

  /** Replaces the authority of the cluster; with `finish`, forgets what was before the current one. */
  async rotateAuthority({ finish }: { readonly finish: boolean }): Promise<SecurityResponse> {
    const answerMs = limits.rotateMs;
    return this.#json({ method: 'POST', path: '/api/security/rotate', answerMs, ...jsonBody({ finish }) });
  }

  /** Whether the first peer that answers can serve; if not, why. */
  async health(): Promise<ReadyResponse> {
    const { body } = await this.#connection.answer('/readyz');
    return JSON.parse(body) as ReadyResponse;
  }

  async #postService(name: string, verb: string, body: object, options: WriteOptions): Promise<Service> {
    const path = `${objectPath('services', name)}/${verb}`;
    return this.#json({ method: 'POST', path, ...jsonBody(body, options), ...keyOf(options) });
  }

  async #postNode(name: string, verb: string, body: object, options: WriteOptions): Promise<Node> {
    const path = `${objectPath('nodes', name)}/${verb}`;
    return this.#json({ method: 'POST', path, ...jsonBody(body, options), ...keyOf(options) });
  }

  async #json<T>(request: Request): Promise<T> {
    return JSON.parse(await this.#connection.text(request)) as T;
  }
}
