// The remembered devices and the open invitation of a token. The browser and the link hold sealed credentials
// (sessions.ts), which are valid only while this record lists them.
//
// D1. Only the command that adds a device creates its entry, so a use that races with a revocation cannot bring it back.
// D2. The record is deleted with its token, and commands name the token by uid, so a new token of the same name inherits nothing.
// D3. The record counts only in the cluster that wrote it. A restore starts a new cluster from a state that may lack revocations.
// D4. An invitation logs in only as a token that an invitation created. Otherwise an admin could act as a machine or a program, and keep
//     that access after their own token is revoked.
// D5. A phone that a QR code has logged in is a device without a cookie of its own. It is listed until its session, or the one that showed
//     the code, has ended. A user of the OpenID Connect provider has a record only for phones.

import type { Role } from './roles.ts';
import { type EndedSessionsRow, hasEnded, type Session } from './sessions.ts';

const dayMs = 86_400_000;

/** How long a device stays remembered after its last use. Its cookie enforces this. */
export const deviceIdleDays = 30;
export const deviceIdleMs = deviceIdleDays * dayMs;

/** A use of a device is recorded only if the last record is this old. */
export const deviceUseMs = dayMs;

export const invitationMs = dayMs;

/** The labels of a token that an invitation created. Its text is not handed out. */
export const invitedLabels = { invited: 'true' } as const;

export const isInvited = (labels: Readonly<Record<string, string>> = {}): boolean =>
  labels['invited'] === 'true';

export interface NewDevice {
  /** Such as `Firefox on Linux`. */
  readonly browser: string;
  /** The session that asked for it. It ends with the device, because its earlier tickets do not name the device. */
  readonly session: Session;
  /** Of a phone (D5): the session that showed the code. */
  readonly parent?: Session;
  /** The id of the device of `parent`. */
  readonly parentDevice?: string | undefined;
}

export interface Device extends NewDevice {
  readonly id: string;
  readonly createdMs: number;
  /** Up to `deviceUseMs` before the last use. */
  readonly usedMs: number;
}

export interface LoginsRow {
  readonly kind: 'Logins';
  readonly token: string;
  /** The cluster that wrote the record. It counts in no other (D3). */
  readonly clusterId: string;
  /** The least recently used first. */
  readonly devices: readonly Device[];
  /** The id of the invitation that can still be used. */
  readonly invitation?: string;
  /** The link of the one QR code that can still be used. */
  readonly phoneLink?: Session;
}

/** Identifies a token, and does not match a later one of the same name (D2). */
export interface TokenRef {
  readonly name: string;
  readonly uid: string;
}

export type LoginCommand =
  | { readonly kind: 'device.add'; readonly token: TokenRef; readonly device: NewDevice }
  | { readonly kind: 'device.use'; readonly token: string; readonly id: string }
  | { readonly kind: 'device.revoke'; readonly token: string; readonly id: string }
  /** Replaces the earlier QR code. */
  | { readonly kind: 'phone.offer'; readonly token: TokenRef; readonly link: Session }
  /** `link`: the id of that of the QR code, which it uses up. */
  | { readonly kind: 'phone.add'; readonly token: TokenRef; readonly link: string; readonly phone: NewDevice }
  /** Creates the token unless it exists with this role (D4), and replaces its open invitation. */
  | {
      readonly kind: 'invitation.create';
      readonly name: string;
      readonly role: Role;
      readonly ttlSeconds?: number | undefined;
      readonly id: string;
    }
  /** An invitation is a session that ends when it is used, as a login link is. */
  | {
      readonly kind: 'invitation.use';
      readonly token: TokenRef;
      readonly invitation: Session;
      readonly device?: NewDevice | undefined;
    };

/** Short enough to type. */
export const deviceIdOf = ({ id }: Session): string => id.slice(0, 12);

interface LoginsSource {
  readonly clusterId: string;
  readonly security: {
    logins(token: string): LoginsRow | undefined;
    endedSessions(token: string): EndedSessionsRow | undefined;
  };
}

/** The parts of a token's record that are valid at `nowMs`. */
export function loginsOf({ clusterId, security }: LoginsSource, token: string, nowMs: number): LoginsRow {
  const row = security.logins(token);
  if (row?.clusterId !== clusterId) return { kind: 'Logins', token, clusterId, devices: [] }; // D3
  const isOpen = (one: Session): boolean =>
    nowMs < one.endsMs && !hasEnded(one, security.endedSessions(token));
  const isValid = ({ usedMs, session, parent, parentDevice }: Device): boolean =>
    parent === undefined
      ? nowMs < usedMs + deviceUseMs + deviceIdleMs
      : isOpen(session) &&
        isOpen(parent) &&
        (parentDevice === undefined || findDevice(row, parentDevice) !== undefined); // D5
  return { ...row, devices: row.devices.filter(isValid) };
}

export const findDevice = ({ devices }: LoginsRow, id: string | undefined): Device | undefined =>
  devices.find((one) => one.id === id);
