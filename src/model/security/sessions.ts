// Sessions of the dashboard in a secure cluster. A session acts for an access token, without containing it.
//
// The browser holds the session, sealed with a key of the cluster. The state records only sessions that ended early, so logging in with
// a token and renewing work without a quorum: users need the dashboard most when the cluster is in trouble.

/** A login link is a separate short session that ends when it is used. */
export interface Session {
  readonly id: string;
  readonly startedMs: number;
  /** No renewal goes beyond this time. */
  readonly endsMs: number;
}

/** The sessions of one token that were logged out, and its login links that were used. */
export interface EndedSessionsRow {
  readonly kind: 'EndedSessions';
  readonly token: string;
  /** Oldest first. Each stays at least until its `endsMs`, unless `startedUpToMs` covers it. */
  readonly sessions: readonly Session[];
  /** All sessions that started up to this time have ended, too. It rises when the list is full. */
  readonly startedUpToMs: number;
}

export const hasEnded = ({ id, startedMs }: Session, ended: EndedSessionsRow | undefined): boolean =>
  ended !== undefined && (startedMs <= ended.startedUpToMs || ended.sessions.some((one) => one.id === id));

/** Browsers cannot set headers of a WebSocket, so the ticket follows this prefix in the name of a subprotocol. */
export const ticketProtocol = 'orion.ticket.';

/**
 * A cookie that was requested with this header is valid only with the same value. Browsers send cookies to all ports of a host, and so to
 * apps, but the storage in which the page keeps the value belongs to one port.
 */
export const cookieKeyHeader = 'orion-cookie-key';

/** The code of a login link follows this. Browsers do not send a fragment, so it reaches no log. */
export const loginFragment = '#login=';

/** The code of an invitation follows this. */
export const invitationFragment = '#invitation=';

/** The page to which an OpenID Connect provider returns the browser. */
export const oidcCallbackPath = '/oidc/callback';
