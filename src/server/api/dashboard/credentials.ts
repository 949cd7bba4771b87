// The forms in which a browser presents a session (src/model/security/sessions.ts). None is accepted in place of another.
//
// cookie  Outlives the page. Accepted only from pages of this peer: SameSite alone would admit other ports of its host.
// ticket  In the memory of the page. Other peers need it, since a browser sends the cookie to one host only.
// device  A second cookie, of a remembered browser. It can only start sessions.
// link    From `orion ui`, or in a QR code. It can only be exchanged for a session, once.
// grant   In the URL of one download, since a link sends no headers. It is valid only for that URL, and only briefly.
//
// The code of an invitation is sealed in the same way, but only its own routes read it (invitations.ts).

import type { IncomingMessage } from 'node:http';
import { present } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { limits } from '../../../lib/limits.ts';
import { deviceIdleMs } from '../../../model/security/logins.ts';
import { cookieKeyHeader, ticketProtocol } from '../../../model/security/sessions.ts';
import type { View } from '../../state/view.ts';
import type { TokenSubject } from '../token-connections.ts';
import { isCrossOrigin } from './origins.ts';

type CookieForm = 'cookie' | 'device';
export type CredentialForm = CookieForm | 'ticket' | 'link' | 'grant' | 'invitation';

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
  keyFor(purpose: string): string;
}

export type SessionSubject = TokenSubject & Required<Pick<TokenSubject, 'session'>>;

export interface InvitationSubject extends SessionSubject {
  /** The uid of the token that made it. Absent if a peer's certificate did. */
  readonly author?: string | undefined;
}

interface Content {
  readonly subject: TokenSubject;
  readonly expiresMs: number;
}

const grantedUrl = /^(\/api\/volumes\/[^/?]+\/file\?.*)&grant=([^&]+)$/;
const grantMs = 60_000;

const lifeMsOf = (form: CredentialForm): number =>
  form === 'grant' ? grantMs : form === 'device' ? deviceIdleMs : limits.sessionIdleMs;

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
  #cookieName(form: CookieForm): string {
    return `__Host-orion-${this.#view.clusterId.slice(0, 8)}${form === 'device' ? '-device' : ''}`;
  }

  find(request: IncomingMessage): Credential | undefined {
    const { authorization, 'sec-websocket-protocol': protocols } = request.headers;
    if (authorization !== undefined) {
      const link = isLogin(request) ? listed('link', authorization, 'Link ') : undefined;
      return link ?? listed('ticket', authorization, 'Ticket ');
    }
    const [, key, grant] = grantedUrl.exec(request.url ?? '') ?? [];
    if (grant !== undefined) return { form: 'grant', text: grant, key };
    return listed('ticket', protocols, ticketProtocol) ?? this.findCookie(request, 'cookie');
  }

  findCookie(request: IncomingMessage, form: CookieForm): Credential | undefined {
    const { cookie, origin } = request.headers;
    // On the default ports, only the scheme distinguishes a plain HTTP page from this peer's own.
    const isOwnPage = !isCrossOrigin(request) && origin?.startsWith('http:') !== true;
    const own = isOwnPage ? listed(form, cookie, `${this.#cookieName(form)}=`) : undefined;
    return own && { ...own, key: cookieKeyOf(request) };
  }

  /** Undefined if it has expired, or is not of this cluster. The state says whether its token and session still count. */
  open(credential: Credential): TokenSubject | undefined {
    const content = this.#unseal(credential);
    return content !== undefined && content.expiresMs > this.#clock.wallMs() ? content.subject : undefined;
  }

  /** It also opens an old one, so that a refusal can give the reason. An invitation expires with its `session`. */
  openInvitation(text: string): InvitationSubject | undefined {
    return this.#unseal({ form: 'invitation', text })?.subject as InvitationSubject | undefined;
  }

  #unseal({ form, text, key }: Credential): Content | undefined {
    const opened = this.#seal?.open(text, purposeOf(form, key));
    return opened === undefined ? undefined : (JSON.parse(opened) as Content);
  }

  issue(form: CredentialForm, subject: TokenSubject, key?: string): string {
    const content: Content = { subject, expiresMs: this.#clock.wallMs() + lifeMsOf(form) };
    const seal = present(this.#seal, 'a locked cluster seals sessions');
    return seal.seal(JSON.stringify(content), purposeOf(form, key));
  }

  /** The same in every session of a user, so that a draft outlasts a new login. */
  draftKeyOf({ name, uid }: TokenSubject): string | undefined {
    return this.#seal?.keyFor(`drafts ${uid} ${name}`);
  }

  /** For Set-Cookie. Without a subject, it removes the cookie. */
  cookie(request: IncomingMessage, form: CookieForm, subject: TokenSubject | undefined): string {
    const [value, ms] =
      subject === undefined ? ['', 0] : [this.issue(form, subject, cookieKeyOf(request)), lifeMsOf(form)];
    return `${this.#cookieName(form)}=${value}; Max-Age=${ms / 1_000}; Path=/; Secure; HttpOnly; SameSite=Strict`;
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
