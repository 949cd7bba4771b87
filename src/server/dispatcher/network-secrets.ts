// Sends agents the secrets that their proxies need: private keys of certificates, passwords of routes and keys
// of external models, sealed per agent.
// Owns: which sessions have the current ones.
// N1. Sealing costs CPU time, so each version of a secret is sealed once per session, a few secrets at a time (G6 of
//     dispatcher.ts). Meanwhile, proxies keep using the secrets that they have.
// N2. A session under backpressure waits for its turn.
// N3. A secret that cannot be sealed is tried again, less and less often. After a restore, agents connect before the peer has its keys.

import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { Pacer } from '../../lib/pacer.ts';
import { secretPurposes, type SecretUse } from '../../model/security/secret-uses.ts';
import type { DeliveredSecret } from '../../protocol/agent/agent.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import { sealedFor } from '../security/own-secret.ts';
import { rowsOf } from '../state/rows.ts';
import { secretUsersIn } from '../state/secret-users.ts';
import type { RowChange, View } from '../state/view.ts';
import { dispatcherLimits } from './limits.ts';
import type { Deliver } from './secrets.ts';
import type { Session } from './session.ts';

type Recipient = Pick<Session, 'isWritable' | 'send'>;

type Wanted = ReadonlyMap<string, { readonly use: SecretUse; readonly version: string }>;

interface NetworkSecretsOptions {
  readonly pacer: Pacer;
  readonly controlPlane: Pick<ControlPlane, 'view' | 'controlTerm'>;
  readonly deliver: Deliver;
  readonly clock: Clock;
}

/** The secrets that were sealed for one session. */
interface Delivery {
  readonly node: string;
  /** The agent's public key at that time. */
  box: string | undefined;
  readonly secrets: Map<string, DeliveredSecret>;
  isComplete: boolean;
}

export class NetworkSecrets {
  readonly #options: NetworkSecretsOptions;
  readonly #deliveries = new Map<Recipient, Delivery>();
  /** Sessions that still need the secrets. */
  readonly #waiting = new Set<Recipient>();
  /** Names and versions, as they were looked up last. */
  #wanted: Wanted | undefined;
  /** `#wanted` as text, as last sent or queued. */
  #sent = '';
  #cancel: (() => void) | undefined;
  #isSending = false;
  #cancelRetry: (() => void) | undefined;
  #retryMs: number = dispatcherLimits.secretRetryMinMs;

  constructor(options: NetworkSecretsOptions) {
    this.#options = options;
  }

  begin(session: Recipient, node: string): void {
    if (this.#options.controlPlane.view.security.cluster === undefined) return; // An insecure cluster has no secrets.
    this.#deliveries.set(session, { node, box: undefined, secrets: new Map(), isComplete: false });
    this.#waiting.add(session);
    this.#pumpLater();
  }

  end(session: Recipient): void {
    this.#deliveries.delete(session);
    this.#waiting.delete(session);
  }

  onChanges(changes: readonly RowChange[]): void {
    if (this.#wanted === undefined || !changes.some(isRelevant)) return;
    this.#wanted = undefined;
    this.#pumpLater();
  }

  reset(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    this.#retryMs = dispatcherLimits.secretRetryMinMs;
    this.#sent = '';
    this.#wanted = undefined;
    this.#deliveries.clear();
    this.#waiting.clear();
  }

  #pumpLater(delayMs: number = dispatcherLimits.networkCollectMs): void {
    if (this.#isSending) return; // The broadcast schedules the next one.
    this.#cancel ??= this.#options.clock.after(delayMs, () => {
      this.#cancel = undefined;
      this.#pump();
    });
  }

  /** Schedules the incomplete deliveries again, with exponential backoff (N3). */
  #retryLater(): void {
    this.#cancelRetry ??= this.#options.clock.after(this.#retryMs, () => {
      this.#cancelRetry = undefined;
      this.#retryMs = Math.min(2 * this.#retryMs, dispatcherLimits.secretRetryMaxMs);
      for (const [session, { isComplete }] of this.#deliveries) if (!isComplete) this.#waiting.add(session);
      this.#pumpLater();
    });
  }

  #pump(): void {
    const { controlPlane, pacer } = this.#options;
    if (controlPlane.controlTerm() === undefined) return this.#pumpLater(limits.leaderRetryMs); // S1 of session.ts
    this.#wanted ??= proxySecrets(controlPlane.view);
    const text = JSON.stringify([...this.#wanted].map(([name, { version }]) => [name, version]));
    if (text !== this.#sent) for (const session of this.#deliveries.keys()) this.#waiting.add(session);
    this.#sent = text;
    this.#isSending = true;
    const steps = this.#broadcast(this.#wanted);
    // Each step queues behind the pacer's other work, such as assignments.
    const step = (): void => {
      if (steps.next().done !== true) return pacer.take(step);
      this.#isSending = false;
      if (this.#waiting.size > 0 || (this.#wanted === undefined && this.#deliveries.size > 0))
        this.#pumpLater();
    };
    pacer.take(step);
  }

  /** Yields after each expensive step (N1). */
  *#broadcast(wanted: Wanted): Generator<void> {
    for (const session of Array.from(this.#waiting)) {
      const delivery = this.#deliveries.get(session);
      if (delivery === undefined || !session.isWritable) continue; // N2
      const { node, secrets } = delivery;
      const box = this.#boxOf(node);
      for (const [name, { version }] of secrets)
        if (box !== delivery.box || version !== wanted.get(name)?.version) secrets.delete(name);
      delivery.box = box;
      for (const [name, { use }] of wanted) {
        if (secrets.has(name) || !this.#deliveries.has(session)) continue;
        const secret = this.#options.deliver(node, use);
        if (secret === undefined) continue;
        secrets.set(name, secret);
        yield;
      }
      if (this.#options.controlPlane.controlTerm() === undefined) return; // S1 of session.ts
      if (box !== this.#boxOf(node) || !session.isWritable || !this.#waiting.delete(session)) continue;
      session.send({ type: 'network.secrets', secrets: Object.fromEntries(secrets) });
      delivery.isComplete = secrets.size === wanted.size;
      if (!delivery.isComplete) this.#retryLater();
      yield;
    }
  }

  #boxOf(node: string): string | undefined {
    return this.#options.controlPlane.view.security.credential('agent', node)?.box;
  }
}

const isRelevant = ({ before, after }: RowChange): boolean =>
  ['Route', 'Certificate', 'Secret'].includes((after ?? before)?.kind ?? '') ||
  modelSecretOf(before) !== modelSecretOf(after);

const modelSecretOf = (object: RowChange['after']): string | undefined =>
  object?.kind === 'Service' ? object.spec.model?.secret : undefined;

/** By the name of the secret. */
function proxySecrets(view: View): Wanted {
  const users = secretUsersIn(rowsOf(view), ({ purpose }) => secretPurposes[purpose].recipient === 'proxy');
  return new Map(
    users.flatMap(({ use }) => {
      const version = sealedFor(view, use)?.version;
      return version === undefined ? [] : [[use.secret, { use, version }] as const];
    }),
  );
}
