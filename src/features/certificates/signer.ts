// Gets one certificate signed, by a public CA (order.ts) or by a local CA.
// Owns: the keys that all orders share. Does not own: challenge responses, which proxies serve from the state.

import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { CommandBody } from '../../model/command.ts';
import { acmeSetting, parseAcmeOptions } from '../../model/network/acme-options.ts';
import type { Certificate } from '../../model/objects.ts';
import { accountSecret, localCasSecret } from '../../model/security/own-secrets.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { newKeyPair } from '../../platform/pki/key-pairs.ts';
import type { KeptTexts } from '../../server/security/kept-texts.ts';
import type { View } from '../../server/state/view.ts';
import type { ChallengeRecords } from '../dns-records/challenge-records.ts';
import { certificateIdOf } from './certificate-id.ts';
import { certificateLimits } from './limits.ts';
import { caFor, issueLocal, type LocalCa, newLocalCa, readLocalCas } from './local-cas.ts';
import { type Answer, type ChallengeType, OrderError, type PlaceOrder } from './order.ts';

export interface SignerOptions {
  readonly view: Pick<View, 'settings'>;
  readonly texts: Pick<KeptTexts, 'open' | 'seal'>;
  /** Of the cluster. */
  readonly name: string;
  readonly wallMs: () => number;
  readonly placeOrder: PlaceOrder;
  /** Throws if the host has no suitable DNS zone. */
  readonly recordsFor: (host: string, term: number, signal: AbortSignal) => ChallengeRecords;
  /** Resolves after so many milliseconds. */
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  /** Default: in a child process. */
  readonly issue?: Issue;
  readonly log: Log;
}

/** Within one term. */
interface Order {
  readonly term: number;
  readonly signal: AbortSignal;
  readonly propose: (body: CommandBody) => Promise<void>;
  /** Stores the challenge in the state. */
  readonly tell: (asked: Pick<Certificate['status'], 'challenges' | 'record'>) => Promise<void>;
}

/** A certificate that was signed. */
interface Signed {
  readonly chain: string;
  readonly privateKey: string;
}

export class Signer {
  readonly #options: SignerOptions;
  /** Keys that all orders share are made one after the other. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: SignerOptions) {
    this.#options = options;
  }

  sign(certificate: Certificate, order: Order): Promise<Signed> {
    const { hosts, issuer } = certificate.spec;
    const [host = ''] = hosts;
    return issuer === 'local' ? this.#signLocally(host, order) : this.#ask(certificate, host, order);
  }

  async #ask({ status }: Certificate, host: string, order: Order): Promise<Signed> {
    const { view, placeOrder, recordsFor, wait } = this.#options;
    const { term, signal } = order;
    const text = view.settings.get(acmeSetting)?.spec.data;
    if (text === undefined) throw new OrderError({ message: noCa });
    const { dnsSeconds, ...options } = parseAcmeOptions(text);
    let record = status.record;
    const removeRecord = async (): Promise<void> => {
      if (record !== undefined) await recordsFor(host, term, signal).remove(record);
      record = undefined;
    };
    const serve = async (response: Answer): Promise<void> => {
      if (response.type !== 'dns-01') {
        await order.tell({ challenges: [response] });
        return wait(certificateLimits.challengeSpreadMs, signal);
      }
      const { value } = response;
      record = value;
      await order.tell({ record });
      const records = recordsFor(host, term, signal);
      await records.add(value);
      return dnsSeconds === undefined ? records.untilServed(value) : wait(dnsSeconds * 1_000, signal);
    };
    await removeRecord(); // Left by an earlier leader.
    const privateKey = newKey();
    try {
      const accountKey = await this.#inTurn(() => this.#accountKey(order));
      const challenge = challengeFor(host, options.challenge, status.attempts);
      const replaces = status.chain === undefined ? undefined : certificateIdOf(status.chain);
      const chain = await placeOrder(
        { ...options, accountKey, host, privateKey, challenge, replaces },
        { serve, signal },
      );
      return { chain, privateKey };
    } finally {
      await removeRecord().catch((error: unknown) => {
        // Else the next leader removes it.
        if (!signal.aborted)
          this.#options.log({ host, error: messageOf(error) }, 'cannot remove the DNS record of an order');
      });
    }
  }

  async #signLocally(host: string, order: Order): Promise<Signed> {
    const { issue, wallMs } = this.#options;
    const authority = await this.#inTurn(() => this.#localCa(host, order));
    return issueLocal(authority, host, { nowMs: wallMs(), issue });
  }

  async #localCa(host: string, order: Order): Promise<LocalCa> {
    const { texts, name, issue, wallMs } = this.#options;
    const known = caFor(readLocalCas(texts), host);
    if (known !== undefined) return known;
    const authority = await newLocalCa(host, { cluster: name, nowMs: wallMs(), issue });
    // An admin may have dropped the others meanwhile.
    await this.#keep(order, localCasSecret, JSON.stringify([...readLocalCas(texts), authority]));
    return authority;
  }

  async #accountKey(order: Order): Promise<string> {
    const known = this.#options.texts.open(accountSecret);
    if (known !== undefined) return known;
    const key = newKey();
    await this.#keep(order, accountSecret, key);
    return key;
  }

  async #keep({ term, propose }: Order, name: string, text: string): Promise<void> {
    const sealed = this.#options.texts.seal(name, text);
    await propose({ kind: 'secret.keep', fence: { term }, sealed });
  }

  #inTurn<T>(make: () => Promise<T>): Promise<T> {
    const made = this.#turn.then(make);
    this.#turn = made.catch(() => undefined);
    return made;
  }
}

const noCa =
  'no public authority is chosen: `orion setting set orion-acme "email: me@example.org"` chooses Let\'s Encrypt and accepts its terms';

/** Wildcards need dns-01. Unless a challenge is configured, http-01 and tls-alpn-01 alternate after failures. */
function challengeFor(
  host: string,
  chosen: ChallengeType | undefined,
  attempts: number | undefined,
): ChallengeType {
  if (host.startsWith('*.')) return 'dns-01';
  return chosen ?? ((attempts ?? 0) % 2 === 0 ? 'http-01' : 'tls-alpn-01');
}

const newKey = (): string => newKeyPair().privateKey;
