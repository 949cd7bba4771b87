// Somebody who works with services and nodes: applies, scales, restarts, undoes, deletes, drains, in any order and through any peer.
// Owns: what is asked for. After `stop` they ask for as little as is needed so that all can run.

import { present } from '../../../src/lib/assert.ts';
import { isOrionError } from '../../../src/lib/errors.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { type CommandBody, rolloutActions } from '../../../src/model/command.ts';
import type { Service, ServiceSpec } from '../../../src/model/objects.ts';
import type { View } from '../../../src/server/state/view.ts';
import { drawFrom, type Span } from '../faults.ts';
import type { VirtualTime } from '../virtual-time.ts';
import type { Situations } from './situations.ts';
import type { WholePeer } from './whole-peer.ts';
import {
  applying,
  type Asked,
  originOf,
  type ServiceName,
  serviceNames,
  type Version,
  versionOf,
} from './workload.ts';

/** Between two wishes, at most: drawn once for each user. */
const thinkMaxMs = { from: 300, to: 6_000 };
/** Between two looks at what is left to be asked for, once all faults are over. */
const lookMs = 500;
const replicasMax: Readonly<Record<ServiceName, number>> = { web: 5, db: 2, shard: 3 };
const refusals = ['NO_LEADER', 'NO_QUORUM', 'BUSY', 'OUTCOME_UNKNOWN'] as const;

export interface UserOptions {
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly peers: readonly WholePeer[];
  readonly nodes: readonly string[];
  readonly lostReplicas: ReadonlySet<string>;
  readonly situations: Situations;
  readonly note: (what: string, ...fields: (string | number | undefined)[]) => void;
  readonly onBroken: (error: unknown) => void;
}

export class User {
  readonly #options: UserOptions;
  /** How `db` is meant in this run. */
  readonly #onIsolation: 'stop' | undefined;
  readonly #thinkMs: Span;
  #isStopped = false;
  #asked = 0;

  constructor(options: UserOptions) {
    this.#options = options;
    this.#onIsolation = options.prng.chance(0.6) ? 'stop' : undefined;
    this.#thinkMs = { from: 50, to: drawFrom(options.prng, thinkMaxMs) };
    this.#think();
  }

  stop(): void {
    this.#isStopped = true;
    this.#finish();
  }

  /** They ask for nothing any more. */
  leave(): void {
    this.#isStopped = true;
  }

  #think(): void {
    const { time, prng } = this.#options;
    time.after(drawFrom(prng, this.#thinkMs), () => {
      if (this.#isStopped) return;
      const target = this.#drawFrom(this.#options.peers.filter(({ peer }) => peer !== undefined));
      const view = target?.peer?.view;
      if (target !== undefined && view !== undefined) this.#ask(target, this.#draw(view));
      this.#think();
    });
  }

  #draw(view: View): CommandBody {
    const { prng, nodes } = this.#options;
    const name = present(this.#drawFrom(serviceNames), 'there are services');
    const node = present(this.#drawFrom(nodes), 'there are nodes');
    const dice = prng.fraction();
    if (view.services.get(name) === undefined || dice < 0.3) return this.#apply(name);
    if (dice < 0.45) return { kind: 'service.scale', name, replicas: this.#replicas(name) };
    if (dice < 0.52) return { kind: 'service.restart', name };
    if (dice < 0.57) return { kind: 'service.undo', name };
    if (dice < 0.6) return { kind: 'service.delete', name };
    if (dice < 0.7) {
      const action = present(this.#drawFrom(rolloutActions), 'there are actions');
      return { kind: 'service.rollout', name, action };
    }
    if (dice < 0.75) return { kind: 'service.move', name, index: prng.int({ from: 0, to: 3 }), node };
    if (dice < 0.8) {
      return { kind: 'node.drain', name: node, ...(prng.chance(0.3) && { deadlineSeconds: 3 }) };
    }
    return { kind: 'node.schedule', name: node, schedulable: prng.chance(0.9) };
  }

  #apply(name: ServiceName): CommandBody {
    const { prng } = this.#options;
    const version: Version = prng.chance(0.75) ? 'good' : prng.chance(0.5) ? 'deaf' : 'crashing';
    this.#asked += 1;
    const asked = { name, version, number: this.#asked, replicas: this.#replicas(name) };
    return applying([{ ...asked, rollout: this.#rollout(name), ...this.#isolation(name) }]);
  }

  #isolation(name: ServiceName): Pick<Asked, 'onIsolation'> {
    return { onIsolation: name === 'db' ? this.#onIsolation : undefined };
  }

  #rollout(name: ServiceName): ServiceSpec['rollout'] {
    const { prng } = this.#options;
    const common = {
      healthySeconds: prng.int({ from: 0, to: 3 }),
      deadlineSeconds: 5,
      onFailure: prng.chance(0.8) ? 'revert' : 'stop',
    } as const;
    if (name === 'db') return { ...common, strategy: 'recreate' };
    const surge = prng.int({ from: 0, to: 3 });
    const unavailable = prng.int({ from: surge === 0 ? 1 : 0, to: 3 });
    const canary = prng.chance(0.2) && { canary: { replicas: 1, seconds: 2 } };
    return { ...common, surge, unavailable, ...canary };
  }

  #replicas(name: ServiceName): number {
    return this.#options.prng.int({ from: 0, to: replicasMax[name] + 1 });
  }

  /** Until nothing is left to be asked for, by the state of some peer that serves. */
  #finish(): void {
    const { time, peers } = this.#options;
    const target = this.#drawFrom(peers.filter(({ peer }) => peer?.notReady().length === 0));
    const view = target?.peer?.view;
    if (target !== undefined && view !== undefined) {
      for (const body of this.#remedies(view)) this.#ask(target, body);
    }
    time.after(lookMs, () => this.#finish());
  }

  #remedies(view: View): CommandBody[] {
    const nodes = [...view.nodes.values()]
      .filter(({ spec }) => spec.schedulable === false)
      .map(({ metadata: { name } }) => ({ kind: 'node.schedule', name, schedulable: true }) as const);
    const paused = [...view.services.values()]
      .filter(({ status }) => status.rollout?.paused === true)
      .map(({ metadata: { name } }) => ({ kind: 'service.rollout', name, action: 'resume' }) as const);
    const hopeless = serviceNames.filter((name) =>
      isHopeless(view.services.get(name), view, this.#options.lostReplicas),
    );
    return [...nodes, ...paused, ...hopeless.map((name) => this.#sound(name))];
  }

  #sound(name: ServiceName): CommandBody {
    this.#asked += 1;
    const asked = { name, version: 'good', number: this.#asked, replicas: replicasMax[name] } as const;
    return applying([{ ...asked, rollout: this.#rollout(name), ...this.#isolation(name) }]);
  }

  #ask(target: WholePeer, body: CommandBody): void {
    const { situations, note, onBroken } = this.#options;
    this.#asked += 1;
    const origin = originOf(`user-${this.#asked}`);
    note('user', target.name, JSON.stringify(body));
    target.enter(() => {
      target.peer?.propose(body, origin).then(
        ({ result }) => {
          if (result.kind !== 'refused') situations.add('user requests granted');
        },
        (error: unknown) => {
          if (!isOrionError(error, ...refusals)) onBroken(error);
        },
      );
    });
  }

  #drawFrom<T>(list: readonly T[]): T | undefined {
    return list[this.#options.prng.int({ from: 0, to: Math.max(1, list.length) })];
  }
}

/** It is missing, or its version never serves or has missed its deadline on a silent node, and does not go back by itself. */
function isHopeless(service: Service | undefined, view: View, lostReplicas: ReadonlySet<string>): boolean {
  if (service === undefined) return true;
  const { metadata, status, spec } = service;
  const failure = status.fallback?.failure;
  const wasUnlucky = failure?.reason === 'DeadlineExceeded' && lostReplicas.has(failure.replica);
  if (versionOf(spec) === 'good' && !wasUnlucky) return false;
  const revision = view.revisionsOf(metadata.name).find((row) => row.revision === status.revision);
  const goesBack = spec.rollout?.onFailure === 'revert' && revision?.result === undefined;
  return !goesBack || !view.revisionsOf(metadata.name).some(({ result }) => result === 'complete');
}
