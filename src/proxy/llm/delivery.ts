// Takes an admitted request to the replicas of its model, and then to its fallbacks, until the client has a first byte.
//
// D1. A request that a server refuses after the gateway has added `stream_options` is repeated as the client wrote it. If that succeeds,
//     later requests to the model lack the field from the start.

import { messageOf } from '../../lib/errors.ts';
import type { Header } from '../http/exchange.ts';
import { httpLimits } from '../http/limits.ts';
import { headChangesOf, passedHeaders, passedHost } from '../http/request-head.ts';
import { tlsOptions } from '../http/upstreams/external-server.ts';
import { dial } from '../http/upstreams/upstream.ts';
import type { ProxySecrets } from '../secrets.ts';
import { Attempt, type Call, Refusal, type Server } from './attempt.ts';
import type { ServedModel } from './catalog.ts';
import { ModelError } from './errors.ts';
import type { Payload } from './payload.ts';
import { type SearchContext, type Slot, SlotSearch } from './slot-search.ts';
import type { StrictModels } from './strict-models.ts';

export interface DeliveryContext extends SearchContext {
  readonly secrets: ProxySecrets;
  readonly strictModels: StrictModels;
}

/** Undefined: the response is complete, or the client is gone. */
type Failure = ModelError | undefined;

const isAboutUsage = (failure: Failure): boolean => failure instanceof Refusal && failure.of === 'usage';

const removed = (...names: readonly string[]): readonly Header[] => names.map((name) => [name, '']);

/** The client's credentials are for orion, and the meter cannot read a compressed response. */
const withheld = removed('Authorization', 'X-Api-Key', 'Cookie', 'Accept-Encoding');
/** Servers on loopback may refuse other hosts. */
const defaults = headChangesOf([...withheld, ['Host', 'localhost']]);
const withheldOutside = removed('Authorization', 'X-Forwarded-For', 'X-Forwarded-Host', 'X-Forwarded-Proto');

export class Delivery {
  readonly #context: DeliveryContext;
  readonly #call: Call;
  readonly #payload: Payload;
  /** The models that have refused this request (D1). */
  readonly #refused = new Set<string>();

  constructor(context: DeliveryContext, call: Call, payload: Payload) {
    this.#context = context;
    this.#call = call;
    this.#payload = payload;
  }

  /** Throws the last failure. */
  async run(chain: readonly ServedModel[]): Promise<void> {
    for (const model of chain) {
      const hasFallback = model !== chain.at(-1);
      this.#call.exchange.service = model.service;
      let failure = await this.#tryModel(model, hasFallback);
      if (isAboutUsage(failure) && this.#mayRetry) {
        this.#refused.add(model.name); // D1
        failure = await this.#tryModel(model, hasFallback);
      }
      if (failure === undefined) return;
      if (!hasFallback || !this.#mayRetry) throw failure;
    }
  }

  get #mayRetry(): boolean {
    const { status, isClosed } = this.#call.exchange;
    return status === 0 && !isClosed;
  }

  #tryModel(model: ServedModel, hasFallback: boolean): Promise<Failure> {
    return model.url === undefined
      ? this.#tryReplicas(model, hasFallback)
      : this.#tryExternal(model, new URL(model.url), hasFallback);
  }

  async #tryReplicas(model: ServedModel, hasFallback: boolean): Promise<Failure> {
    const { balancer } = this.#context;
    const { exchange, to, closed } = this.#call;
    const except = new Set<string>();
    const hasOther = (): boolean =>
      except.size < httpLimits.attemptsMax &&
      balancer.replicasOf(model.service).some((one) => !except.has(one.id) && !balancer.isSuspect(one));
    const { conversation } = this.#payload;
    const wanted = {
      model,
      conversation,
      except,
      hasFallback,
      closed,
      timeoutMs: to.route.timeoutMs,
      flow: exchange.client.flow,
    };
    exchange.client.uses(model.service);
    for (;;) {
      const slot = await new Promise<Slot | ModelError>((resolve) => {
        new SlotSearch(this.#context, wanted, resolve).poll();
      });
      if (slot instanceof ModelError) return slot;
      const { replica, connection } = slot;
      except.add(replica.id);
      exchange.replica = replica.id;
      const end = balancer.begin(replica);
      const failure = await this.#attempt(to.target, [], {
        model: model.name,
        connection,
        isSuspect: () => balancer.isSuspect(replica),
        hasAlternative: () => hasFallback || hasOther(),
      });
      end(failure === undefined || failure instanceof Refusal ? 'served' : 'failed');
      if (failure === undefined || isAboutUsage(failure) || !this.#mayRetry || !hasOther()) return failure;
    }
  }

  async #tryExternal({ name, secret }: ServedModel, base: URL, hasFallback: boolean): Promise<Failure> {
    const headers: Header[] = [...withheldOutside, ['Host', base.host]];
    if (secret !== undefined) {
      const key = this.#context.secrets.get(secret)?.toString().trim() ?? '';
      if (!/^[ -~]+$/.test(key))
        return new ModelError(
          503,
          'model_unavailable',
          `The secret of the model ${name} is missing, or is not one line of ASCII.`,
        );
      headers.push(['Authorization', `Bearer ${key}`]);
    }
    const tls = base.protocol === 'https:' ? tlsOptions(base.href, {}) : undefined;
    const connection = await dial(base.href, tls, httpLimits.urlConnectMs).catch(messageOf);
    if (typeof connection === 'string')
      return new ModelError(
        502,
        'model_failed',
        `The server of the model ${name} is unreachable: ${connection}.`,
      );
    const target = (base.pathname.replace(/\/$/, '') || '/v1') + this.#call.to.target.slice('/v1'.length);
    return this.#attempt(target, headers, {
      model: name,
      connection,
      isSuspect: () => false,
      hasAlternative: () => hasFallback,
    });
  }

  async #attempt(target: string, headers: readonly Header[], server: Server): Promise<Failure> {
    const { exchange, to, meter } = this.#call;
    if (exchange.isClosed) return void server.connection.destroy();
    const isStrict = this.#refused.has(server.model) || this.#context.strictModels.has(server.model);
    const body = this.#payload.bodyFor(server.model, isStrict);
    const changes = new Map([...defaults, ...(to.headChanges ?? []), ...headChangesOf(headers)]);
    let head = `POST ${target} HTTP/1.1\r\nHost: ${passedHost(exchange, changes)}\r\nConnection: close\r\n`;
    passedHeaders(exchange, changes, (name, value) => (head += `${name}: ${value}\r\n`));
    head += `Content-Length: ${body.reduce((sum, { length }) => sum + length, 0)}\r\n\r\n`;
    meter.onSent(server.model);
    const failure = await new Promise<Failure>((resolve) => {
      new Attempt(this.#call, server, resolve).send(head, body, this.#payload.isUsageAdded && !isStrict);
    });
    if (exchange.status === 200 && this.#refused.has(server.model))
      this.#context.strictModels.add(server.model); // D1
    return failure;
  }
}
