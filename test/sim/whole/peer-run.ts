// One process of a whole peer: the product's Peer and controllers on what stands on its drive, from its start to its end.
// Owns: how it is put together, what the invariants are told of its disk. Does not own: when it ends (WholePeer).

import { raftDefaults } from '../../../raft/config.ts';
import { asIndex } from '../../../raft/types.ts';
import type { VolumeStates } from '../../../src/features/volumes/control/states.ts';
import { VolumeFeed } from '../../../src/features/volumes/feed.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { Control } from '../../../src/server/control/control.ts';
import { Dispatcher } from '../../../src/server/dispatcher/dispatcher.ts';
import type { SeenRuns } from '../../../src/server/peer/membership/seen-runs.ts';
import { Peer } from '../../../src/server/peer/peer.ts';
import type {
  CommandCodec,
  LoadedState,
  RestoredLog,
  StoreIdentity,
} from '../../../src/server/peer/ports.ts';
import { emptyStateHash } from '../../../src/server/state/state-hash.ts';
import { createCommandCodec } from '../../../src/server/storage/codec.ts';
import type { Disk } from '../../../src/server/storage/disk.ts';
import { noPlaces } from '../../peer/no-places.ts';
import { runControllers, runOnLeader, runVolumeControllers } from './controllers.ts';
import type { Drive } from './drive.ts';
import { hashNumber } from './judge.ts';
import type { SimProcess } from './process.ts';
import { openWatchedStores, type WatchedStores } from './stores.ts';
import type { WholePeerOptions } from './whole-peer-options.ts';

export interface RunOptions extends WholePeerOptions {
  readonly process: SimProcess;
  readonly drive: Drive;
  /** How the process uses the drive. */
  readonly disk: Disk;
  /** As by `--join`. */
  readonly joins: boolean;
  /** The highest that its build supports. */
  readonly level: number;
  /** Of the runs of its machine. */
  readonly number: number;
  readonly note: (what: string, ...fields: (string | number | undefined)[]) => void;
  /** It cannot go on. */
  readonly onFatal: (error: unknown) => void;
}

export class Run {
  readonly process: SimProcess;
  /** Absent while it starts. */
  peer: Peer | undefined;
  control: Control | undefined;
  /** Of its agents. */
  gateway: Dispatcher | undefined;
  volumeStates: VolumeStates | undefined;
  /** As its disk says now. */
  identity: () => StoreIdentity | undefined = () => undefined;
  logBase: () => number | undefined = () => undefined;
  /** Of other stores, as it remembers them. */
  seenRuns: SeenRuns | undefined;
  /** A write of its log is under way. */
  isWriting = false;
  /** The beginning of its log is being cut off. */
  isCutting = false;
  isStopping = false;
  readonly #options: RunOptions;
  #requests = 0;

  constructor(options: RunOptions) {
    this.#options = options;
    this.process = options.process;
  }

  async boot(): Promise<void> {
    try {
      await this.#open(await this.#openStores());
    } catch (error) {
      if (!this.process.ended) this.#options.onFatal(error);
    }
  }

  /** A drive that has gone back is nobody's business but its own: others know better. */
  #openStores(): Promise<WatchedStores> {
    const { drive, disk, self, process, situations, observe, note } = this.#options;
    return openWatchedStores({
      drive,
      disk,
      peerId: self.peerId,
      clock: process.clock,
      watch: {
        opened: (log, state) => this.#onOpened(log, state),
        issued: (operation) => {
          this.isWriting = true;
          if (!drive.isOutdated) observe({ kind: 'issued', peer: drive.storeId, operation });
        },
        synced: (operation) => {
          this.isWriting = false;
          note('synced', operation.operation, operation.entries.length);
          if (!drive.isOutdated) observe({ kind: 'synced', peer: drive.storeId, operation });
          if (operation.mended) situations.add('disks repaired');
        },
        cutting: () => (this.isCutting = true),
        cutEnded: () => (this.isCutting = false),
        cut: () => situations.add('logs cut'),
      },
    });
  }

  async #open({ log, state, seenRuns, mismatchFlag }: WatchedStores): Promise<void> {
    const { self, founders, joins, parts, links, plan, prng, process } = this.#options;
    const { drive, onRun, onChanges, onReset, onFatal } = this.#options;
    if (!drive.isOutdated) onRun(drive.storeId, log.identity.incarnation);
    const peer = await Peer.open({
      clusterName: 'sim',
      founders,
      peerId: self.peerId,
      joins,
      version: '0.0.0',
      supportedLevel: this.#options.level,
      raftConfig: { ...raftDefaults, ...plan.raft },
      compaction: plan.cuts,
      log: parts.log(log),
      seenRuns,
      savedPlaces: noPlaces,
      mismatchFlag,
      stateStore: parts.stateStore(state),
      codec: this.#codec(),
      transport: parts.transport(links.transport(self.peerId, process)),
      clock: process.clock,
      seed: prng.next(),
      requestId: () => this.#nextRequest(),
      hash: hash128,
      logger: () => undefined,
      onFatal,
    });
    peer.onChanges((index, changes) => onChanges(peer.view, index, changes));
    peer.onReset((index) => onReset(peer.view, index));
    this.peer = peer;
    this.identity = () => log.identity;
    this.logBase = () => log.base;
    this.seenRuns = seenRuns;
    this.control = this.#runControllers(peer);
    this.gateway = this.#runGateway(peer, this.control);
    const { note, onBroken: onError } = this.#options;
    const { states } = new VolumeFeed({
      peer,
      agents: this.gateway.agents,
      clock: process.clock,
      log: this.#log,
    });
    this.volumeStates = states;
    runVolumeControllers({ peer, process, states, onError, note });
    if (parts.controllers)
      runOnLeader(peer, process, parts.controllers(peer, this.gateway, process.clock, states));
    await peer.start();
  }

  /** An older build must never be asked to apply what it does not know. */
  #codec(): CommandCodec {
    const codec = createCommandCodec();
    const { level, self, situations, onBroken } = this.#options;
    return {
      ...codec,
      decode: (data) => {
        const command = codec.decode(data);
        if (command.kind !== 'level.raise') return command;
        situations.add('levels raised');
        if (level < command.level) {
          onBroken(new Error(`${self.peerId} runs an older build, and applies ${command.kind}`));
        }
        return command;
      },
    };
  }

  #runControllers(peer: Peer): Control {
    const { process, situations, note, onBroken, level } = this.#options;
    return runControllers({
      peer,
      process,
      onTerm: (term) => {
        note('control', term);
        if (term !== undefined) situations.add('leaders that may control');
      },
      onError: onBroken,
      level,
      note,
    });
  }

  #runGateway(peer: Peer, control: Control): Dispatcher {
    const { process } = this.#options;
    return new Dispatcher({
      controlPlane: peer,
      liveness: control,
      onEvent: () => {},
      lookup: (host, _options, callback) => callback(new Error(`${host} is not looked up`), '', 4),
      clock: process.clock,
      log: this.#log,
    });
  }

  readonly #log: Log = (fields, message) => this.#options.note('gateway', message, JSON.stringify(fields));

  #nextRequest(): string {
    const { self, number } = this.#options;
    this.#requests += 1;
    return `${self.peerId}-${number}-${this.#requests}`;
  }

  /** Tells what the disk holds. The log may be given only in part: what was applied is read again when it is needed. */
  #onOpened(
    { hardState, base: { index: base }, tail: log, lastIndex, impaired }: RestoredLog,
    { snapshot, installed }: LoadedState,
  ): { tail: number } {
    const { drive, situations, observe, prng } = this.#options;
    const applied = snapshot?.index ?? asIndex(0);
    if (applied < drive.appliedEver) situations.add('restarts that apply entries again');
    if (installed) situations.add('restarts from a state of another peer');
    if (base > 0) situations.add('restarts with a log cut short');
    if (impaired) situations.add('restarts of peers that lost entries');
    const stateHash = hashNumber(snapshot?.hash ?? emptyStateHash);
    const held = { hardState, base, log, applied, stateHash, impaired };
    if (!drive.isOutdated) observe({ kind: 'started', peer: drive.storeId, ...held });
    const given = prng.chance(0.5) ? Number.POSITIVE_INFINITY : prng.int({ from: 1, to: 20 });
    if (given < lastIndex) situations.add('restarts with a log read only in part');
    return { tail: given };
  }
}
