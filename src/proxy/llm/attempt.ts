// Sends a request to one server, and streams the response to the client.
//
// A1. Servers send the head of a stream before they process the prompt. It is held back until the first byte of the body, so that
//     the request can still go elsewhere.
// A2. The client sets the pace: the response is not buffered.

import type { Duplex } from 'node:stream';
import type { Exchange } from '../http/exchange.ts';
import { httpLimits } from '../http/limits.ts';
import { type Receiver, ReplicaConnection } from '../http/replica-connection.ts';
import type { ResponseHead } from '../http/response-head.ts';
import type { Destination, OutgoingResponse } from '../http/route.ts';
import type { Meter } from './admission.ts';
import { ModelError } from './errors.ts';
import { gatewayLimits } from './limits.ts';

/** A client's request, for as long as it is open. */
export interface Call {
  readonly exchange: Exchange;
  readonly to: Destination;
  readonly meter: Meter;
  /** Aborts when the response has ended, or the client is gone. */
  readonly closed: AbortSignal;
}

export interface Server {
  readonly model: string;
  readonly connection: Duplex;
  /** Whether its machine seems dead. */
  readonly isSuspect: () => boolean;
  /** Without an alternative, the client gets the server's own error response. */
  readonly hasAlternative: () => boolean;
}

/** The server works, but did not take the request. */
export class Refusal extends ModelError {
  /** `usage`: it may have refused the `stream_options` that the gateway added. `model`: it lacks the model. */
  readonly of: 'usage' | 'model';

  constructor(of: Refusal['of'], model: string) {
    super(502, 'model_failed', `The model ${model} refused the request.`);
    this.of = of;
  }
}

const retriedStatuses: ReadonlySet<number> = new Set([429, 500, 502, 503, 504]);
/** Servers refuse an unknown field with these, and not all of them name it. */
const unknownFieldStatuses: ReadonlySet<number> = new Set([400, 422]);

export class Attempt implements Receiver {
  readonly #call: Call;
  readonly #server: Server;
  readonly #onEnd: (failure: ModelError | undefined) => void;
  readonly #connection: ReplicaConnection;
  readonly #timer = setInterval(() => this.#tick(), gatewayLimits.pollMs);
  #unsent: Buffer[] = [];
  #isUsageAdded = false;
  #head: ResponseHead | undefined;
  #silentMs = 0;
  #awaitsClient = false;

  constructor(call: Call, server: Server, onEnd: (failure: ModelError | undefined) => void) {
    this.#call = call;
    this.#server = server;
    this.#onEnd = onEnd;
    this.#connection = new ReplicaConnection(server.connection, (used) => used.destroy());
    call.closed.addEventListener('abort', this.#onClientGone);
    call.exchange.onDrain = () => {
      this.#awaitsClient = false;
      this.#connection.resume();
    };
  }

  send(head: string, body: readonly Buffer[], isUsageAdded: boolean): void {
    this.#isUsageAdded = isUsageAdded;
    this.#unsent = [...body];
    this.#server.connection.cork();
    this.#connection.send(head, { method: 'POST', isWhole: false }, this);
    this.onDrain();
    this.#server.connection.uncork();
  }

  onDrain(): void {
    const { sliceBytes } = gatewayLimits;
    for (let piece = this.#unsent.shift(); piece !== undefined; piece = this.#unsent.shift()) {
      if (piece.length > sliceBytes) this.#unsent.unshift(piece.subarray(sliceBytes));
      if (!this.#connection.write(piece.subarray(0, sliceBytes), false)) return;
    }
  }

  onInformation(): void {}

  onHead(head: ResponseHead): void {
    this.#head = head; // A1
    // The body of a 500 may name the added field.
    if (head.status !== 500 || !this.#isUsageAdded) this.#maybeRetry(head, '');
  }

  onBody(data: Buffer | undefined, isLast: boolean): void {
    const { exchange, meter } = this.#call;
    this.#silentMs = 0;
    const head = this.#head as ResponseHead;
    if (exchange.status === 0 && head.status >= 400 && this.#maybeRetry(head, String(data ?? ''))) return;
    try {
      if (exchange.status === 0) this.#respond(head);
    } catch {
      return this.onLost('its response has an invalid header');
    }
    const passed = meter.onBody(data ?? Buffer.alloc(0), isLast);
    if (isLast) {
      this.#end(undefined);
      exchange.end(passed, []);
    } else if (passed.length > 0 && !exchange.write(passed)) {
      this.#awaitsClient = true; // A2
      this.#connection.pause();
    }
  }

  onSwitch(): void {
    this.onLost('it switched protocols');
  }

  onLost(reason: string): void {
    this.#end(new ModelError(502, 'model_failed', `The model ${this.#server.model} failed: ${reason}.`));
  }

  /** Ends the attempt, and returns true, if another one may succeed. `text` is the start of the body. */
  #maybeRetry({ status }: ResponseHead, text: string): boolean {
    const { model, hasAlternative } = this.#server;
    if (this.#isUsageAdded && (unknownFieldStatuses.has(status) || /stream_options|include_usage/.test(text)))
      this.#end(new Refusal('usage', model));
    // A 404 that mentions no model is about the path.
    else if (status === 404 && /model/i.test(text) && hasAlternative())
      this.#end(new Refusal('model', model));
    else if (retriedStatuses.has(status) && hasAlternative())
      this.onLost(`it responded with status ${status}`);
    else return false;
    return true;
  }

  #respond(head: ResponseHead): void {
    const { exchange, to, meter } = this.#call;
    const headers = [...head.headers, 'Orion-Model', this.#server.model];
    const response: OutgoingResponse = { head, headers, replica: exchange.replica ?? '', sink: undefined };
    for (const onResponse of to.route.responseHooks) onResponse(exchange, response, to);
    exchange.respond(head.status, response.headers, false);
    meter.onHead(head.status, head.contentType);
  }

  #tick(): void {
    const { model, isSuspect, hasAlternative } = this.#server;
    const { timeoutMs } = this.#call.to.route;
    this.#silentMs += gatewayLimits.pollMs;
    if (this.#awaitsClient) {
      if (this.#silentMs <= httpLimits.clientSilenceMs) return;
      this.#end(undefined);
      this.#call.exchange.abort();
    } else if (this.#call.exchange.status === 0 && isSuspect() && hasAlternative()) {
      this.onLost('its machine does not respond');
    } else if (this.#silentMs > timeoutMs) {
      const message = `The model ${model} sent no data for ${timeoutMs / 1_000} seconds.`;
      this.#end(
        new ModelError(
          504,
          'model_timeout',
          `${message} To wait longer, raise the route's \`timeoutSeconds\`.`,
        ),
      );
    }
  }

  readonly #onClientGone = (): void => this.#end(undefined);

  #end(failure: ModelError | undefined): void {
    clearInterval(this.#timer);
    this.#call.closed.removeEventListener('abort', this.#onClientGone);
    this.#connection.destroy();
    this.#onEnd(failure);
  }
}
