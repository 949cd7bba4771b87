// The four forms in which a browser presents a session (src/model/security/sessions.ts). None is accepted in place of another.
//
// cookie  Outlives the page. Accepted only from pages of this peer: SameSite alone would admit other ports of its host.
// ticket  In the memory of the page. Other peers need it, since a browser sends the cookie to one host only.
// link    From `orion ui`, or in a QR code. It can only be exchanged for a session, once.
// grant   In the URL of one download, since a link sends no headers. It is valid only for that URL, and only briefly.

import type { IncomingMessage } from 'node:http';
import { present } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { limits } from '../../../lib/limits.ts';
import { cookieKeyHeader, ticketProtocol } from '../../../model/security/sessions.ts';
import type { View } from '../../state/view.ts';
import type { TokenSubject } from '../token-connections.ts';
import { isCrossOrigin } from './origins.ts';

export type CredentialForm = 'cookie' | 'ticket' | 'link' | 'grant';

export interface Credential {
  readonly form: CredentialForm;
  readonly text: string;
  /** Of a cookie: see `cookieKeyHeader`. Of a grant: the rest of its URL. */
  readonly key?: string | undefined;
}

/** security/session-seal.ts. */
export interface Seal {
  seal(text: string, purpose: string): string;
  open(sealed: string, purpose: string): string | undefined;
}

type SessionSubject = TokenSubject & Required<Pick<TokenSubject, 'session'>>;

interface Content {
  readonly subject: TokenSubject;
  readonly expiresMs: number;
}

const grantedUrl = /^(\/api\/volumes\/[^/?]+\/file\?.*)&grant=([^&]+)$/;
const grantMs = 60_000;

export const isLogin = ({ method, url }: IncomingMessage): boolean =>
  method === 'POST' && url === '/api/session';

export class SessionCredentials {
  readonly #seal: Seal | undefined;
  readonly #view: View;
  readonly #clock: Clock;

  constructor(seal: Seal | undefined, view: View, clock: Clock) {
    this.#seal = seal;
    this.#view = view;
    this.#clock = clock;
  }

  /** Cookies ignore ports, so two clusters on one host need different names. */
  get #cookieName(): string {
    return `__Host-orion-${this.#view.clusterId.slice(0, 8)}`;
  }

  find(request: IncomingMessage): Credential | undefined {
    const { authorization, cookie, origin, 'sec-websocket-protocol': protocols } = request.headers;
    if (authorization !== undefined) {
      const link = isLogin(request) ? listed('link', authorization, 'Link ') : undefined;
      return link ?? listed('ticket', authorization, 'Ticket ');
    }
    const [, key, grant] = grantedUrl.exec(request.url ?? '') ?? [];
    if (grant !== undefined) return { form: 'grant', text: grant, key };
    const ticket = listed('ticket', protocols, ticketProtocol);
    // On the default ports, only the scheme distinguishes a plain HTTP page from this peer's own.
    const isOwnPage = !isCrossOrigin(request) && origin?.startsWith('http:') !== true;
    const own = isOwnPage ? listed('cookie', cookie, `${this.#cookieName}=`) : undefined;
    return ticket ?? (own && { ...own, key: cookieKeyOf(request) });
  }

  /** Undefined if it has expired, or is not of this cluster. The state says whether its token and session still count. */
  open({ form, text, key }: Credential): TokenSubject | undefined {
    const opened = this.#seal?.open(text, purposeOf(form, key));
    if (opened === undefined) return undefined;
    const { subject, expiresMs } = JSON.parse(opened) as Content;
    return expiresMs > this.#clock.wallMs() ? subject : undefined;
  }

  issue(form: CredentialForm, subject: TokenSubject, key?: string): string {
    const lifeMs = form === 'grant' ? grantMs : limits.sessionIdleMs;
    const content: Content = { subject, expiresMs: this.#clock.wallMs() + lifeMs };
    const seal = present(this.#seal, 'a locked cluster seals sessions');
    return seal.seal(JSON.stringify(content), purposeOf(form, key));
  }

  /** For Set-Cookie. Without a subject, it removes the cookie. */
  cookie(request: IncomingMessage, subject: SessionSubject | undefined): string {
    const [value, ms] =
      subject === undefined
        ? ['', 0]
        : [this.issue('cookie', subject, cookieKeyOf(request)), limits.sessionIdleMs];
    return `${this.#cookieName}=${value}; Max-Age=${ms / 1_000}; Path=/; Secure; HttpOnly; SameSite=Strict`;
  }
}

const cookieKeyOf = ({ headers }: IncomingMessage): string | undefined =>
  headers[cookieKeyHeader]?.toString();

const purposeOf = (form: CredentialForm, key: string | undefined): string =>
  key === undefined ? form : `${form} ${key}`;

/** The item of a header's list that starts with `prefix`. */
function listed(form: CredentialForm, header: string | undefined, prefix: string): Credential | undefined {
  const item = header?.split(/[,;] */).find((one) => one.startsWith(prefix));
  return item === undefined ? undefined : { form, text: item.slice(prefix.length) };
}
