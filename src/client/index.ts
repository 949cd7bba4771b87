// `orion/client`: the client for Node programs, including the CLI and the terminal UI. It adds Node's HTTP transport to
// client.ts, which browsers use directly.

import type { ClusterInvitation, Hub } from '../features/federation/schema.ts';
import type { Http } from '../lib/http.ts';
import type { Node } from '../model/objects.ts';
import { nodeHttp } from '../platform/net/node-http.ts';
import { sealSecretFor } from '../platform/pki/secrets.ts';
import { openTunnel, type Tunnel } from '../platform/tunnels/client-tunnel.ts';
import {
  type Content,
  sendFile,
  sendVolumeFile,
  type UploadedFile,
} from '../platform/tunnels/file-upload.ts';
import { type ExportOptions, receiveExport } from '../platform/tunnels/volume-export.ts';
import type { TunnelRequest } from '../protocol/agent/tunnel.ts';
import type { Ejection } from '../protocol/api/ejection.ts';
import type { SecurityResponse } from '../protocol/api/machines.ts';
import { problemError } from '../protocol/api/problem.ts';
import type { ArchiveReading } from './archives.ts';
import { AssistantClient } from './assistant.ts';
import { OrionClient as Client } from './client.ts';
import type { ConnectionOptions } from './connection.ts';
import type { WriteOptions } from './options.ts';
import { appPath, jsonBody, keyOf, objectPath, queryText } from './request-parts.ts';
import type { UploadOptions } from './volume.ts';

// The public API.
export { isOrionError, OrionError } from '../lib/errors.ts';
export type {
  Assignment,
  Event,
  Job,
  Node,
  OrionObject,
  Repository,
  Run,
  Secret,
  Service,
  Setting,
  Volume,
} from '../model/objects.ts';
export type { Cluster, Hub } from '../features/federation/schema.ts';
export type { Delivery, Message, Queue } from '../features/queues/schema.ts';
export type {
  NodeHistory,
  NodeUsage,
  ReplicaUsage,
  ServiceUsage,
  Usage,
  UsageRange,
} from '../protocol/agent/usage.ts';
export type { Tunnel } from '../platform/tunnels/client-tunnel.ts';
export type { WatchOptions, WatchUpdate } from './watch.ts';

interface ReplicaOptions {
  /** Default: any that is ready. */
  readonly replica?: number | undefined;
}

type Terminal = Extract<TunnelRequest, { kind: 'exec' }>['terminal'];

export class OrionClient extends Client {
  constructor(options: ConnectionOptions, http: Http = nodeHttp) {
    super(options, http, (key, name, secret) => {
      const { name: _name, ...sealed } = sealSecretFor(key, name, Buffer.from(secret));
      return sealed;
    });
  }

  /** Facts and prompts for models, and chat. */
  assistant(): AssistantClient {
    return new AssistantClient((open) => this.connection.connect(open));
  }

  /** Runs a program in a replica's directory and environment. */
  async exec(
    service: string,
    command: readonly string[],
    { terminal, ...options }: ReplicaOptions & { readonly terminal?: Terminal } = {},
  ): Promise<Tunnel> {
    const request = { kind: 'exec', command: [...command], ...(terminal !== undefined && { terminal }) };
    return this.#tunnel(service, request as TunnelRequest, options);
  }

  /** Connects to a replica's port, by name or number. */
  async forward(service: string, port: string, options: ReplicaOptions = {}): Promise<Tunnel> {
    return this.#tunnel(service, { kind: 'forward', port }, options);
  }

  /** `output` is a tar file of `path`, which is relative to the replica's directory. */
  async readFiles(service: string, path: string, options: ReplicaOptions = {}): Promise<Tunnel> {
    return this.#tunnel(service, { kind: 'read', path }, options);
  }

  /**
   * `input` takes a tar file with one top-level entry. If `path` is a directory, `output` is `folder` and the entry goes into it.
   * Otherwise the entry is written to `path`, and must be named like its last component.
   */
  async writeFiles(service: string, path: string, options: ReplicaOptions = {}): Promise<Tunnel> {
    return this.#tunnel(service, { kind: 'write', path }, options);
  }

  /** Writes a volume to `to` as a tar file, and leaves `to` open. If this throws, tar rejects what was written. */
  async exportVolume(
    name: string,
    to: NodeJS.WritableStream,
    { withExcluded, ...options }: ExportOptions & { readonly withExcluded?: true | undefined } = {},
  ): Promise<void> {
    const path = `${objectPath('volumes', name)}/export${queryText({ withExcluded })}`;
    await receiveExport(await this.#open(path), to, options);
  }

  /** Writes a file into a volume. `content` has `file.bytes` bytes. Throws PRECONDITION_FAILED unless the volume has what `file.replaces` says. */
  async writeVolumeFile(name: string, file: UploadOptions, content: Content): Promise<void> {
    await sendVolumeFile(await this.#open(this.volume(name).uploadPath(file)), content);
  }

  /** The variables, files and secrets of the containers of an app. It needs the role admin. */
  async ejection(app: string): Promise<Ejection> {
    return this.connection.json({ method: 'GET', path: `${appPath(app)}/ejection` });
  }

  /** `output` is that of `docker save` for the image of a service. It is empty if a registry serves the image to everyone. */
  async exportImage(service: string): Promise<Tunnel> {
    return this.#open(`${objectPath('services', service)}/image`);
  }

  /** Streams an archive that the peers store. The caller verifies its digest. */
  async *readArchive(reading: ArchiveReading): AsyncGenerator<Uint8Array, void, undefined> {
    await this.cluster(); // discovers the other peers
    const { ArchiveClient } = await import('./archives.ts');
    yield* new ArchiveClient(this.connection.http, () => this.connection.endpoints).read(reading);
  }

  /** Stores a named file on a node, unless one has it. After an interruption, the next call resumes. */
  async uploadFile(file: UploadedFile): Promise<void> {
    const path = `/api/files/${encodeURIComponent(file.sha256)}/upload${queryText({ bytes: file.bytes })}`;
    await sendFile(await this.#open(path), file);
  }

  /** Makes a node a witness, after a drain if it has work or data. False reverses that. */
  async witness(node: string, isOn: boolean, options: WriteOptions = {}): Promise<Node> {
    const path = `${objectPath('nodes', node)}/${isOn ? 'witness' : 'unwitness'}`;
    return this.connection.json({ method: 'POST', path, ...jsonBody({}, options), ...keyOf(options) });
  }

  /** The shell script that installs the build of a peer on a new machine. */
  async installScript(): Promise<string> {
    return this.connection.text({ method: 'GET', path: '/api/install' });
  }

  /** A token with which another cluster joins this hub as `name`. It dials `addresses` (`HOST:PORT`), or else the peers. */
  async inviteCluster(name: string, addresses?: readonly string[]): Promise<ClusterInvitation> {
    return this.connection.json({ method: 'POST', path: '/api/clusters', ...jsonBody({ name, addresses }) });
  }

  /** Makes this cluster a member of the hub that issued `token`. Deleting the returned object ends the link. */
  async joinHub(token: string, allow: Hub['spec']['allow'] = 'readonly'): Promise<Hub> {
    return this.connection.json({
      method: 'POST',
      path: '/api/hubs',
      ...jsonBody({ token, allow }),
    });
  }

  /** Rotates the cluster's CA. With `finish`, stops trusting earlier CAs. */
  async rotateAuthority({ finish }: { readonly finish: boolean }): Promise<SecurityResponse> {
    return this.connection.json({
      method: 'POST',
      path: '/api/security/rotate',
      ...jsonBody({ finish }),
    });
  }

  /** Deletes the CAs for local names with their certificates. The cluster then creates new ones. */
  async replaceLocalCas(options: WriteOptions = {}): Promise<void> {
    await this.connection.text({
      method: 'DELETE',
      path: '/api/security/local-authorities',
      ...keyOf(options),
    });
  }

  #tunnel(service: string, request: TunnelRequest, { replica }: ReplicaOptions): Promise<Tunnel> {
    return this.#open(`${objectPath('services', service)}/tunnel${queryText({ replica })}`, request);
  }

  #open(path: string, request?: TunnelRequest): Promise<Tunnel> {
    return this.connection.connect((peer, check) =>
      openTunnel(peer, path, request, { refused: problemError, check }),
    );
  }
}
