// Finds a replica for a request, for any protocol.
//
// S1. A request that has not been sent yet is tried on one replica after another, whatever its method.
// S2. When none is left, the request waits for one (waiting-room.ts).
// S3. The servers of an upstream take the place of replicas. They have no traffic metrics, and requests do not wait for them.

import { messageOf } from '../../lib/errors.ts';
import type { Backend, Backends } from '../backends.ts';
import type { Exchange } from './exchange.ts';
import type { InFlight } from './in-flight.ts';
import { refuse } from './pages.ts';
import type { Destination } from './route.ts';
import type { WaitingRoom } from './waiting-room.ts';

/** What all requests share. */
export interface Traffic {
  readonly backends: Backends;
  readonly waiting: WaitingRoom;
  readonly inFlight: InFlight;
  /** The time of the last timeout check, which is precise enough for timeouts. */
  nowMs: number;
}

export abstract class Passage<Connection> {
  protected readonly traffic: Traffic;
  protected readonly exchange: Exchange;
  protected readonly to: Destination;
  protected backend: Backend | undefined;
  protected isOver = false;
  #except: Set<string> | undefined;
  /** Reports the attempt's outcome to the balancer. */
  #end: ((outcome: 'served' | 'failed') => void) | undefined;
  #reason: string | undefined;
  #waitsSinceMs: number | undefined;

  constructor(traffic: Traffic, exchange: Exchange, to: Destination) {
    this.traffic = traffic;
    this.exchange = exchange;
    this.to = to;
  }

  /** Synchronous if a connection is available. */
  protected abstract reach(backend: Backend): Connection | Promise<Connection>;
  /** Sends the request. */
  protected abstract use(connection: Connection): void;
  /** Disposes of a connection that is no longer needed. */
  protected abstract discard(connection: Connection): void;

  start(): void {
    const { exchange, to } = this;
    if (to.route.upstream === undefined) {
      exchange.service = to.service;
      exchange.client.uses(to.service);
    }
    if (!this.next()) this.#wait();
  }

  /** False: no replica is left. */
  protected next(): boolean {
    const { backends } = this.traffic;
    const { service, preferred, route } = this.to;
    const backend = (route.upstream ?? backends).choose({
      service,
      port: route.port,
      preferred,
      isPublished: this.exchange.client.published !== undefined && !this.exchange.client.isHop,
      except: this.#except,
    });
    if (backend === undefined) return false;
    this.backend = backend;
    if (route.upstream === undefined) this.#end = backends.begin(backend);
    const connection = this.reach(backend);
    if (connection instanceof Promise) void this.#connected(connection);
    else this.#use(connection);
    return true;
  }

  /** Whether the current replica's machine seems dead, and `next` would find a better one. */
  protected get shouldLeave(): boolean {
    const { service, route } = this.to;
    const wanted = { service, port: route.port, except: this.#except };
    return this.backend !== undefined && this.traffic.backends.shouldLeave(this.backend, wanted);
  }

  /** This replica does not get the request again. */
  protected exclude(): void {
    this.#except ??= new Set();
    if (this.backend !== undefined) this.#except.add(this.backend.id);
  }

  /** The attempt with the current replica has ended. */
  protected ended(outcome: 'served' | 'failed'): void {
    this.#end?.(outcome);
    this.#end = undefined;
  }

  /** Responds with an error. */
  protected refuse(status: number, text: string): void {
    this.isOver = true;
    const { errorPage, upstream } = this.to.route;
    const refusal = { status, text, errorPage: status >= 500 ? errorPage : undefined };
    if (upstream === undefined) refuse(this.exchange, refusal);
    else upstream.refuse(this.exchange, refusal);
  }

  async #connected(connecting: Promise<Connection>): Promise<void> {
    let connection: Connection;
    try {
      connection = await connecting;
    } catch (error) {
      this.ended('failed');
      this.#reason = (error as Error).message;
      this.exclude(); // S1
      if (!this.isOver && !this.next()) this.#wait();
      return;
    }
    if (this.isOver) this.discard(connection);
    else this.#use(connection);
  }

  #use(connection: Connection): void {
    this.exchange.replica = this.backend?.id;
    try {
      this.use(connection);
    } catch (error) {
      // Node's HTTP/2 accepts headers that it refuses to send.
      this.discard(connection);
      this.ended('served');
      this.refuse(400, `Cannot forward this request: ${messageOf(error)}.`);
    }
  }

  #wait(): void {
    const { service, route } = this.to;
    if (route.upstream !== undefined)
      return this.refuse(
        502,
        `${route.upstream.title} is unreachable: ${this.#reason ?? 'no address is known'}.`,
      ); // S3
    const poll = (): boolean => {
      this.#except = undefined; // a replica that refused connections may have started again
      return this.isOver || this.next();
    };
    const giveUp = (): void => {
      const help = `Run \`orion why ${service}\` for details.`;
      if (this.#reason === undefined) this.refuse(503, `No replica of ${service} is ready. ${help}`);
      else this.refuse(502, `No replica of ${service} accepts connections: ${this.#reason}. ${help}`);
    };
    this.#waitsSinceMs ??= performance.now();
    this.traffic.waiting.wait({ service, sinceMs: this.#waitsSinceMs, poll, giveUp });
  }
}
