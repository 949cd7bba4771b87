// HTTP basic authentication (RFC 7617) against secrets with lines USER:PASSWORD.

import { createHash, timingSafeEqual } from 'node:crypto';
import type { ProxySecrets } from '../secrets.ts';

const digestOf = (text: string | Buffer): Buffer => createHash('sha256').update(text).digest();

export class Passwords {
  readonly #secrets: ProxySecrets;
  /** Digests of the lines of each secret that was used since the last change. */
  #lines = new Map<string, readonly Buffer[] | undefined>();

  constructor(secrets: ProxySecrets) {
    this.#secrets = secrets;
  }

  update(): void {
    this.#lines = new Map();
  }

  /** `authorization`: the header of the client. Undefined: this proxy does not have the secret. */
  allows(secret: string, authorization: string | undefined): boolean | undefined {
    if (!this.#lines.has(secret)) this.#lines.set(secret, this.#read(secret));
    const lines = this.#lines.get(secret);
    if (lines === undefined) return undefined;
    const credentials = /^basic +([\w+/=-]+)$/i.exec(authorization ?? '')?.[1];
    if (credentials === undefined) return false;
    const digest = digestOf(Buffer.from(credentials, 'base64'));
    // Compare every line, so that timing reveals nothing.
    return lines.map((line) => timingSafeEqual(line, digest)).includes(true);
  }

  #read(secret: string): readonly Buffer[] | undefined {
    const text = this.#secrets.get(secret)?.toString('utf8');
    return text
      ?.split(/\r?\n/)
      .filter((line) => line.includes(':'))
      .map(digestOf);
  }
}
