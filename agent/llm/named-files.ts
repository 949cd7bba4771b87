// The named files of this node: runs their transfers, serves them, and reports them to the leader.
//
// N1. A digest has at most one transfer, which all replicas share.
// N2. A node without files or transfers has no timer and no port.
// N3. The leader decides which node may copy a file. Without a leader, its last decision holds.

import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { messageOf } from '../../src/lib/errors.ts';
import type { NamedFile } from '../../src/model/services/named-file-schema.ts';
import { namedFileLimits } from '../../src/model/services/named-files.ts';
import type { CredentialFile } from '../../src/platform/pki/credentials.ts';
import type { Members } from '../../src/platform/pki/members.ts';
import type { FilePlan, FileReport } from '../../src/protocol/agent/named-files.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import { NodeTransport } from '../network/node-transport.ts';
import { Cleanup } from './cleanup.ts';
import { Fetch } from './fetching.ts';
import { fileLimits, type FileTiming } from './limits.ts';
import { filesDirectoryOf } from './paths.ts';
import { createFileServer } from './server.ts';
import { FileStore } from './store.ts';
import { receiveUpload, Transfer, type Upload } from './transfer.ts';

interface NamedFilesOptions extends Pick<
  ModuleHost,
  'directory' | 'insecure' | 'assigned' | 'lookup' | 'log'
> {
  readonly credentials: Pick<CredentialFile, 'current' | 'onChange'>;
  readonly members: () => Members | undefined;
  /** False without a leader. */
  readonly send: (report: FileReport) => boolean;
  readonly timing: FileTiming;
}

interface Task {
  readonly transfer: Transfer;
  /** Undefined for an upload. */
  readonly fetch: Fetch | undefined;
  readonly abort: AbortController;
  readonly done: Promise<void>;
  /** The task is aborted when none is left. */
  waiters: number;
}

export class NamedFiles implements Lifecycle {
  readonly store: FileStore;
  readonly #options: NamedFilesOptions;
  readonly #transport: NodeTransport;
  readonly #cleanup: Cleanup;
  /** Each digest has at most one transfer, which all replicas share (N1). */
  readonly #tasks = new Map<string, Task>();
  /** When recent uploads ended, by digest. */
  readonly #uploadedMs = new Map<string, number>();
  /** By request id. */
  readonly #awaitedPlans = new Map<number, (plan?: FilePlan) => void>();
  /** The node at the other end of each connection; undefined in an insecure cluster. */
  readonly #callers = new WeakMap<Socket, string | undefined>();
  /** The leader's last decision on which nodes may copy each file (N3). */
  #readers: FilePlan['readers'] = {};
  /** Shared by the requests that arrive meanwhile. */
  #askingForReaders: Promise<unknown> | undefined;
  #requestId = 0;
  #server: Server | undefined;
  #sweeper: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: NamedFilesOptions) {
    const { directory, credentials, log } = options;
    const store = new FileStore(filesDirectoryOf(directory));
    this.store = store;
    this.#options = options;
    this.#cleanup = new Cleanup({
      store,
      askLeader: () => this.#askLeader(),
      isNeededHere: (sha256) => this.#isNeeded(sha256),
      log,
    });
    this.#transport = new NodeTransport({
      firstPort: fileLimits.firstPort,
      members: options.members,
      onConnection: (socket, from) => {
        this.#callers.set(socket, from);
        this.#server ??= createFileServer({
          store,
          transferOf: (sha256) => this.transferOf(sha256),
          mayRead: (caller, sha256) => this.#mayRead(caller, sha256),
        });
        this.#server.emit('connection', socket);
      },
      onChange: () => {
        const error = this.#transport.problem;
        if (error !== undefined) log({ error }, 'cannot serve files to other nodes');
      },
      log,
    });
    credentials.onChange(() => void this.report());
  }

  transferOf(sha256: string): Transfer | undefined {
    return this.#tasks.get(sha256)?.transfer;
  }

  /** Resolves once the node has the file. */
  async get({ sha256, url }: Omit<NamedFile, 'name'>, signal?: AbortSignal): Promise<void> {
    while (!this.store.has(sha256)) {
      signal?.throwIfAborted();
      const task = this.#tasks.get(sha256) ?? this.#start(sha256, { url });
      try {
        await waitFor(task, signal);
      } catch (error) {
        // A transfer that was aborted, or had another source, says nothing about this one.
        if (task.fetch !== undefined && task.fetch.url === url && !task.abort.signal.aborted) throw error;
      }
    }
  }

  /** Replaces any other transfer of the file, which may be the upload of a client that has vanished. */
  async onUpload(sha256: string, upload: Upload, signal: AbortSignal): Promise<void> {
    for (let task; (task = this.#tasks.get(sha256)) !== undefined;) {
      task.abort.abort(new Error('another client is uploading the same file'));
      await task.done.catch(() => {});
    }
    if (!this.store.has(sha256)) await waitFor(this.#start(sha256, { upload }), signal);
    this.#uploadedMs.set(sha256, performance.now());
  }

  onCopy(sha256: string): void {
    this.get({ sha256 }).then(
      () => this.#uploadedMs.set(sha256, performance.now()),
      (error: unknown) =>
        this.#options.log({ sha256, error: messageOf(error) }, 'failed to copy an uploaded file'),
    );
  }

  onWelcome(): void {
    void this.report();
  }

  onMembers(): void {
    this.#transport.onMembers();
  }

  onPlan(plan: FilePlan): void {
    this.#readers = plan.readers;
    this.#awaitedPlans.get(plan.requestId)?.(plan);
  }

  /** Resolves with whether the report was sent. Never rejects. */
  async report(requestId = ++this.#requestId): Promise<boolean> {
    try {
      await this.#setActive(!this.#isClosed && this.#tasks.size + this.store.list().length > 0);
      const { port } = this.#transport;
      const files = this.store.list().slice(-namedFileLimits.perNodeMax);
      return this.#options.send({
        type: 'files',
        requestId,
        ...(port !== undefined && { port }),
        held: files.filter(({ isPartial }) => !isPartial).map(({ sha256 }) => sha256),
        partial: files.filter(({ isPartial }) => isPartial).map(({ sha256 }) => sha256),
        wanted: [...this.#tasks.values()]
          .flatMap(({ fetch }) => fetch?.wanted ?? [])
          .slice(0, namedFileLimits.perNodeMax),
      });
    } catch (error) {
      this.#options.log({ error: messageOf(error) }, 'failed to list the named files');
      // Other nodes wait for this report.
      return this.#options.send({ type: 'files', requestId, held: [], partial: [], wanted: [] });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { abort } of this.#tasks.values()) abort.abort();
    for (const settle of this.#awaitedPlans.values()) settle();
    void this.#setActive(false);
  }

  #start(
    sha256: string,
    { url, upload }: { readonly url?: string | undefined; readonly upload?: Upload },
  ): Task {
    if (this.#isClosed) throw new Error('the agent is stopping');
    const { lookup, timing, log } = this.#options;
    const abort = new AbortController();
    const transfer = new Transfer(sha256, {
      store: this.store,
      signal: abort.signal,
      makeSpace: (bytes) => this.#cleanup.makeSpace(bytes),
    });
    const fetch = new Fetch(transfer, url, {
      askLeader: async () => (await this.#askLeader())?.sources[sha256],
      transport: this.#transport,
      retryMs: timing.retryMs,
      lookup,
      log,
    });
    const done = Promise.resolve() // Its first report must include it.
      .then(() => (upload === undefined ? fetch.run() : receiveUpload(transfer, upload)))
      .finally(() => {
        this.#tasks.delete(sha256);
        void this.report();
      });
    const task = { transfer, fetch: upload === undefined ? fetch : undefined, abort, done, waiters: 0 };
    this.#tasks.set(sha256, task);
    return task;
  }

  /** Whether the leader allows the calling node to copy this file (N3). */
  async #mayRead(socket: Socket, sha256: string): Promise<boolean> {
    const node = this.#callers.get(socket);
    if (node === undefined) return true;
    this.#askingForReaders ??= this.#askLeader().finally(() => (this.#askingForReaders = undefined));
    await this.#askingForReaders;
    return this.#readers === undefined || this.#readers[sha256]?.includes(node) === true;
  }

  #askLeader(): Promise<FilePlan | undefined> {
    const requestId = ++this.#requestId;
    return new Promise((resolve) => {
      const settle = (plan?: FilePlan): void => {
        clearTimeout(timer);
        this.#awaitedPlans.delete(requestId);
        resolve(plan);
      };
      const timer = setTimeout(settle, fileLimits.planMs);
      this.#awaitedPlans.set(requestId, settle);
      void this.report(requestId).then((isSent) => isSent || settle());
    });
  }

  /** Keeps the timer and the port only while the node has files or transfers (N2). */
  async #setActive(isActive: boolean): Promise<void> {
    const { credentials, insecure, timing } = this.#options;
    if (isActive) this.#sweeper ??= setInterval(() => void this.#sweep(), timing.sweepMs);
    else {
      if (this.#sweeper === undefined) return;
      clearInterval(this.#sweeper);
      this.#sweeper = undefined;
    }
    await this.#transport.configure({
      credentials: credentials.current,
      insecure,
      listens: isActive,
      directory: this.#options.directory,
    });
  }

  async #sweep(): Promise<void> {
    for (const [sha256, atMs] of this.#uploadedMs)
      if (performance.now() - atMs > fileLimits.uploadKeptMs || this.#isAssigned(sha256))
        this.#uploadedMs.delete(sha256);
    await this.#cleanup
      .sweep()
      .catch((error: unknown) =>
        this.#options.log({ error: messageOf(error) }, 'failed to remove unused files'),
      );
    await this.report();
  }

  #isNeeded(sha256: string): boolean {
    return this.#tasks.has(sha256) || this.#uploadedMs.has(sha256) || this.#isAssigned(sha256);
  }

  #isAssigned(sha256: string): boolean {
    return this.#options
      .assigned()
      .some(({ workload }) => workload.namedFiles?.some((file) => file.sha256 === sha256));
  }
}

/** Rejects as soon as `signal` aborts. */
function waitFor(task: Task, signal: AbortSignal | undefined): Promise<void> {
  task.waiters += 1;
  return new Promise((resolve, reject) => {
    const leave = (): void => {
      task.waiters -= 1;
      if (task.waiters === 0) task.abort.abort();
      reject(signal?.reason);
    };
    signal?.addEventListener('abort', leave);
    void task.done
      .then(resolve, (error: unknown) => reject(task.abort.signal.reason ?? error))
      .finally(() => signal?.removeEventListener('abort', leave));
  });
}
