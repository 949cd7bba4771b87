// The connection of the page to its cluster, and the session of its user (docs/operations/security.md).
//
// The page keeps no token. Its ticket stays in memory; after a reload, the HttpOnly cookie gets it another one.

import { OrionClient } from '../../src/client/client.ts';
import { Connection } from '../../src/client/connection.ts';
import { randomUuid } from '../../src/client/random-uuid.ts';
import type { Cluster } from '../../src/features/federation/schema.ts';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import { fetchHttp, type HttpRequest } from '../../src/lib/http.ts';
import { limits } from '../../src/lib/limits.ts';
import { includes, type Role } from '../../src/model/security/roles.ts';
import { cookieKeyHeader } from '../../src/model/security/sessions.ts';
import { problemError } from '../../src/protocol/api/problem.ts';
import type { SessionResponse } from '../../src/protocol/api/tokens.ts';
import { member } from '../federation/member.ts';
import { Signal, useSignal } from '../signal.ts';
import { preference } from '../ui/preference.ts';
import { originOf, stayOnRoute, Transport } from './transport.ts';

type SessionState =
  | { readonly kind: 'starting'; readonly problem?: string }
  | { readonly kind: 'out'; readonly problem: string | undefined }
  | { readonly kind: 'invited'; readonly code: string }
  | ({ readonly kind: 'in' } & SessionResponse)
  | { readonly kind: 'leaving'; readonly ticket: string | undefined };

const path = '/api/session';
const renewEveryMs = limits.sessionIdleMs / 3;
const renewAgainMs = 15_000;
const startAgainMs = 1_000;
/** Above the longest delay with which a peer answers wrong tokens. */
const answerMs = 10_000;

export const state = new Signal<SessionState>({ kind: 'starting' });
/** Whether the page asks if it should remember this device. */
export const isRememberOffered = new Signal(false);
let timer: ReturnType<typeof setTimeout> | undefined;
/** The highest role that the shown cluster grants. */
let allowed: Role = 'admin';

export const ticket = (): string | undefined => ('ticket' in state.value ? state.value.ticket : undefined);

const transport: Transport = new Transport({
  peers: () => hub.peers,
  ticket,
  onRefused: () => {
    if (state.value.kind !== 'in') return;
    // A remembered device starts another session. It waits, since its own peer may accept what another one refuses.
    state.set({ kind: 'starting' });
    schedule(() => resume('Your session has ended. Log in again to continue here.'), startAgainMs);
  },
});

/** For the cluster that serves the page and holds the session. */
export const hub = new OrionClient({ peers: [location.origin] }, transport);

/** A client for a member, or else for the hub, that asks `peers` in this order. */
export const clientOf = (cluster: string | undefined, peers: readonly string[] = hub.peers): OrionClient =>
  new OrionClient({ peers, cluster }, transport);

/** For the cluster that the page shows. */
export const client = member === undefined ? hub : clientOf(member);

/** Reads a route that the client library does not have. */
export const read = (route: string): Promise<string> =>
  new Connection({ peers: client.peers, cluster: member }, transport).text({ method: 'GET', path: route });

interface SessionFacts {
  readonly name: string;
  readonly role: Role;
  readonly isLocked: boolean;
  /** The page came through a route with `dashboard: true`. */
  readonly isRouted: boolean;
  /** Another session logged this one in. */
  readonly isDelegated: boolean;
  readonly isRememberable: boolean;
}

export function useSession(): SessionFacts {
  const now = useSignal(state);
  const session: Partial<SessionResponse> = now.kind === 'in' ? now : {};
  const { name = '', role = 'readonly', routed = false, delegated = false, rememberable = false } = session;
  const isLocked = now.kind !== 'in' || now.ticket !== undefined;
  return { name, role, isLocked, isRouted: routed, isDelegated: delegated, isRememberable: rememberable };
}

/** Whether the user has at least this role. It only hides actions: the peers enforce roles. */
export const may = (role: Role): boolean => state.value.kind === 'in' && includes(state.value.role, role);

/** Whether the session may create tokens and invitations. A phone may not, and an insecure cluster has none. */
export const mayGrant = (): boolean => may('admin') && ticket() !== undefined && !('limited' in state.value);

/** Continues the session or the device of a cookie. Without one, the login view shows `problem`. */
export async function resume(problem?: string): Promise<void> {
  try {
    await start({});
  } catch (error) {
    if (isOrionError(error, 'UNAUTHENTICATED')) return leave(problem);
    state.set({ kind: 'starting', problem: messageOf(error) });
    schedule(() => resume(problem), startAgainMs);
  }
}

export async function logInWithLink(code: string): Promise<void> {
  state.set({ kind: 'starting' });
  await start({ authorization: `Link ${code}` }).catch((error: unknown) => resume(messageOf(error)));
  isRememberOffered.set('rememberable' in state.value);
}

export function showInvitation(code: string): void {
  clearTimeout(timer);
  state.set({ kind: 'invited', code });
}

export async function logOut(): Promise<void> {
  if ('invited' in state.value && !confirm('Log out? You then need a new invitation to log in.')) return;
  clearTimeout(timer);
  state.set({ kind: 'leaving', ticket: ticket() }); // A silent peer delays the answer; the data disappears now.
  const response = await tellCluster('DELETE');
  preference('cookie-key', '').set(''); // The cookie of a device must not work again, even if no peer has heard of this.
  if (response !== undefined) return leave(undefined);
  const minutes = limits.sessionIdleMs / 60_000;
  leave(
    `The cluster could not record the logout. Close its other tabs: the session then ends within ${minutes} minutes.`,
  );
}

/** The answer of the first peer that succeeds, or knows that the session has ended. Only the page's own peer can set the cookie. */
async function tellCluster(method: 'POST' | 'DELETE'): Promise<string | undefined> {
  for (const target of new Set([location.origin, ...hub.peers.map(originOf)])) {
    const signal = AbortSignal.timeout(answerMs);
    const headers = target === location.origin ? cookieKey() : {};
    const response = await transport
      .text({ target }, { method, path, headers, signal })
      .catch(() => undefined);
    if (response !== undefined && (response.status < 300 || response.status === 401)) return response.body;
  }
  return undefined;
}

type Headers = Readonly<Record<string, string>>;
type LoginRequest = Partial<Pick<HttpRequest, 'path' | 'body'>>;

/** Posts to the page's own peer, which gets and sets the cookies. */
export async function post(login: Headers, request?: LoginRequest): Promise<string> {
  const headers = { ...login, ...cookieKey() };
  const sent = { method: 'POST', path, ...request, headers, signal: AbortSignal.timeout(answerMs) };
  const { status, body } = await fetchHttp.text({ target: location.origin }, sent).catch((cause: unknown) => {
    throw new Error(`${location.host} does not answer. Open the dashboard on another peer.`, { cause });
  });
  if (status !== 200) throw problemError(status, body);
  return body;
}

/** Enters the session with which the peer responds. */
export async function start(login: Headers, request?: LoginRequest): Promise<void> {
  const startMs = performance.now();
  const body = await post(login, request);
  transport.latency.record(startMs); // The first probe then has a timeout that fits the link.
  if (member !== undefined) allowed = await allowedBy(member, body);
  enter(body);
  // Learns of the other peers, as every later request does. The objects go first, since the browser may have only one connection.
  for (const one of new Set([hub, client])) setTimeout(() => void one.cluster().catch(() => undefined));
}

/** Asks the hub, because the member may be away. */
async function allowedBy(name: string, session: string): Promise<Role> {
  const { body } = await fetchHttp.text(
    { target: location.origin },
    {
      path: `/api/clusters/${name}?consistency=stale`,
      headers: { authorization: `Ticket ${(JSON.parse(session) as SessionResponse).ticket}` },
      signal: AbortSignal.timeout(answerMs),
    },
  );
  return (JSON.parse(body) as Partial<Cluster>).status?.allow ?? 'readonly';
}

async function renew(): Promise<void> {
  const before = state.value;
  const response = await tellCluster('POST');
  if (state.value !== before) return; // The session was refused, or the user logged out.
  if (response === undefined) schedule(renew, renewAgainMs);
  else enter(response);
}

function enter(response: string): void {
  const session = JSON.parse(response) as SessionResponse;
  if (session.routed) stayOnRoute();
  state.set({ kind: 'in', ...session, role: includes(allowed, session.role) ? session.role : allowed });
  if (ticket() !== undefined) schedule(renew, renewEveryMs);
}

function leave(problem: string | undefined): void {
  clearTimeout(timer);
  isRememberOffered.set(false);
  state.set({ kind: 'out', problem });
}

function schedule(step: () => Promise<void>, afterMs: number): void {
  clearTimeout(timer);
  timer = setTimeout(() => void step(), afterMs);
}

/**
 * Returns the secret without which the session cookie of this browser is not valid. It reads the storage each time, because all
 * tabs share one cookie.
 */
function cookieKey(): Headers {
  const key = preference('cookie-key', '');
  if (key.value === '') key.set(randomUuid());
  return { [cookieKeyHeader]: key.value };
}
