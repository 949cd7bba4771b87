// The connection of an agent to a gateway, as WebSockets show it to both ends: in order, late while nothing passes, and closed when a
// process ends. Owns: what is under way. Does not own: whether anything passes, what the ends say.

import { EventEmitter } from 'node:events';
import type { WebSocket } from 'ws';
import type { VirtualTime } from '../virtual-time.ts';
import type { SimProcess } from './process.ts';

const delayMs = 1;
/** Between two tries of what was sent while nothing passes. */
const resendMs = 50;

export interface WireOptions {
  readonly time: VirtualTime;
  /** Of the peer whose gateway it leads to. */
  readonly process: SimProcess;
  readonly isCut: () => boolean;
  /** The end of the agent. */
  readonly agent: {
    onMessage(text: string): void;
    onPong(data: string): void;
    onClose(): void;
  };
}

/** One direction. */
class Line {
  readonly #wire: Pick<WireOptions, 'time' | 'isCut'>;
  readonly #waiting: (() => void)[] = [];
  #isDead = false;

  constructor(wire: Pick<WireOptions, 'time' | 'isCut'>) {
    this.#wire = wire;
  }

  carry(arrive: () => void): void {
    this.#waiting.push(arrive);
    if (this.#waiting.length === 1) this.#deliverAfter(delayMs);
  }

  /** What is under way is lost, and nothing follows. */
  die(): void {
    this.#isDead = true;
    this.#waiting.length = 0;
  }

  #deliverAfter(ms: number): void {
    const { time, isCut } = this.#wire;
    time.after(ms, () => {
      if (this.#isDead) return;
      if (isCut()) return this.#deliverAfter(resendMs);
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#deliverAfter(delayMs);
    });
  }
}

/** As much of a WebSocket as a session of the gateway uses. */
class GatewayEnd extends EventEmitter {
  readonly OPEN = 1;
  readonly bufferedAmount = 0;
  readyState = 1;
  readonly #wire: Wire;

  constructor(wire: Wire) {
    super();
    this.#wire = wire;
  }

  send(text: string): void {
    this.#wire.toAgent((agent) => agent.onMessage(text));
  }

  ping(): void {
    this.#wire.toAgent(() => this.#wire.toGateway(() => this.emit('pong')));
  }

  close(): void {
    this.terminate();
  }

  terminate(): void {
    if (this.readyState !== this.OPEN) return;
    this.readyState = 3;
    this.#wire.toAgent((agent) => agent.onClose());
    this.emit('close');
  }
}

export class Wire {
  readonly #options: WireOptions;
  readonly #gateway: GatewayEnd;
  readonly #up: Line;
  readonly #down: Line;
  #hasAgent = true;

  constructor(options: WireOptions) {
    this.#options = options;
    this.#gateway = new GatewayEnd(this);
    this.#up = new Line(options);
    this.#down = new Line(options);
  }

  /** For the gateway. */
  get socket(): WebSocket {
    return this.#gateway as unknown as WebSocket;
  }

  send(text: string): void {
    this.toGateway(() => this.#gateway.emit('message', Buffer.from(text), false));
  }

  ping(data: string): void {
    this.toGateway(() => this.toAgent((agent) => agent.onPong(data)));
  }

  /** The agent leaves, or its process has ended: the gateway hears of it once something passes. */
  close(): void {
    this.#hasAgent = false;
    this.#down.die();
    this.#up.carry(() => this.#options.process.enter(() => this.#gateway.terminate()));
  }

  /** The machine of the agent lost its power: nobody hears of it. */
  sever(): void {
    this.#hasAgent = false;
    this.#up.die();
    this.#down.die();
  }

  /** The process of the peer has ended; if its machine goes on, that closes the connection. */
  onProcessEnd(): void {
    const { process } = this.#options;
    if (process.ended && !process.lostPower) this.toAgent((agent) => agent.onClose());
  }

  toAgent(arrive: (agent: WireOptions['agent']) => void): void {
    this.#down.carry(() => {
      if (this.#hasAgent) arrive(this.#options.agent);
    });
  }

  toGateway(arrive: () => void): void {
    this.#up.carry(() =>
      this.#options.process.enter(() => {
        if (this.#gateway.readyState === this.#gateway.OPEN) arrive();
      }),
    );
  }
}
