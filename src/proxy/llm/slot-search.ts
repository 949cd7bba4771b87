// Finds a slot for one request among the replicas of a service.
//
// Q1. Replicas are asked one at a time, the conversation's favourite first. The request stays in the queue of each full replica, and
//     takes the first slot that is granted.
// Q2. A request with a claim is in flight, so its model is not swapped out. Without one it is held, which wakes the model (demand.ts).

import type { Duplex } from 'node:stream';
import type { Backend } from '../backends.ts';
import type { Balancer } from '../balancer.ts';
import type { DemandTracker } from '../demand.ts';
import type { Flow } from '../flow.ts';
import { httpLimits } from '../http/limits.ts';
import { favouriteOf } from './affinity.ts';
import type { ServedModel } from './catalog.ts';
import { ModelError } from './errors.ts';
import { gatewayLimits } from './limits.ts';
import type { Claim, Withdraw } from './slots.ts';

export interface SearchContext {
  readonly balancer: Balancer;
  readonly demand: DemandTracker;
  readonly claim: (replica: Backend, claim: Claim) => Withdraw;
  /** The searches in progress. Their owner polls them when replicas change. */
  readonly searches: Set<SlotSearch>;
}

interface Wanted {
  readonly model: ServedModel;
  readonly conversation: string | undefined;
  /** Ids of the replicas that have failed this request. */
  readonly except: ReadonlySet<string>;
  readonly hasFallback: boolean;
  readonly timeoutMs: number;
  readonly flow: Flow;
  readonly closed: AbortSignal;
}

export interface Slot {
  readonly replica: Backend;
  readonly connection: Duplex;
}

interface Pending {
  readonly replica: Backend;
  readonly withdraw: Withdraw;
  isQueued: boolean;
}

export class SlotSearch {
  readonly #context: SearchContext;
  readonly #wanted: Wanted;
  readonly #onResult: (result: Slot | ModelError) => void;
  /** By replica id. */
  readonly #claims = new Map<string, Pending>();
  /** Ids of the replicas that have refused since the last tick. */
  readonly #refused = new Set<string>();
  readonly #timer = setInterval(() => this.#tick(), gatewayLimits.pollMs);
  #heldMs = 0;
  #queuedMs = 0;
  #endHold: (() => void) | undefined;

  constructor(context: SearchContext, wanted: Wanted, onResult: (result: Slot | ModelError) => void) {
    this.#context = context;
    this.#wanted = wanted;
    this.#onResult = onResult;
    context.searches.add(this);
    context.demand.begin(wanted.model.service);
    wanted.closed.addEventListener('abort', this.#giveUp);
  }

  poll(): void {
    const { balancer } = this.#context;
    for (const [id, { replica, withdraw }] of this.#claims) {
      if (!balancer.isSuspect(replica)) continue;
      withdraw();
      this.#claims.delete(id);
    }
    if ([...this.#claims.values()].some(({ isQueued }) => !isQueued)) return; // Q1
    const next = this.#next();
    if (next !== undefined) this.#claim(next);
    else if (this.#claims.size === 0) this.#hold();
  }

  #next(): Backend | undefined {
    const { balancer } = this.#context;
    const { conversation, model } = this.#wanted;
    const except = new Set([...this.#wanted.except, ...this.#claims.keys(), ...this.#refused]);
    const left = balancer.replicasOf(model.service).filter(({ id }) => !except.has(id));
    const preferred = conversation && favouriteOf(conversation, left)?.id;
    const chosen = balancer.choose({ service: model.service, preferred, except });
    return chosen === undefined || balancer.isSuspect(chosen) ? undefined : chosen;
  }

  #claim(replica: Backend): void {
    this.#endHold?.(); // Q2
    this.#endHold = undefined;
    const withdraw = this.#context.claim(replica, {
      flow: this.#wanted.flow,
      onGranted: (connection) => this.#finish({ replica, connection }),
      onQueued: () => {
        this.#claims.set(replica.id, { replica, withdraw, isQueued: true });
        this.poll();
      },
      onRefused: () => {
        this.#claims.delete(replica.id);
        this.#refused.add(replica.id);
        this.poll();
      },
    });
    this.#claims.set(replica.id, { replica, withdraw, isQueued: false });
  }

  /** A model that wakes is worth the wait. One that fails is given time to restart only if it has no fallback. */
  #hold(): void {
    const { balancer, demand } = this.#context;
    const { model, hasFallback } = this.#wanted;
    const isOnDemand = demand.isOnDemand(model.service);
    const isWaking = isOnDemand && balancer.replicasOf(model.service).length === 0;
    const waitMs = isOnDemand ? model.wakeSeconds * 1_000 : httpLimits.replicaWaitMs;
    if (this.#heldMs >= waitMs || (hasFallback && !isWaking)) this.#giveUp();
    else this.#endHold ??= demand.hold(model.service);
  }

  #tick(): void {
    if (this.#claims.size === 0) this.#heldMs += gatewayLimits.pollMs;
    else this.#queuedMs += gatewayLimits.pollMs;
    if (this.#queuedMs >= this.#wanted.timeoutMs) {
      const message = `All slots of the model ${this.#wanted.model.name} are busy. Retry later.`;
      return this.#finish(new ModelError(503, 'model_busy', message, 1));
    }
    this.#refused.clear();
    this.poll();
  }

  readonly #giveUp = (): void => {
    const { name, service } = this.#wanted.model;
    const message = `No replica of the model ${name} is ready. Run \`orion why ${service}\` for details.`;
    this.#finish(new ModelError(503, 'model_unavailable', message, 1));
  };

  #finish(result: Slot | ModelError): void {
    clearInterval(this.#timer);
    for (const { withdraw } of this.#claims.values()) withdraw();
    this.#wanted.closed.removeEventListener('abort', this.#giveUp);
    this.#endHold?.();
    this.#context.demand.end(this.#wanted.model.service);
    this.#context.searches.delete(this);
    this.#onResult(result);
  }
}
