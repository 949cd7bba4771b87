// Three simulated machines, each with a peer and an agent, that take over while the others are only cut off. The judge of the other runs
// knows a single history, so this run has its own checks.

import './bounds.ts';
import { setImmediate } from 'node:timers/promises';
import { asPeerId } from '../../../raft/types.ts';
import { ReturnController } from '../../../src/features/takeovers/controller.ts';
import { Sides } from '../../../src/features/takeovers/sides.ts';
import type { VolumeFacts } from '../../../src/features/volumes/control/copies.ts';
import { present } from '../../../src/lib/assert.ts';
import { type Clock, systemClock } from '../../../src/lib/clock.ts';
import { Prng } from '../../../src/lib/prng.ts';
import type { CommandBody } from '../../../src/model/command.ts';
import type { TakeoverReply } from '../../../src/model/takeover-schema.ts';
import type { SignedTakeover } from '../../../src/model/takeover.ts';
import { recoverStorage } from '../../../src/server/offline/recover.ts';
import type { Peer } from '../../../src/server/peer/peer.ts';
import { createCommandCodec } from '../../../src/server/storage/codec.ts';
import type { Storage } from '../../../src/server/storage/open.ts';
import { Trace } from '../trace.ts';
import { VirtualTime } from '../virtual-time.ts';
import { nowhere } from './agent-session.ts';
import { SimAgent } from './agent.ts';
import { SimBox } from './box.ts';
import { SimLinks } from './links.ts';
import { soundWholeParts } from './machine.ts';
import { drawWholePlan, quiet } from './plan.ts';
import { Situations } from './situations.ts';
import { openWatchedStores } from './stores.ts';
import type { Directory } from './volumes/disk.ts';
import { VolumeLedger } from './volumes/ledger.ts';
import { NodeVolumes } from './volumes/node-volumes.ts';
import { WholePeer } from './whole-peer.ts';
import { originOf } from './workload.ts';

export interface SimMachine {
  readonly name: string;
  readonly peer: WholePeer;
  readonly agent: SimAgent;
  readonly volumes: NodeVolumes;
}

const founders = [1, 2, 3].map((place) => ({
  peerId: asPeerId(`pi-${place}`),
  api: `http://127.0.0.1:${6_060 + place}`,
  raft: `pi-${place}:7070`,
}));

const ignore = (): void => {};
const livenessMs = 120_000;

/** Two writers are expected here. It only notes the node of each row. */
class Rows extends VolumeLedger {
  readonly writers: string[] = [];

  override started(): void {}

  override replaced(): void {}

  override write(node: string, directories: ReadonlyMap<string, Directory>): void {
    for (const { rows } of directories.values()) rows.push(this.writers.length);
    this.writers.push(node);
  }
}

export class TakeoverRun {
  readonly time = new VirtualTime();
  readonly prng: Prng;
  readonly machines: readonly SimMachine[];
  readonly rows = new Rows(
    () => [],
    () => 0,
  );
  /** By machine: of the current process of its peer. */
  readonly sides = new Map<string, Sides>();
  /** The number of comparisons, by the machine that has begun them. */
  readonly calls = new Map<string, number>();
  /** By machine: as if on its disk. */
  readonly #markers = new Map<string, SignedTakeover>();
  readonly #links: SimLinks;
  #broken: unknown;
  #requests = 0;

  constructor(seed: number) {
    const prng = (this.prng = new Prng(seed));
    const fork = (): Prng => new Prng(prng.next());
    const plan = quiet(drawWholePlan(prng), prng);
    const watch = { sent: ignore, delivered: ignore, up: ignore, down: ignore, lost: ignore };
    const { time } = this;
    const links = (this.#links = new SimLinks({
      time,
      prng: fork(),
      faults: plan.network,
      watch,
      addressOf: (name) => `${name}:7070`,
    }));
    const situations = new Situations();
    let drives = 0;
    const peers = founders.map(
      (self) =>
        new WholePeer({
          self,
          founders,
          time,
          plan,
          links,
          situations,
          prng: fork(),
          parts: {
            ...soundWholeParts,
            controllers: (peer, _, clock) => [this.#wire(self.peerId, peer, clock)],
          },
          trace: new Trace(undefined),
          nextDrive: () => (drives += 1),
          observe: ignore,
          onChanges: ignore,
          onReset: ignore,
          onRun: ignore,
          onCrash: () => time.after(1, () => this.machines.forEach(({ agent }) => agent.onProcessEnd())),
          onBroken: this.#onBroken,
        }),
    );
    this.machines = peers.map((peer) => {
      const { name } = peer;
      const box = new SimBox({ name, time, prng: fork(), witness: { onStart: ignore } });
      const volumes = new NodeVolumes({
        box,
        time,
        prng: fork(),
        ledger: this.rows,
        guard: (check) => check(),
        reach: (node) => {
          const { copier } = this.machine(node).volumes;
          return copier.isUp && !links.isCut(name, node) ? copier : undefined;
        },
      });
      const agent = new SimAgent({
        box,
        time,
        prng: fork(),
        peers,
        links,
        situations,
        volumes,
        note: ignore,
        hasEngine: false,
        probe: undefined,
      });
      peer.start();
      return { name, peer, agent, volumes };
    });
  }

  machine(name: string | undefined): SimMachine {
    return present(
      this.machines.find((one) => one.name === name),
      'the machine exists',
    );
  }

  get leaders(): readonly SimMachine[] {
    return this.machines.filter(({ peer }) => peer.peer?.controlTerm() !== undefined);
  }

  /** What the leader among `side` knows. */
  facts(side: readonly SimMachine[]): VolumeFacts | undefined {
    const { peer, run } = this.leaders.find((one) => side.includes(one))?.peer ?? {};
    return peer && run?.volumeStates && { view: peer.view, states: run.volumeStates };
  }

  /** Sends the command of `choose` to the leader among `side`, until it is accepted. */
  async ask(
    side: readonly SimMachine[],
    choose: (facts: VolumeFacts) => CommandBody | undefined,
  ): Promise<void> {
    let state: 'idle' | 'sent' | 'accepted' = 'idle';
    await this.reach('an accepted command', () => {
      const [leader, facts] = [this.leaders.find((one) => side.includes(one)), this.facts(side)];
      const body = state === 'idle' ? facts && choose(facts) : undefined;
      if (leader !== undefined && body !== undefined) {
        state = 'sent';
        this.#requests += 1;
        const settle = (isAccepted: boolean): void =>
          this.time.after(200, () => (state = isAccepted ? 'accepted' : 'idle'));
        leader.peer.peer?.propose(body, originOf(`takeover-${this.#requests}`)).then(
          ({ result }) => settle(result.kind !== 'refused'),
          () => settle(false),
        );
      }
      return state === 'accepted';
    });
  }

  cutOff({ name, agent }: SimMachine): void {
    for (const other of this.machines.filter((one) => one.name !== name)) {
      this.#links.cut(name, other.name);
      agent.cut([other.name]);
      other.agent.cut([name]);
    }
  }

  heal(): void {
    for (const { name, agent } of this.machines) {
      agent.mend();
      for (const other of this.machines) if (name < other.name) this.#links.mend(name, other.name);
    }
  }

  reboot({ peer, agent }: SimMachine): void {
    peer.crash('power');
    agent.losePower();
    peer.start();
    agent.start();
  }

  /** The offline step of `orion cluster takeover`. */
  async takeOver({ name, peer }: SimMachine): Promise<void> {
    const epoch = present(peer.peer, 'the peer runs').epoch + 1;
    peer.crash('killed');
    const { drive } = peer;
    const watch = { issued: ignore, synced: ignore, cutting: ignore, cutEnded: ignore, cut: ignore };
    const open = async <Result>(work: (storage: Storage) => Promise<Result>): Promise<Result> => {
      const stores = await openWatchedStores({
        drive,
        disk: drive.disk,
        peerId: asPeerId(name),
        clock: systemClock,
        watch: { ...watch, opened: () => ({ tail: Infinity }) },
      });
      const result = await work({ ...stores, codec: createCommandCodec() } as unknown as Storage);
      await Promise.all([stores.log.close(), stores.state.close()]);
      return result;
    };
    const listed = founders.map(({ peerId: id, api, raft }) => ({ id, api, raft }));
    const lost = this.machines.flatMap((one) => (one.name === name ? [] : one.name));
    await recoverStorage(open, {
      dataDir: nowhere,
      lost,
      epoch,
      self: { id: name, api: peer.api, raft: peer.raft },
      listed,
    });
    peer.start();
  }

  async pass(ms: number): Promise<void> {
    const endMs = this.time.now + ms;
    await this.reach('the end of a wait', () => this.time.now >= endMs);
  }

  async reach(what: string, isDone: () => boolean): Promise<void> {
    const endMs = this.time.now + livenessMs;
    while (!isDone()) {
      if (this.time.now > endMs || !this.time.step()) throw new Error(`liveness: waited in vain for ${what}`);
      await setImmediate();
      if (this.#broken !== undefined) throw this.#broken;
    }
  }

  readonly #onBroken = (error: unknown): void => {
    this.#broken ??= error;
  };

  /** As src/features/takeovers/feature.ts does it. */
  #wire(name: string, peer: Peer, clock: Clock): ReturnController {
    const sides = new Sides({
      peer,
      clock,
      log: ignore,
      credentials: () => undefined,
      save: (signed) => this.#markers.set(name, signed),
      compare: (api, offered) => this.#compare(name, api, offered, clock),
    });
    sides.start(this.#markers.get(name), this.#onBroken);
    this.sides.set(name, sides);
    return new ReturnController({ peer, sides, clock, onError: this.#onBroken });
  }

  #compare(
    from: string,
    api: string,
    offered: SignedTakeover | undefined,
    clock: Clock,
  ): Promise<TakeoverReply | undefined> {
    const { name, peer } = this.machine(founders.find((one) => one.api === api)?.peerId);
    this.calls.set(from, (this.calls.get(from) ?? 0) + 1);
    return new Promise((resolve) => {
      clock.after(5_000, () => resolve(undefined));
      const sides = this.sides.get(name);
      if (this.#links.isCut(from, name) || peer.peer === undefined || sides === undefined) return;
      peer.enter(() => {
        Promise.resolve(offered && sides.consider(offered)).then(
          () => clock.after(1, () => resolve(sides.reply())),
          ignore, // The response is an error.
        );
      });
    });
  }
}
