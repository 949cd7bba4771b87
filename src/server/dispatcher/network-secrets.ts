// Sends agents the secrets that their proxies need: private keys of certificates, and passwords of routes,
// sealed per agent.
// Owns: which sessions have the current ones.
// N1. Sealing costs CPU time, so agents are updated a few at a time (G6 of dispatcher.ts). Proxies keep using
//     the secrets that they have.
// N2. A session under backpressure waits for its turn.

import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { Pacer } from '../../lib/pacer.ts';
import { certificateSecret } from '../../model/network/network-rows.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import type { RowChange, View } from '../state/view.ts';
import { dispatcherLimits } from './limits.ts';
import type { Deliver } from './secrets.ts';
import type { Session } from './session.ts';

type Recipient = Pick<Session, 'isWritable' | 'send'>;

interface NetworkSecretsOptions {
  readonly pacer: Pacer;
  readonly controlPlane: Pick<ControlPlane, 'view' | 'controlTerm'>;
  readonly deliver: Deliver;
  readonly clock: Clock;
}

export class NetworkSecrets {
  readonly #options: NetworkSecretsOptions;
  /** Every session, with its node. */
  readonly #nodes = new Map<Recipient, string>();
  /** Sessions that still need the secrets. */
  readonly #waiting = new Set<Recipient>();
  /** Names and versions, as they were looked up last. */
  #wanted: ReadonlyMap<string, string> | undefined;
  /** `#wanted` as text, as last sent or queued. */
  #sent = '';
  #cancel: (() => void) | undefined;
  #isSending = false;

  constructor(options: NetworkSecretsOptions) {
    this.#options = options;
  }

  begin(session: Recipient, node: string): void {
    if (this.#options.controlPlane.view.security.cluster === undefined) return; // An insecure cluster has no secrets.
    this.#nodes.set(session, node);
    this.#waiting.add(session);
    this.#pumpLater();
  }

  end(session: Recipient): void {
    this.#nodes.delete(session);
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
    this.#sent = '';
    this.#wanted = undefined;
    this.#nodes.clear();
    this.#waiting.clear();
  }

  #pumpLater(delayMs: number = dispatcherLimits.networkCollectMs): void {
    if (this.#isSending) return; // The broadcast schedules the next one.
    this.#cancel ??= this.#options.clock.after(delayMs, () => {
      this.#cancel = undefined;
      this.#pump();
    });
  }

  #pump(): void {
    const { controlPlane, pacer } = this.#options;
    if (controlPlane.controlTerm() === undefined) return this.#pumpLater(limits.leaderRetryMs); // S1 of session.ts
    this.#wanted ??= proxySecrets(controlPlane.view);
    const text = JSON.stringify([...this.#wanted]);
    if (text !== this.#sent) for (const session of this.#nodes.keys()) this.#waiting.add(session);
    this.#sent = text;
    this.#isSending = true;
    const names = [...this.#wanted.keys()];
    for (const session of this.#waiting) pacer.take(() => this.#send(session, names)); // N1
    pacer.take(() => {
      this.#isSending = false;
      if (this.#waiting.size > 0 || (this.#wanted === undefined && this.#nodes.size > 0)) this.#pumpLater();
    });
  }

  #send(session: Recipient, names: readonly string[]): void {
    const node = this.#nodes.get(session);
    if (node === undefined || !session.isWritable) return; // N2
    const secrets = names.flatMap((name) => {
      const secret = this.#options.deliver(node, name);
      return secret === undefined ? [] : [[name, secret] as const];
    });
    this.#waiting.delete(session);
    session.send({ type: 'network.secrets', secrets: Object.fromEntries(secrets) });
  }
}

const isRelevant = ({ before, after }: RowChange): boolean =>
  ['Route', 'Certificate', 'Secret'].includes((after ?? before)?.kind ?? '');

/** Versions by name. */
function proxySecrets(view: Pick<View, 'table' | 'security'>): ReadonlyMap<string, string> {
  const names = new Set<string>();
  for (const { spec } of view.table('route').values()) if (spec.auth !== undefined) names.add(spec.auth);
  for (const { metadata } of view.table('certificate').values()) names.add(certificateSecret(metadata.name));
  return new Map(
    [...names].flatMap((name) => {
      const secret = view.security.secret(name);
      return secret === undefined ? [] : [[name, secret.version] as const];
    }),
  );
}
