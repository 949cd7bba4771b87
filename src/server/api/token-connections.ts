// Tracks connections by their token or certificate, and closes them, with their watches and log streams, when that becomes invalid.

import type { Clock } from '../../lib/clock.ts';
import { deviceIdOf } from '../../model/security/logins.ts';
import type { OidcLogin } from '../../model/security/oidc-options.ts';
import type { Session } from '../../model/security/sessions.ts';
import { cut } from './cuts.ts';
import { apiLimits } from './limits.ts';

/** What names a token (security/tokens.ts). */
export interface TokenSubject {
  readonly name: string;
  readonly uid: string;
  /** Of the cluster secret that signed it. Absent in cookies that browsers have kept from early releases. */
  readonly generation?: number;
  /** The session of the dashboard that acts for the token. */
  readonly session?: Session;
  /** The session that made the login link of `session`, which ends with it. */
  readonly parent?: Session;
  /** A user of the provider in `orion-oidc`, who has no token. `uid` then identifies the provider. */
  readonly oidc?: OidcLogin;
  /** The id of the remembered device with which `session` ends. */
  readonly device?: string;
}

/** Whether it must not create a token, an invitation or a device, which would outlive it. */
export const isLimited = ({ parent, oidc }: TokenSubject): boolean => (parent ?? oidc) !== undefined;

/** The id under which its browser is listed: that of a phone, or of a remembered device. */
export const ownDeviceOf = ({ session, parent, device }: TokenSubject): string | undefined =>
  parent === undefined || session === undefined ? device : deviceIdOf(session);

interface Socket {
  once(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

const spared = new WeakSet<object>();

/** Keeps a connection open during a request that may end the caller's own token, so that the caller gets the response. */
export async function sparing<T>(socket: object, request: () => Promise<T>): Promise<T> {
  spared.add(socket);
  try {
    return await request();
  } finally {
    spared.delete(socket);
  }
}

export class TokenConnections<Token = TokenSubject> {
  readonly #isValid: (token: Token) => boolean;
  readonly #clock: Clock;
  /** The token that was used last over each of them. */
  readonly #tokens = new Map<Socket, Token>();
  #cancelLook: (() => void) | undefined;

  constructor(isValid: (token: Token) => boolean, clock: Clock) {
    this.#isValid = isValid;
    this.#clock = clock;
  }

  onRequest(socket: Socket, token: Token): void {
    if (!this.#tokens.has(socket)) socket.once('close', () => this.#tokens.delete(socket));
    this.#tokens.set(socket, token);
    this.#cancelLook ??= this.#clock.after(apiLimits.tokenLookMs, () => this.#look());
  }

  close(): void {
    this.#cancelLook?.();
  }

  #look(): void {
    for (const [socket, token] of this.#tokens) if (!this.#isValid(token) && !spared.has(socket)) cut(socket);
    this.#cancelLook =
      this.#tokens.size === 0 ? undefined : this.#clock.after(apiLimits.tokenLookMs, () => this.#look());
  }
}
