// Renews a peer's own certificate. The peer has the CA keys, and signs for itself.
// R1. It renews when a third of the lifetime has passed, the current CA has changed, or its addresses have
//     changed. Established connections stay open.
// R2. It uses the new certificate first, then records it in the cluster, retrying until the record is
//     correct.
// R3. A peer without contact to a leader requests a certificate from other peers, which may have dropped the
//     CA that its own state has. It signs nothing until that state is up to date again.

import { createPublicKey, X509Certificate } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import { isOrionError, messageOf, passingCodes } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { rememberLast } from '../../lib/remember-last.ts';
import type { CommandBody } from '../../model/command.ts';
import { ownOrigin } from '../../model/own-origin.ts';
import type { IssuedCertificate } from '../../model/security/security.ts';
import { certify, issuedOf } from '../../platform/pki/certify.ts';
import { type CredentialFile, type Credentials, trustOf, withTrust } from '../../platform/pki/credentials.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { keyHashOf } from '../../platform/pki/public-key.ts';
import { askForRenewal } from '../../platform/pki/renewal-call.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import type { ClusterSecurity } from './cluster-security.ts';
import { isGood } from './validity.ts';

export interface PeerRenewalOptions {
  /** Id of this peer. */
  readonly peer: string;
  readonly controlPlane: Pick<ControlPlane, 'view' | 'propose' | 'freshness' | 'notReady' | 'peerApis'>;
  readonly security: ClusterSecurity;
  readonly credentials: CredentialFile;
  /** IP addresses of this machine, in a stable order. */
  readonly addresses: () => readonly string[];
  readonly clock: Clock;
  readonly log: Log;
  /** Default: in a separate process. */
  readonly issue?: Issue;
}

export class PeerRenewal {
  readonly #options: PeerRenewalOptions;
  /** Parsing and exporting take most of the time of a check, and the certificate rarely changes. */
  readonly #parse = rememberLast((pem: string): X509Certificate => new X509Certificate(pem));
  readonly #keyHashOf = rememberLast((leaf: X509Certificate): string => keyHashOf(leaf.publicKey));
  #cancelTimer: () => void = () => {};
  #isStopped = false;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(options: PeerRenewalOptions) {
    this.#options = options;
  }

  start(): void {
    this.#cancelTimer = this.#options.clock.after(limits.peerRenewalMs, () => {
      void this.look().finally(() => {
        if (!this.#isStopped) this.start();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  /** Renews the certificate if that is due. */
  async look(): Promise<void> {
    const { credentials, log } = this.#options;
    if (credentials.current === undefined) return;
    try {
      await this.#renew(credentials.current);
    } catch (error) {
      if (!isOrionError(error, 'UNREACHABLE', ...passingCodes)) {
        log({ error: messageOf(error) }, 'the certificate of this peer cannot be renewed');
      }
    }
  }

  async #renew(current: Credentials): Promise<void> {
    const { controlPlane, security, credentials, addresses, clock, issue, peer, log } = this.#options;
    const { signer } = security;
    const { cluster } = controlPlane.view.security;
    if ((controlPlane.freshness().lastContactMs ?? Infinity) > limits.nodeDownMs) return this.#askOthers(); // R3
    const isBehind = controlPlane.notReady().length > 0; // R3
    if (isBehind || signer === undefined || cluster === undefined) return;
    let leaf = this.#parse(current.certificates[0] ?? '');
    let certificate: string | undefined;
    if (!isGood(leaf, { signer, addresses: addresses(), nowMs: clock.wallMs() })) {
      const identity = { role: 'peer', name: peer } as const;
      const publicKey = createPublicKey(current.privateKey)
        .export({ type: 'spki', format: 'pem' })
        .toString();
      const subject = { identity, publicKey, addresses: addresses() };
      ({ certificate } = await certify(signer, subject, { nowMs: clock.wallMs(), issue }));
      leaf = this.#parse(certificate);
      log({ expires: leaf.validTo }, 'peer certificate renewed');
    }
    const next = withTrust(current, trustOf(cluster), certificate);
    if (next !== current) credentials.replace(next);
    await this.#record(this.#keyHashOf(leaf), issuedOf(leaf, signer.fingerprint)); // R2
  }

  async #record(key: string, issued: IssuedCertificate): Promise<void> {
    const { controlPlane, peer } = this.#options;
    const row = controlPlane.view.security.credential('peer', peer);
    const isRight =
      row?.authority === issued.authority && row.expires === issued.expires && row.isWaiting === undefined;
    if (row?.key !== key || isRight) return;
    const body: CommandBody = { kind: 'machine.renew', role: 'peer', name: peer, key, ...issued };
    await controlPlane.propose(body, ownOrigin(peer, '/api/certificates/renew'));
  }

  async #askOthers(): Promise<void> {
    const { controlPlane, credentials, addresses, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const [, ...others] = controlPlane.peerApis();
    if (nowMs - this.#askedMs < limits.renewalAskMs || others.length === 0) return;
    this.#askedMs = nowMs;
    await askForRenewal(credentials, others, addresses());
  }
}
