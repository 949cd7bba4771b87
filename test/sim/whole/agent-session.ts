// The session of a simulated agent with the leader: found by the agent's own book of peers (agent/session/peers.ts), held as agent/session/session.ts
// does, whose rules (E) it cites.

import { agentLimits } from '../../../agent/limits.ts';
import { PeerBook } from '../../../agent/session/peers.ts';
import { limits } from '../../../src/lib/limits.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { AgentDown, AgentUp } from '../../../src/protocol/agent/agent.ts';
import type { VirtualTime } from '../virtual-time.ts';
import type { Wire, WireOptions } from './wire.ts';

/** A directory that there is not. */
export const nowhere = '/nonexistent';

/** Opens a connection; `onOpen` hears of it, or `onRefused` that there is nobody. */
export type Dial = (
  target: { readonly url: string; readonly relay: boolean },
  ends: {
    readonly agent: WireOptions['agent'];
    readonly onOpen: (wire: Wire) => void;
    readonly onRefused: () => void;
  },
) => void;

export interface AgentSessionOptions {
  readonly time: VirtualTime;
  readonly wallMs: () => number;
  readonly prng: Prng;
  /** URLs. */
  readonly peers: readonly string[];
  /** Those that the agent before knew. */
  readonly remembered: readonly string[];
  readonly dial: Dial;
  readonly hello: () => AgentUp;
  readonly onWelcome: (welcome: Extract<AgentDown, { type: 'welcome' }>) => void;
  /** Answers why the session cannot go on, or undefined. */
  readonly onAssignments: (message: Extract<AgentDown, { type: 'assignments' }>) => string | undefined;
  /** The leader knows that the machine shuts down. */
  readonly onShutdown: () => void;
  readonly onOther: (message: AgentDown) => void;
  /** The leader has what was sent at this moment. */
  readonly onHeard: (sentMs: number) => void;
}

export class AgentSession {
  readonly #options: AgentSessionOptions;
  readonly #book: PeerBook;
  /** Rises with each connection: what an earlier one has to say is not heard (E1). */
  #attempt = 0;
  #wire: Wire | undefined;
  #isLive = false;
  #isStopped = false;
  #heardMs = 0;
  #greetedMs = 0;

  constructor(options: AgentSessionOptions) {
    this.#options = options;
    this.#book = new PeerBook({
      configured: options.peers,
      directory: nowhere, // it remembers them in memory alone
      mayLeaveMachine: () => false,
      prng: options.prng,
      log: () => {},
    });
    this.#book.learn(options.remembered);
    this.#connect();
  }

  /** URLs of the peers that it knows. */
  get peers(): readonly string[] {
    return this.#book.urls;
  }

  get isLive(): boolean {
    return this.#isLive;
  }

  send(message: AgentUp): void {
    if (this.#isLive) this.#wire?.send(JSON.stringify(message));
  }

  /** The agent ends; `power`: with its machine. */
  stop(how: 'process' | 'power'): void {
    this.#isStopped = true;
    this.#attempt += 1;
    this.#isLive = false;
    if (how === 'power') this.#wire?.sever();
    else this.#wire?.close();
  }

  /** Some process of a peer has ended. */
  onProcessEnd(): void {
    this.#wire?.onProcessEnd();
  }

  #connect(): void {
    if (this.#isStopped) return;
    const { time, dial, hello } = this.#options;
    this.#attempt += 1;
    const attempt = this.#attempt;
    const isCurrent = (): boolean => attempt === this.#attempt;
    const fail = (): void => {
      if (isCurrent()) this.#leave(this.#book.failed());
    };
    const agent = {
      onMessage: (text: string) => {
        if (isCurrent()) this.#onMessage(JSON.parse(text) as AgentDown);
      },
      onPong: (data: string) => {
        if (!isCurrent()) return;
        this.#heardMs = time.now;
        if (this.#isLive) this.#options.onHeard(Number(data));
      },
      onClose: fail,
    };
    let isOpen = false;
    dial(this.#book.take(), {
      agent,
      onRefused: fail,
      onOpen: (wire) => {
        if (!isCurrent()) return wire.close();
        isOpen = true;
        this.#wire = wire;
        this.#greetedMs = time.now;
        wire.send(JSON.stringify(hello()));
        time.after(agentLimits.agentWelcomeMs, () => {
          if (!this.#isLive) fail();
        });
      },
    });
    time.after(limits.agentConnectMs, () => {
      if (!isOpen) fail();
    });
  }

  #onMessage(message: AgentDown): void {
    this.#heardMs = this.#options.time.now;
    switch (message.type) {
      case 'welcome':
        this.#isLive = true;
        this.#book.welcomed(message.peers);
        this.#options.onWelcome(message);
        return this.#beatLater(message.heartbeatMs);
      case 'redirect':
        return this.#leave(this.#book.redirected(message.leader, message.peers));
      case 'peers':
        return this.#book.learn(message.peers);
      case 'refused':
        return this.#leave(this.#book.refused());
      case 'assignments':
        if (this.#options.onAssignments(message) !== undefined) this.#leave(this.#book.failed());
        else if (message.complete) this.#options.onHeard(this.#greetedMs); // E6
        return;
      case 'shutdown':
        return this.#options.onShutdown();
      default:
        return this.#options.onOther(message);
    }
  }

  /** Sends heartbeats, and leaves a leader that has been silent for too long (E3). */
  #beatLater(everyMs: number): void {
    const { time } = this.#options;
    const attempt = this.#attempt;
    time.after(everyMs, () => {
      if (attempt !== this.#attempt) return;
      if (time.now - this.#heardMs > agentLimits.agentSilenceMs) return this.#leave(this.#book.failed());
      this.#book.served();
      this.send({ type: 'heartbeat', timestamp: this.#options.wallMs(), metrics: { cpu: 0, memory: 0 } });
      this.#wire?.ping(String(time.now));
      this.#beatLater(everyMs);
    });
  }

  #leave(delayMs: number): void {
    this.#attempt += 1;
    this.#isLive = false;
    this.#wire?.close();
    this.#wire = undefined;
    const attempt = this.#attempt;
    this.#options.time.after(delayMs, () => {
      if (attempt === this.#attempt) this.#connect();
    });
  }
}
