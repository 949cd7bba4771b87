// Several peers with real stores, and APIs that ask each other, in one process.

import { createHash } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { ArchiveClient } from '../../src/client/archives.ts';
import { PeerArchives } from '../../src/features/archives/archives.ts';
import { ArchiveController } from '../../src/features/archives/controller.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { nodeHttp } from '../../src/platform/net/node-http.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import type { ArchiveName } from '../../src/protocol/api/archives.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { buildTestApi } from '../api/rig.ts';
import { node, service } from '../cli/objects.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';

export class ArchivePeer {
  readonly id: string;
  readonly directory: string;
  readonly controlPlane = new FakeControlPlane();
  readonly logged: string[] = [];
  archives!: PeerArchives;
  url = '';
  isVoter = true;
  isWitness = false;
  /** The others have no connection to it. */
  isAway = false;
  /** What it says of itself. */
  alarm: string | undefined;
  /** Learners that may become voters when this peer leads. */
  promotable: readonly string[] | undefined;
  /** On its disk. */
  freeBytes = 2 ** 40;
  #stop = async (): Promise<void> => {};

  constructor(id: string, directory: string) {
    this.id = id;
    this.directory = directory;
  }

  async start(): Promise<void> {
    const { controlPlane } = this;
    const log = (fields: object, message: string): void =>
      void this.logged.push(`${message} ${JSON.stringify(fields)}`);
    this.archives = await PeerArchives.open({
      id: this.id,
      directory: this.directory,
      controlPlane,
      http: nodeHttp,
      security: () => undefined,
      clock: systemClock,
      report: log,
      freeBytes: async () => this.freeBytes,
    });
    const keeper = new ArchiveController({
      archives: this.archives,
      controlPlane,
      clock: systemClock,
      alarm: (message) => (this.alarm = message),
      setPromotable: (learners) => (this.promotable = learners),
      report: log,
    });
    keeper.start();
    const { app } = buildTestApi({
      controlPlane,
      archives: this.archives,
      log,
    });
    await app.listen({ host: '127.0.0.1', port: this.url === '' ? 0 : Number(new URL(this.url).port) });
    this.url = `http://127.0.0.1:${(app.server.address() as AddressInfo).port}`;
    this.#stop = async () => {
      keeper.stop();
      await app.close();
      await this.archives.close();
    };
  }

  /** The state of this peer has a service with these files from now on, or none. */
  use(source: ArchiveName | undefined): void {
    const before = this.controlPlane.view.services.get('web');
    const { spec, ...row } = service('web');
    const named = source && { digest: source.digest, bytes: source.bytes };
    const after = named && { ...row, spec: { ...spec, source: named } };
    this.controlPlane.write({ before, after });
  }

  becomeWitness(): void {
    this.isWitness = true;
    this.controlPlane.write({ before: undefined, after: { ...node(this.id, ''), spec: { witness: true } } });
  }

  async stop(): Promise<void> {
    await this.#stop();
    this.#stop = async () => {};
  }
}

export class ArchiveCluster {
  readonly #directory = mkdtempSync(join(tmpdir(), 'orion-archives-'));
  readonly peers: ArchivePeer[] = [];

  static async start(count: number): Promise<ArchiveCluster> {
    const cluster = new ArchiveCluster();
    for (let at = 1; at <= count; at += 1) {
      const peer = new ArchivePeer(`pi-${at}`, join(cluster.#directory, `pi-${at}`));
      peer.controlPlane.cluster = () => cluster.#seenBy(peer);
      peer.controlPlane.peerApis = () => [
        peer.url,
        ...cluster.peers.filter((one) => one !== peer).map(({ url }) => url),
      ];
      cluster.peers.push(peer);
      await peer.start();
    }
    return cluster;
  }

  /** Asks all of them, or these. */
  client(peers: readonly ArchivePeer[] = this.peers): ArchiveClient {
    return new ArchiveClient(nodeHttp, () => peers.map(({ url }) => ({ target: url })));
  }

  async stop(): Promise<void> {
    await Promise.all(this.peers.map((peer) => peer.stop()));
    await removeTestDirectory(this.#directory);
  }

  #seenBy({ id: self }: ArchivePeer): ClusterView {
    const peers = this.peers.map(({ id, url, isVoter, isWitness, isAway }) => ({
      id,
      storeId: `disk-${id}`,
      api: url,
      voter: isVoter,
      role: isAway ? 'unknown' : 'follower',
      ...(isWitness && { witness: true }),
    }));
    return { self, peers } as unknown as ClusterView;
  }
}

/** What an upload needs to know of `content`. */
export function archiveOf(content: Buffer): {
  readonly digest: string;
  readonly bytes: number;
  readonly read: (offset: number) => Readable;
} {
  const digest = `sha256:${createHash('sha256').update(content).digest('hex')}`;
  return {
    digest,
    bytes: content.length,
    read: (offset) => Readable.from([content.subarray(offset)], { objectMode: false }),
  };
}

export async function contentOf(source: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of source) pieces.push(piece);
  return Buffer.concat(pieces);
}
