// The OpenAI-compatible endpoint: lists models, and passes each request to the model that its body names.
// Does not own: keys and their limits (admission.ts), retries (delivery.ts), waking and swapping, which the leader does on demand.

import { unescape } from 'node:querystring';
import type { Duplex } from 'node:stream';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { Balancer } from '../balancer.ts';
import type { DemandTracker } from '../demand.ts';
import type { Exchange } from '../http/exchange.ts';
import { httpLimits } from '../http/limits.ts';
import type { Destination } from '../http/route.ts';
import type { LocalNodes } from '../local-nodes.ts';
import type { Loopback } from '../loopback.ts';
import type { ProxySecrets } from '../secrets.ts';
import type { NetworkTable } from '../table.ts';
import type { Access, Admission, Caller } from './admission.ts';
import { Bodies } from './bodies.ts';
import { Catalog } from './catalog.ts';
import { Delivery, type DeliveryContext } from './delivery.ts';
import { invalidRequest, ModelError, overloaded, sendError } from './errors.ts';
import { inferencePathOf } from './inference-paths.ts';
import { gatewayLimits } from './limits.ts';
import { parsePayload } from './payload.ts';
import { RemoteSlots } from './remote-slots.ts';
import { SlotServer } from './slot-server.ts';
import { Slots } from './slots.ts';
import { StrictModels } from './strict-models.ts';

interface GatewayOptions {
  readonly table: NetworkTable;
  readonly local: LocalNodes;
  readonly loopback: Loopback;
  readonly balancer: Balancer;
  readonly demand: DemandTracker;
  readonly secrets: ProxySecrets;
  readonly admission: Admission;
  readonly log: Log;
}

/** The models of a route, and who may use them. */
export interface Offer {
  readonly names: '*' | readonly string[];
  readonly access: Access;
}

/** A caller at one route. */
interface Client extends Caller {
  /** Whether both its key and the route allow it to list and request `model`. A fallback needs only the key. */
  mayRequest(model: string): boolean;
}

export class Gateway {
  readonly #options: GatewayOptions;
  readonly #catalog: Catalog;
  readonly #remote: RemoteSlots;
  readonly #server: SlotServer;
  readonly #context: DeliveryContext;
  readonly #bodies = new Bodies();
  #open = 0;

  constructor(options: GatewayOptions) {
    const { table, local, balancer } = options;
    const slots = new Slots(options);
    this.#options = options;
    this.#catalog = new Catalog(table);
    this.#remote = new RemoteSlots(balancer);
    this.#server = new SlotServer(slots);
    this.#context = {
      ...options,
      searches: new Set(),
      strictModels: new StrictModels(),
      claim: (replica, claim) =>
        local.has(replica.node) ? slots.claim(replica.id, claim) : this.#remote.claim(replica, claim),
    };
    for (const source of [table, local])
      source.onChange(() => {
        for (const search of this.#context.searches) search.poll();
      });
  }

  get hasWaiting(): boolean {
    return this.#context.searches.size > 0;
  }

  async handle(exchange: Exchange, to: Destination, offer: Offer): Promise<void> {
    if (exchange.isClosed) return;
    try {
      const caller = this.#identify(exchange, offer);
      const [path = ''] = to.target.split('?');
      if (exchange.method === 'GET' && /^\/v1\/models(?:\/|$)/.test(path))
        this.#describe(exchange, caller, unescape(path.slice('/v1/models/'.length)));
      else await this.#forward(exchange, to, caller, inferencePathOf(exchange.method, to.target));
    } catch (error) {
      if (error instanceof ModelError) return sendError(exchange, error);
      if (exchange.isClosed) return;
      this.#options.log({ route: exchange.route, error: messageOf(error) }, 'cannot handle a model request');
      exchange.abort();
    }
  }

  /** Takes the connection through which another node's gateway claims slots. */
  serveSlots(socket: Duplex): void {
    this.#server.take(socket);
  }

  /** Open requests continue. */
  close(): void {
    this.#remote.close();
    this.#server.close();
  }

  #identify(exchange: Exchange, { names, access }: Offer): Client {
    const caller = this.#options.admission.identify(access, (name) => exchange.header(name));
    if (caller instanceof ModelError) throw caller;
    return {
      isRestricted: caller.isRestricted,
      mayUse: (model) => caller.mayUse(model),
      mayRequest: (model) => (names === '*' || names.includes(model)) && caller.mayUse(model),
      admit: (request) => caller.admit(request),
    };
  }

  /** Lists all models if `wanted` is empty. */
  #describe(exchange: Exchange, caller: Client, wanted: string): void {
    const data = [...this.#catalog.models.values()]
      .filter(({ name }) => caller.mayRequest(name))
      .map(({ name, created }) => ({ id: name, object: 'model', created, owned_by: 'orion' }))
      .toSorted((a, b) => (a.id < b.id ? -1 : 1));
    const result = wanted === '' ? { object: 'list', data } : data.find(({ id }) => id === wanted);
    if (result === undefined) throw notFound(wanted);
    exchange.reply(
      200,
      ['Content-Type', 'application/json', 'Cache-Control', 'no-store'],
      JSON.stringify(result),
    );
  }

  async #forward(exchange: Exchange, to: Destination, caller: Client, path: string): Promise<void> {
    const closed = this.#track(exchange);
    const body = await this.#bodies.read(exchange, to.bodyBytesMax, closed);
    const payload = await parsePayload(body, path, exchange.header('content-type'));
    closed.throwIfAborted();
    const { model, isUsageAdded, fallbackField } = payload;
    if (caller.isRestricted && fallbackField !== undefined)
      throw invalidRequest(
        `This key is limited to certain models: remove "${fallbackField}" from the request.`,
      );
    const all = caller.mayRequest(model) ? this.#catalog.chainOf(model) : [];
    const chain = all.filter(({ name }) => caller.mayUse(name));
    if (chain.length === 0) throw notFound(model);
    const meter = caller.admit({ model, isUsageAdded, bodyBytes: body.length });
    if (meter instanceof ModelError) throw meter;
    try {
      await new Delivery(this.#context, { exchange, to, meter, closed }, payload).run(chain);
    } finally {
      meter.onEnd();
    }
    if (closed.aborted) return;
    // A client that never reads the end of its response must not keep its share of the limits.
    const timer = setTimeout(() => exchange.abort(), httpLimits.clientSilenceMs);
    closed.addEventListener('abort', () => clearTimeout(timer));
  }

  /** Counts the request until it closes, which aborts the result. */
  #track(exchange: Exchange): AbortSignal {
    if (this.#open >= gatewayLimits.requestsMax) throw overloaded();
    const controller = new AbortController();
    this.#open += 1;
    if (exchange.protocol !== 'HTTP/2.0') exchange.client.forbidHalfClose();
    exchange.onClosed = () => {
      this.#open -= 1;
      controller.abort();
    };
    return controller.signal;
  }
}

const notFound = (model: string): ModelError =>
  new ModelError(
    404,
    'model_not_found',
    `The model ${JSON.stringify(model)} does not exist, or you may not use it. GET /v1/models lists the models.`,
  );
