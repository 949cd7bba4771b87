// A simulated node: its box, and the agent that runs there from start to end. Owns: whether the agent runs, what it reaches. Does not own:
// when it is struck, what must hold.
//
// A1. What runs on the box outlives the agent; so does all that the agent has written down.
// A2. An agent that cannot reach the leader is connected with it by a peer that can (src/server/dispatcher/relay.ts).
// A3. An agent that was away while all peers that it knew were replaced needs other `--peers`.

import { agentLimits } from '../../../agent/limits.ts';
import { createSequence } from '../../../agent/replicas/status.ts';
import { DesiredSet } from '../../../agent/session/desired.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { announcedCapabilities, parseCapabilities } from '../../../src/model/capabilities.ts';
import type { MachineProbe, ProbeOutcome } from '../../../src/model/network/machine-probe.ts';
import type { MachineFacts } from '../../../src/model/scheduling/machine-facts.ts';
import type { Takeover } from '../../../src/model/takeover.ts';
import type { Replica } from '../../../src/protocol/agent/agent-directory.ts';
import {
  agentProtocolVersion,
  type AgentDown,
  type AgentUp,
  type Assigned,
} from '../../../src/protocol/agent/agent.ts';
import type { Dispatcher } from '../../../src/server/dispatcher/dispatcher.ts';
import type { ControlPlane } from '../../../src/server/peer/control-plane.ts';
import type { VirtualTime } from '../virtual-time.ts';
import { AgentSession, type Dial, nowhere } from './agent-session.ts';
import type { Program, SimBox } from './box.ts';
import type { SimLinks } from './links.ts';
import type { SimProcess } from './process.ts';
import type { Situations } from './situations.ts';
import { SimSupervisor } from './supervisor.ts';
import { Wire } from './wire.ts';

const wallStartMs = 1_700_000_000_000;

/** The part of an agent that keeps volumes. It outlives the agent, like a disk. */
export interface AgentVolumes {
  readonly facts?: MachineFacts;
  start(agent: {
    readonly send: (message: AgentUp) => void;
    readonly assigned: () => readonly Assigned[];
  }): void;
  stop(): void;
  onWelcome(takeover: Takeover | undefined): void;
  onMessage(message: AgentDown): void;
  /** Asks the leader for the volumes that the image of a replica lacks. False once it has them. */
  awaitsImageVolumes?(assigned: Assigned): boolean;
  /** False while a replica has to wait for its volumes. */
  mayStart(assigned: Assigned): boolean;
  onStart(program: Program): void;
}

/** A peer, as far as an agent connects to it. */
export interface DialledPeer {
  readonly name: string;
  readonly api: string;
  readonly isFounder: boolean;
  readonly isDown: boolean;
  readonly peer: Pick<ControlPlane, 'controlTerm' | 'leaderApi'> | undefined;
  readonly run: { readonly gateway: Dispatcher | undefined; readonly process: SimProcess } | undefined;
  enter(run: () => void): void;
}

export interface SimAgentOptions {
  /** With it, the node has a proxy, and its name is its address. */
  readonly probe: ((from: string, probe: MachineProbe) => Promise<ProbeOutcome>) | undefined;
  readonly volumes: AgentVolumes | undefined;
  readonly hasEngine: boolean;
  readonly box: SimBox;
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly peers: readonly DialledPeer[];
  readonly links: Pick<SimLinks, 'isCut'>;
  readonly situations: Pick<Situations, 'add'>;
  readonly note: (what: string, ...fields: (string | number | undefined)[]) => void;
}

interface Running {
  readonly session: AgentSession;
  readonly supervisor: SimSupervisor;
}

export class SimAgent {
  readonly box: SimBox;
  readonly #options: SimAgentOptions;
  /** In memory, as if its disk had it: this agent never loses what it accepted. */
  readonly #desired = new DesiredSet(nowhere, undefined);
  #records: readonly Replica[] = [];
  /** `--peers`. */
  #configured: readonly string[];
  #remembered: readonly string[] = [];
  #run: Running | undefined;
  #starts = 0;
  /** Names of peers that it does not reach. */
  readonly #cut = new Set<string>();
  #isLeaving = false;
  /** A leader knows that the machine shuts down. */
  #hasHashAt = false;

  constructor(options: SimAgentOptions) {
    this.#options = options;
    this.box = options.box;
    this.#configured = options.peers.filter(({ isFounder }) => isFounder).map(({ api }) => api);
    this.start();
  }

  get isDown(): boolean {
    return this.#run === undefined;
  }

  /** It has a session with a leader. */
  get isHeard(): boolean {
    return this.#run?.session.isLive === true && !this.#isLeaving;
  }

  knows({ api }: DialledPeer): boolean {
    return (this.#run?.session.peers ?? this.#remembered).includes(api);
  }

  /** Restarts the agent with other `--peers` (A3). */
  restartWith(peers: readonly DialledPeer[]): void {
    this.kill();
    this.#configured = peers.map(({ api }) => api);
    this.start();
  }

  start(): void {
    if (this.#run !== undefined) return;
    const { time, prng, note, volumes, probe } = this.#options;
    this.#starts += 1;
    note('agent', this.box.name, this.#starts);
    const supervisor = new SimSupervisor(
      {
        box: this.box,
        time,
        prng,
        volumes,
        nextSequence: createSequence(this.#starts),
        onStatus: (status) => this.#run?.session.send(status),
        wallTime: () => new Date(wallStartMs + Math.floor(time.now)).toISOString(),
      },
      this.#records,
      this.#desired.unsaved,
    );
    const session = new AgentSession({
      time,
      wallMs: () => wallStartMs + this.box.clockAheadMs + time.now,
      prng,
      peers: this.#configured,
      remembered: this.#remembered,
      dial: this.#dial,
      hello: () => this.#hello(),
      onWelcome: ({ takeover }) => {
        if (this.#isLeaving) session.send({ type: 'shutdown' });
        for (const status of supervisor.statuses) session.send(status);
        volumes?.onWelcome(takeover?.takeover);
        if (probe !== undefined) session.send({ type: 'proxy', proxy: { port: 8_060 } });
      },
      onOther: (message) => {
        if (message.type !== 'machine.probe') return volumes?.onMessage(message);
        void probe?.(this.box.name, message.probe).then((outcome) =>
          session.send({ type: 'machine.probed', requestId: message.requestId, outcome }),
        );
      },
      onAssignments: (message) => {
        const refusal = this.#desired.accept(message);
        if (refusal === undefined && !this.#isLeaving) supervisor.apply(this.#desired.unsaved ?? []);
        return refusal;
      },
      onShutdown: () => (this.#hasHashAt = true),
      onHeard: (sentMs) => (this.box.heardMs = Math.max(this.box.heardMs, sentMs)),
    });
    this.#run = { session, supervisor };
    volumes?.start({ send: (message) => session.send(message), assigned: () => this.#desired.unsaved ?? [] });
  }

  /** Its process ends; what runs on the box goes on (A1). */
  kill(): void {
    this.#end('process');
  }

  losePower(): void {
    this.#end('power');
    this.box.losePower();
  }

  /** The machine shuts down, as `orion agent stop --services` does it; `onOff` is called when it is off. */
  shutDown(onOff: () => void): void {
    const run = this.#run;
    if (run === undefined || this.#isLeaving) return onOff();
    const { time, note } = this.#options;
    note('shut down', this.box.name);
    this.#isLeaving = true;
    this.#hasHashAt = false;
    run.session.send({ type: 'shutdown' });
    run.supervisor.stopAll();
    time.after(agentLimits.agentShutdownMs, () => {
      if (this.#run === run) this.#hasHashAt = true; // it waits no longer
    });
    const look = (): void => {
      if (this.#run !== run) return onOff();
      if (!run.supervisor.isIdle || !this.#hasHashAt) return time.after(50, look);
      run.session.send({ type: 'goodbye' });
      this.#end('process');
      this.box.losePower();
      onOff();
    };
    time.after(50, look);
  }

  /** It reaches none of these peers until {@link mend}. */
  cut(names: readonly string[]): void {
    for (const name of names) this.#cut.add(name);
  }

  mend(): void {
    this.#cut.clear();
  }

  /** The process of some peer has ended. */
  onProcessEnd(): void {
    this.#run?.session.onProcessEnd();
  }

  #end(how: 'process' | 'power'): void {
    const run = this.#run;
    if (run === undefined) return;
    this.#options.note('agent ends', this.box.name, how);
    this.#records = run.supervisor.records;
    this.#remembered = run.session.peers;
    this.#run = undefined;
    this.#isLeaving = false;
    this.#options.volumes?.stop();
    run.supervisor.close();
    run.session.stop(how);
  }

  #hello(): AgentUp {
    const statuses = this.#run?.supervisor.statuses ?? [];
    return {
      type: 'hello',
      protocol: agentProtocolVersion,
      agentId: `agent-of-${this.box.name}`,
      nodeId: this.box.name,
      name: this.box.name,
      address: this.#options.probe === undefined ? '127.0.0.1' : this.box.name,
      labels: {},
      facts: this.#options.volumes?.facts,
      capacity: { cpu: 4, memory: 1_000_000 },
      runtimes: this.#options.hasEngine ? ['command', 'container'] : ['command'],
      running: statuses.flatMap(({ assignmentId, pid, startedAt }) =>
        pid === undefined || startedAt === undefined ? [] : [{ assignmentId, pid, startedAt }],
      ),
    };
  }

  readonly #dial: Dial = ({ url, relay }, { agent, onOpen, onRefused }) => {
    const { time, peers, links, situations } = this.#options;
    const target = peers.find(({ api }) => api === url);
    time.after(1, () => {
      if (target === undefined || this.#cut.has(target.name)) return;
      if (target.isDown) return onRefused();
      target.enter(() => {
        const leaderApi =
          relay && target.peer?.controlTerm() === undefined ? target.peer?.leaderApi() : undefined;
        const leader = peers.find(({ api }) => api === leaderApi);
        const isBetween = leader !== undefined && !leader.isDown && !links.isCut(target.name, leader.name);
        const end = isBetween ? leader : target; // A2
        if (isBetween) situations.add('sessions through another peer');
        const isCut = (): boolean =>
          this.#cut.has(target.name) ||
          (end !== target && (target.isDown || links.isCut(target.name, end.name)));
        end.enter(() => {
          const { gateway, process } = end.run ?? {};
          if (gateway === undefined || process === undefined) return onRefused();
          const wire = new Wire({ time, process, isCut, agent });
          gateway.accept(wire.socket, {
            capabilities: parseCapabilities(announcedCapabilities),
            build: {},
            address: this.box.name,
            node: undefined,
          });
          wire.toAgent(() => onOpen(wire));
        });
      });
    });
  };
}
