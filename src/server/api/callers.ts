// Authenticates and authorises each caller before its route is served.
//
// L1. In an insecure cluster, and while it is being locked, every caller is anonymous and has full access.
// L2. In a secure cluster, a caller needs a token or a certificate of the cluster, and a role that the route permits.
// L3. A peer that forwards a user's request names the user. The receiver trusts that name only from peers.
// L4. Repeated invalid tokens from one address get increasingly delayed responses. Valid tokens are never delayed.
// L5. A connection is closed when its token becomes invalid or its machine is removed, so that no watch, session or download
//     outlives a revocation.
// L6. A dashboard session acts as its token until either expires or is revoked. It also ends with the session that logged it in,
//     and then leaves no credential behind. The sessions of a remembered device or a phone end with its record.
// L7. The session of a user of the OpenID Connect provider has no token. It ends after a day, or when `orion-oidc` no longer grants
//     its role. A role by email also needs that email to be bound to the user's account.

import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Token } from '../../model/objects.ts';
import { emailKeyOf } from '../../model/security/accounts.ts';
import { findDevice, loginsOf } from '../../model/security/logins.ts';
import {
  isStillGranted,
  type OidcLogin,
  oidcSetting,
  oidcUserPrefix,
} from '../../model/security/oidc-options.ts';
import { includes, type Access, type Role, roles, type TokenRole } from '../../model/security/roles.ts';
import { hasEnded, type Session } from '../../model/security/sessions.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import { clientAddressOf } from './client-address.ts';
import {
  type Credential,
  type CredentialForm,
  isLogin,
  type Seal,
  type SessionCredentials,
} from './dashboard/credentials.ts';
import { apiLimits, servingLimits } from './limits.ts';
import type { Guard } from './spec/route.ts';
import { isLimited, ownDeviceOf, TokenConnections, type TokenSubject } from './token-connections.ts';

export type Caller =
  | {
      readonly kind: 'person' | 'plugin' | 'hub';
      readonly name: string;
      readonly role: Role;
      readonly token?: TokenSubject;
    }
  | { readonly kind: 'machine'; readonly role: 'peer' | 'agent'; readonly name: string };

/** What a peer knows of its cluster's security. */
export interface CallerFacts {
  readonly isLocked: () => boolean;
  /** Whose token it is; undefined for one that the cluster did not make. */
  readonly verifyToken: (token: string) => Promise<TokenSubject | undefined>;
  /** Whose certificate secures the connection; undefined without one that the cluster trusts. */
  readonly machineOf: (
    socket: Socket,
  ) => { readonly role: 'peer' | 'agent'; readonly name: string } | undefined;
  /** Makes the text of a token; undefined in an open cluster, where tokens have no effect. */
  readonly tokenSigner: () => ((token: Token) => Promise<string>) | undefined;
  /** Absent: there are no sessions. */
  readonly sessionSeal?: Seal;
}

const anonymous: Caller = { kind: 'person', name: 'anonymous', role: 'admin' };
/** The caller of a public route in a secure cluster. */
const stranger: Caller = { kind: 'person', name: 'anonymous', role: 'readonly' };
/** A property, since an entry in a WeakMap for each request keeps the garbage collector busy. */
const callerKey = Symbol('caller');
type Admitted = IncomingMessage & { [callerKey]?: Caller };

/** Whose request it is. */
export const callerOf = (request: Admitted): Caller => request[callerKey] ?? anonymous;

/** Undefined in an insecure cluster, and for a machine. */
export function tokenOf(request: Admitted): TokenSubject | undefined {
  const caller = callerOf(request);
  return caller.kind === 'person' ? caller.token : undefined;
}

/** The role by which apply restricts the caller's commands (state/authorization.ts). */
export const restrictedRoleOf = (request: Admitted): 'developer' | undefined =>
  callerOf(request).role === 'developer' ? 'developer' : undefined;

/** For a caller that is identified. Throws FORBIDDEN. */
export function admitAs(request: Admitted, caller: Caller, access: Access): void {
  request[callerKey] = caller;
  if (access !== 'public' && !may(caller, access)) throw forbidden(caller, access);
}

/** For a request that another peer forwards (L3). */
const callerHeader = 'orion-caller';

export function callerHeaders(request: IncomingMessage): Record<string, string> {
  const { kind, role, name } = callerOf(request);
  return kind !== 'machine' ? { [callerHeader]: `${role} ${name}` } : {};
}

/** Consecutive rejections that are not delayed. */
const freeRefusals = 5;
const waitMsMax = 4_000;
/** Clients look for a peer with `/api/cluster`. After a second they take it for dead, and never learn that the token is the cause. */
const probeWaitMsMax = 200;
/** After this time without a rejection, the count of an address is reset. */
const forgivenMs = 60_000;

interface CallersOptions {
  readonly controlPlane: ControlPlane;
  readonly credentials: SessionCredentials;
  readonly clock: Clock;
}

export class Callers {
  readonly #facts: CallerFacts;
  readonly #controlPlane: ControlPlane;
  readonly #credentials: SessionCredentials;
  readonly #clock: Clock;
  /** By remote address. */
  readonly #refusals = new Map<string, { count: number; lastMs: number }>();
  readonly #connections: TokenConnections;
  readonly #machines: TokenConnections<Socket>;
  #waiting = 0;

  constructor(facts: CallerFacts, options: CallersOptions) {
    this.#facts = facts;
    this.#controlPlane = options.controlPlane;
    this.#credentials = options.credentials;
    this.#clock = options.clock;
    this.#connections = new TokenConnections((token) => this.#roleOf(token) !== undefined, options.clock);
    this.#machines = new TokenConnections((socket) => facts.machineOf(socket) !== undefined, options.clock);
  }

  close(): void {
    this.#connections.close();
    this.#machines.close();
  }

  get isLocked(): boolean {
    return this.#facts.isLocked();
  }

  /** Throws UNAUTHENTICATED, FORBIDDEN or RATE_LIMITED; for a session that this peer cannot verify yet, the errors of a read. */
  async admit(request: IncomingMessage, { access, grantsAccess }: Guard): Promise<void> {
    if (!this.isLocked) return;
    if (access === 'public') return admitAs(request, stranger, access);
    const credential = this.#credentials.find(request);
    const caller =
      (await (credential === undefined
        ? this.#identify(request)
        : this.#session(credential, request.socket))) ?? (await this.#device(request));
    if (caller === undefined) {
      // Pages do not wait (L4): they would take the peer for dead, and never show the login form.
      if (credential !== undefined) throw invalidSession(credential.form);
      const error = unauthenticated(request);
      if (isLogin(request) && request.headers.authorization === undefined) throw error;
      return this.#refuse(request, error);
    }
    admitAs(request, caller, access);
    if (grantsAccess && caller.kind === 'person' && caller.token !== undefined && isLimited(caller.token))
      // L6
      throw new OrionError(
        'FORBIDDEN',
        'A session from a QR code or from single sign-on cannot give access that outlives it. Log in with a token, or use the CLI.',
      );
  }

  async #identify(request: IncomingMessage): Promise<Caller | undefined> {
    const { authorization } = request.headers;
    if (authorization !== undefined) {
      const token = /^Bearer +([\w.-]+)$/i.exec(authorization)?.[1];
      return token === undefined ? undefined : this.#bearer(token, request.socket);
    }
    const machine = this.#facts.machineOf(request.socket);
    if (machine === undefined) return undefined;
    this.#machines.onRequest(request.socket, request.socket); // L5
    return (machine.role === 'peer' ? passedOn(request) : undefined) ?? { kind: 'machine', ...machine };
  }

  async #bearer(text: string, socket: Socket): Promise<Caller | undefined> {
    const token = await this.#facts.verifyToken(text);
    if (token === undefined) return undefined;
    // A follower may not have applied a new token yet. Without a leader, its own state decides.
    if (this.#controlPlane.view.table('token').get(token.name) === undefined)
      await this.#controlPlane.readBarrier().catch(() => {});
    const role = this.#roleOf(token);
    if (role === undefined) return undefined;
    if (role === 'model') {
      const message = `The token "${token.name}" has the role model: it works at routes with \`models\`, but not in the API.`;
      throw new OrionError('FORBIDDEN', message);
    }
    this.#connections.onRequest(socket, token); // L5
    return { kind: 'person', name: token.name, role, token };
  }

  /** A remembered browser that has no session logs in with the cookie of its device. */
  async #device(request: IncomingMessage): Promise<Caller | undefined> {
    if (!isLogin(request) || request.headers.authorization !== undefined) return undefined;
    const credential = this.#credentials.findCookie(request, 'device');
    return credential && this.#session(credential, request.socket);
  }

  /** A dashboard session acts as its token (L6). */
  async #session(credential: Credential, socket: Socket): Promise<Caller | undefined> {
    const token = this.#credentials.open(credential);
    if (token === undefined) return undefined;
    // A follower may not have applied a new device yet. Without a quorum, a revoked one must still reach the login form.
    const isLink = credential.form === 'link';
    if (this.#lacksDevice(token, isLink)) await this.#controlPlane.readBarrier().catch(() => {});
    // A peer that has just restarted may not know the token or the provider yet, and its refusal would log the user out.
    const { view } = this.#controlPlane;
    const source =
      token.oidc === undefined ? view.table('token').get(token.name) : this.#oidcRole(token.uid, token.oidc);
    if (source === undefined && credential.form !== 'device') await this.#controlPlane.readBarrier();
    const role = this.#roleOf(token, isLink);
    if (role === undefined || role === 'model') return undefined;
    if (!isLink) this.#connections.onRequest(socket, token); // L5
    return { kind: 'person', name: token.name, role, token };
  }

  /** Undefined for a token that has expired, was revoked or whose key was forgotten, and for a session that has ended. */
  #roleOf(subject: TokenSubject, isLink = false): TokenRole | undefined {
    const { name, uid, session, parent, oidc, generation = Infinity } = subject;
    const { view } = this.#controlPlane;
    if (generation < (view.security.cluster?.secrets[0]?.generation ?? 0)) return undefined;
    if (this.#isOver(name, session) || this.#isOver(name, parent) || this.#lacksDevice(subject, isLink))
      return undefined;
    if (oidc !== undefined) return oidc.endsMs > this.#clock.wallMs() ? this.#oidcRole(uid, oidc) : undefined;
    const object = view.table('token').get(name);
    if (object?.metadata.uid !== uid) return undefined;
    const { role, expiresAt } = object.spec;
    const isExpired = expiresAt !== undefined && Date.parse(expiresAt) <= this.#clock.wallMs();
    return isExpired ? undefined : role;
  }

  /** The role of an OpenID Connect login, if the setting still grants it (L7). */
  #oidcRole(providerId: string, login: OidcLogin): Role | undefined {
    const { settings, security, level } = this.#controlPlane.view;
    const isOwn = (): boolean => {
      const account = security.account(emailKeyOf(login.key));
      return account !== undefined && account.subject === login.subject;
    };
    const isGranted = isStillGranted(settings.get(oidcSetting), providerId, login);
    return isGranted && (login.list === 'groups' || level < 6 || isOwn()) ? login.role : undefined;
  }

  /** The link of a QR code is no phone yet. */
  #lacksDevice(subject: TokenSubject, isLink: boolean): boolean {
    const { view } = this.#controlPlane;
    const id = isLink || view.level < 6 ? subject.device : ownDeviceOf(subject);
    return (
      id !== undefined && findDevice(loginsOf(view, subject.name, this.#clock.wallMs()), id) === undefined
    );
  }

  #isOver(token: string, session: Session | undefined): boolean {
    if (session === undefined) return false;
    const ended = this.#controlPlane.view.security.endedSessions(token);
    return session.endsMs <= this.#clock.wallMs() || hasEnded(session, ended);
  }

  /** Delays the refusal if the address has sent invalid tokens before (L4). */
  async #refuse({ socket, url }: IncomingMessage, error: OrionError): Promise<never> {
    const mostMs = url === '/api/cluster' ? probeWaitMsMax : waitMsMax;
    const waitMs = Math.min(mostMs, this.#waitMs(clientAddressOf(socket)));
    if (waitMs === 0) throw error;
    if (this.#waiting >= apiLimits.refusedWaitingMax) {
      throw new OrionError('RATE_LIMITED', 'Too many requests without a valid token; retry later.');
    }
    this.#waiting += 1;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        cancel();
        socket.off('close', done);
        resolve();
      };
      const cancel = this.#clock.after(waitMs, done);
      socket.once('close', done);
    });
    this.#waiting -= 1;
    throw error;
  }

  #waitMs(address: string): number {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#refusals.get(address);
    const count = known === undefined || nowMs - known.lastMs > forgivenMs ? 1 : known.count + 1;
    if (this.#refusals.size >= servingLimits.clientsMax) this.#refusals.clear();
    this.#refusals.set(address, { count, lastMs: nowMs });
    return count <= freeRefusals ? 0 : 100 * 2 ** (count - freeRefusals);
  }
}

/** Reads the user that a forwarding peer has named (L3). */
function passedOn(request: IncomingMessage): Caller | undefined {
  const [role = '', name = ''] = String(request.headers[callerHeader] ?? '').split(' ');
  const known = roles.find((one) => one === role);
  return known === undefined ? undefined : { kind: 'person', role: known, name };
}

function may(caller: Caller, access: Exclude<Access, 'public'>): boolean {
  if (access === 'developerOrAgent') return may(caller, caller.kind === 'machine' ? 'agent' : 'developer');
  if (caller.kind === 'machine')
    return access === caller.role || (access === 'agent' && caller.role === 'peer');
  return access !== 'agent' && access !== 'peer' && includes(caller.role, access);
}

function unauthenticated({ headers }: IncomingMessage): OrionError {
  const why =
    headers.authorization === undefined
      ? 'This cluster is secure, and the request has no token'
      : 'The token is not valid: it belongs to another cluster, has expired, or was revoked';
  return new OrionError('UNAUTHENTICATED', `${why}. \`orion login URL\` uses another one.`);
}

export const invalidSession = (form: CredentialForm): OrionError =>
  new OrionError(
    'UNAUTHENTICATED',
    form === 'link'
      ? 'This link was used already, has expired, or was replaced. Scan a new QR code, or run `orion ui`.'
      : form === 'grant'
        ? 'This link has expired: start the download again.'
        : 'This session has ended: log in again.',
  );

function forbidden(caller: Caller, access: Access): OrionError {
  if (caller.kind === 'machine') {
    return new OrionError(
      'FORBIDDEN',
      `The certificate of the ${caller.role} ${caller.name} does not permit this.`,
    );
  }
  const hasToken = caller.kind === 'person' && !caller.name.startsWith(oidcUserPrefix);
  const subject = hasToken ? `The token "${caller.name}"` : caller.name;
  const role = access === 'developerOrAgent' ? 'developer' : access;
  const needed = role === 'agent' || role === 'peer' ? `a certificate of ${role}s` : `the role ${role}`;
  const where = caller.kind === 'hub' ? ', both at the hub and in `orion federation join --allow`' : '';
  return new OrionError('FORBIDDEN', `${subject} has the role ${caller.role}. This needs ${needed}${where}.`);
}
