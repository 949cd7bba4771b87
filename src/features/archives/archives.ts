// The archives of one peer: its store, copying from other peers, and replication to them.
//
// A witness takes no archives. It reads them from the other peers, so that it can still serve downloads and backups.

import { ArchiveClient, tooFewCopies } from '../../client/archives.ts';
import type { ApiEndpoint, Security } from '../../lib/endpoint.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Http } from '../../lib/http.ts';
import { sleep } from '../../lib/until.ts';
import { isWitnessNamed } from '../../model/scheduling/witness.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import type { ArchiveCopies, ArchiveName, Archives, ArchiveStatus } from '../../protocol/api/archives.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { RateLimiter } from '../../server/peer/rate-limiter.ts';
import { copyToMajority } from './copies.ts';
import { Fetcher } from './fetcher.ts';
import { archiveLimits } from './limits.ts';
import { NamedArchives } from './named.ts';
import { ArchiveStore, type ArchiveStoreOptions } from './store.ts';

export interface PeerArchivesOptions extends Pick<
  ArchiveStoreOptions,
  'directory' | 'clock' | 'report' | 'bytesMax' | 'freeBytes'
> {
  readonly controlPlane: Pick<ControlPlane, 'view' | 'cluster' | 'peerApis' | 'onChanges' | 'onReset'>;
  /** Of this peer. */
  readonly id: string;
  readonly http: Http;
  /** The TLS settings for requests to other peers. */
  readonly security: () => Security | undefined;
}

export class PeerArchives implements Archives {
  readonly store: ArchiveStore;
  readonly names: NamedArchives;
  readonly fetcher: Fetcher;
  readonly #options: PeerArchivesOptions;
  readonly #others: ArchiveClient;
  /** A client of the peers that are no witnesses. */
  readonly #source: ArchiveClient;
  readonly #rate: RateLimiter;
  readonly #unsubscribe: readonly (() => void)[];
  #reads = 0;

  private constructor(options: PeerArchivesOptions, store: ArchiveStore, named: NamedArchives) {
    const { controlPlane, http, clock, report } = options;
    this.#options = options;
    this.store = store;
    this.names = named;
    this.#others = new ArchiveClient(http, this.#otherPeers);
    this.#source = new ArchiveClient(http, () => this.#workers().map(({ api }) => this.#endpointAt(api)));
    this.fetcher = new Fetcher({ store, others: this.#others, report });
    this.#rate = new RateLimiter({ clock, bytesPerSecond: archiveLimits.archiveBytesPerSecond });
    this.#unsubscribe = [
      controlPlane.onChanges((_index, changes) => named.onChanges(changes)),
      controlPlane.onReset(() => named.forget()),
    ];
  }

  static async open(options: PeerArchivesOptions): Promise<PeerArchives> {
    const named = new NamedArchives(options.controlPlane.view);
    const store = await ArchiveStore.open({ ...options, isNamed: (digest) => named.has(digest) });
    return new PeerArchives(options, store, named);
  }

  async close(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    await this.fetcher.stop();
  }

  get isWitness(): boolean {
    const { controlPlane, id } = this.#options;
    return isWitnessNamed(controlPlane.view, id);
  }

  list(): readonly ArchiveStatus[] {
    return this.store.list();
  }

  status(digest: string): ArchiveStatus {
    this.store.use(digest);
    return this.store.status(digest);
  }

  /** The archives of the peer at that URL. */
  listAt(api: string): Promise<readonly ArchiveStatus[]> {
    return this.#others.listAt(this.#endpointAt(api));
  }

  async append(
    archive: ArchiveName,
    offset: number,
    body: AsyncIterable<Uint8Array>,
  ): Promise<ArchiveStatus> {
    this.#assertStoring();
    return this.store.append(archive, offset, body);
  }

  async read(digest: string, offset: number): Promise<AsyncIterable<Uint8Array>> {
    const isComplete = this.store.status(digest).state === 'complete';
    const isRelayed = !isComplete && this.isWitness;
    if (!isComplete && !isRelayed && (this.fetcher.isFetching(digest) || this.names.has(digest))) {
      throw new OrionError('BUSY', 'this peer is still copying the archive; retry, or try another peer');
    }
    if (this.#reads >= archiveLimits.archiveReadsMax) {
      throw new OrionError('BUSY', 'this peer is sending too many archives; retry, or try another peer');
    }
    return this.#paced(await (isRelayed ? this.#relay(digest, offset) : this.store.read(digest, offset)));
  }

  async #relay(digest: string, offset: number): Promise<AsyncIterable<Uint8Array>> {
    const { state, received: bytes } = await this.#source.status(digest).catch(() => this.status(digest));
    if (state === 'complete') return this.#source.read({ digest, bytes, offset });
    throw new OrionError('BUSY', 'this peer is a witness, and reaches no peer that has the archive; retry');
  }

  #assertStoring(): void {
    if (!this.isWitness) return;
    const others = this.#workers().map(({ api }) => api);
    throw new OrionError(
      'STORE_FULL',
      `This peer is a witness, and stores no files: use ${others.join(' or ')}.`,
    );
  }

  obtain(archive: ArchiveName): ArchiveStatus {
    this.#assertStoring();
    const { digest } = archive;
    const failure = this.fetcher.isFetching(digest) ? undefined : this.fetcher.failureOf(digest);
    this.fetcher.obtain(archive);
    const status = this.status(digest);
    if (failure !== undefined && status.state !== 'complete') throw new OrionError('BUSY', failure);
    return status;
  }

  copy(archive: ArchiveName, withinMs: number): Promise<ArchiveCopies> {
    const { clock, controlPlane } = this.#options;
    return copyToMajority(archive, withinMs, {
      clock,
      members: () => {
        const { self, peers } = controlPlane.cluster();
        return peers.map(({ id, voter, witness, role, api }) => ({
          id,
          voter,
          witness,
          isAway: role === 'unknown',
          endpoint: id === self ? undefined : this.#endpointAt(api),
        }));
      },
      ask: async (endpoint, { digest }, isToCopy) => {
        if (endpoint === undefined) return isToCopy ? this.obtain(archive) : this.status(digest);
        return isToCopy ? this.#others.fetchAt(endpoint, archive) : this.#others.statusAt(endpoint, digest);
      },
    });
  }

  async ensure(archives: readonly ArchiveName[], withinMs: number): Promise<void> {
    const unknown = archives.filter(({ digest }) => !this.names.has(digest)); // The others were replicated before the state referred to them.
    for (const copies of await Promise.all(unknown.map((archive) => this.copy(archive, withinMs)))) {
      if (copies.copies >= copies.needed) continue;
      if (copies.received > 0 || copies.problems.length > 0) throw tooFewCopies(copies);
      const message = `No peer has the files ${copies.digest}, which the manifest names.`;
      throw new OrionError('MISSING_ARCHIVE', message);
    }
  }

  named(): readonly ArchiveName[] {
    return [...this.names.sources().values()];
  }

  async sort(archives: readonly ArchiveName[]): ReturnType<Archives['sort']> {
    const isHere = ({ digest }: ArchiveName): boolean => this.status(digest).state === 'complete';
    const here = archives.filter(isHere);
    const lost = archives.filter((archive) => !isHere(archive));
    const elsewhere = lost.length > 0 ? await this.#heldByOthers() : new Set<string>();
    if (this.isWitness) {
      const isLost = (archive: ArchiveName): boolean => !isHere(archive) && !elsewhere.has(archive.digest);
      return { here: archives.filter((archive) => !isLost(archive)), lost: archives.filter(isLost) };
    }
    if (lost.some(({ digest }) => elsewhere.has(digest))) {
      throw new OrionError('BUSY', 'this peer is still copying service files; retry, or try another peer');
    }
    return { here, lost };
  }

  /** Digests of the complete archives on the peers that respond. Throws BUSY on a witness if none does. */
  async #heldByOthers(): Promise<ReadonlySet<string>> {
    const lists = await Promise.all(
      this.#otherPeers().map((peer) => this.#others.listAt(peer).catch(() => undefined)),
    );
    if (this.isWitness && lists.every((list) => list === undefined))
      throw new OrionError('BUSY', 'this peer is a witness, and reaches no peer that has files; retry');
    return new Set(
      lists
        .flatMap((list) => list ?? [])
        .flatMap(({ digest, state }) => (state === 'complete' ? [digest] : [])),
    );
  }

  #workers(): readonly PeerView[] {
    return this.#options.controlPlane.cluster().peers.filter(({ witness }) => witness !== true);
  }

  /** Witnesses come last: they would only relay the others. */
  readonly #otherPeers = (): readonly ApiEndpoint[] => {
    const workers = new Set(this.#workers().map(({ api }) => api));
    const others = this.#options.controlPlane.peerApis().slice(1);
    return others.toSorted((a, b) => Number(workers.has(b)) - Number(workers.has(a))).map(this.#endpointAt);
  };

  readonly #endpointAt = (target: string): ApiEndpoint => ({ target, security: this.#options.security() });

  async *#paced(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    this.#reads += 1;
    try {
      for await (const piece of source) {
        const waitMs = this.#rate.take(piece.length);
        if (waitMs > 1) await sleep(waitMs, { clock: this.#options.clock });
        yield piece;
      }
    } finally {
      this.#reads -= 1;
    }
  }
}
