// Selects the certificate by SNI host name.
//
// Changes apply only to new connections.

import { createSecureContext, type SecureContext } from 'node:tls';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { certificateSecret } from '../../model/security/own-secrets.ts';
import type { ProxySecrets } from '../secrets.ts';
import type { NetworkTable } from '../table.ts';

interface Certificate {
  readonly name: string;
  /** PEM. */
  readonly cert: string;
  readonly key: Buffer;
  readonly context: SecureContext;
}

export interface CertificatesOptions {
  readonly table: NetworkTable;
  readonly secrets: ProxySecrets;
  readonly log: Log;
}

export class Certificates {
  readonly #options: CertificatesOptions;
  /** By host, `*.` included. */
  #certificates = new Map<string, Certificate>();
  #first: Certificate | undefined;
  #challenges = new Map<string, { readonly certificate: string; readonly privateKey: string }>();

  constructor(options: CertificatesOptions) {
    this.#options = options;
    this.update();
  }

  /** The rows or the secrets have changed. */
  update(): void {
    const { table, secrets } = this.#options;
    const before = new Map([...this.#certificates.values()].map((one) => [one.name, one]));
    this.#certificates = new Map();
    this.#challenges = new Map();
    const usable = new Map<string, Certificate>();
    for (const [name, { hosts, chain, challenges }] of table.entries('certificate').toSorted(byName)) {
      for (const one of challenges ?? [])
        if (one.type === 'tls-alpn-01') this.#challenges.set(one.host.toLowerCase(), one);
      const key = secrets.get(certificateSecret(name));
      const certificate = this.#prepare({ name, cert: chain, key }, before.get(name));
      if (certificate === undefined) continue;
      usable.set(name, certificate);
      for (const host of hosts.map((host) => host.toLowerCase()))
        if (!this.#certificates.has(host)) this.#certificates.set(host, certificate);
    }
    // A route that names its certificate gets that one.
    for (const [, { host, tls }] of table.entries('route')) {
      const named = usable.get(tls);
      if (named !== undefined && host !== undefined) this.#certificates.set(host.toLowerCase(), named);
    }
    [this.#first] = usable.values();
  }

  has(host: string): boolean {
    return this.#find(host) !== undefined;
  }

  context(host: string): SecureContext | undefined {
    return this.#find(host.toLowerCase())?.context;
  }

  /** The fallback for clients that send no host name, or one without a certificate. */
  get first(): { readonly cert?: string; readonly key?: Buffer } {
    return this.#first === undefined ? {} : { cert: this.#first.cert, key: this.#first.key };
  }

  get hasChallenges(): boolean {
    return this.#challenges.size > 0;
  }

  /** For the protocol `acme-tls/1` (RFC 8737). */
  challenge(host: string): SecureContext | undefined {
    const challenge = this.#challenges.get(host.toLowerCase());
    return challenge && createSecureContext({ cert: challenge.certificate, key: challenge.privateKey });
  }

  #find(host: string): Certificate | undefined {
    const exact = this.#certificates.get(host);
    return exact ?? this.#certificates.get(`*${host.slice(host.indexOf('.'))}`);
  }

  /** A key and its certificate arrive separately. The previous pair stays in use until they match. */
  #prepare(
    {
      name,
      cert,
      key,
    }: { readonly name: string; readonly cert: string | undefined; readonly key: Buffer | undefined },
    before: Certificate | undefined,
  ): Certificate | undefined {
    if (cert === undefined || key === undefined) return before;
    if (before?.cert === cert && before.key.equals(key)) return before;
    try {
      return { name, cert, key, context: createSecureContext({ cert, key }) };
    } catch (error) {
      this.#options.log({ certificate: name, error: messageOf(error) }, 'cannot use a certificate');
      return before;
    }
  }
}

const byName = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1);
