// Remembered devices, phones and invitations (src/model/security/logins.ts).

import type { ApplyResult } from '../../../model/command.ts';
import {
  type Device,
  deviceIdOf,
  deviceUseMs,
  findDevice,
  invitedLabels,
  isInvited,
  loginsOf,
  type LoginsRow,
  type NewDevice,
  type TokenRef,
} from '../../../model/security/logins.ts';
import { oidcUserPrefix } from '../../../model/security/oidc-options.ts';
import { hasEnded } from '../../../model/security/sessions.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { endSession } from './session.ts';
import { createToken } from './token.ts';
import { type CommandOf, refused } from './validate.ts';

const done: ApplyResult = { kind: 'done' };

export function addDevice(
  overlay: Overlay,
  { token, device }: { readonly token: TokenRef; readonly device: NewDevice },
): ApplyResult {
  const { security, timeMs } = overlay;
  const { session } = device;
  const isOver = session.endsMs <= timeMs || hasEnded(session, security.endedSessions(token.name));
  if (isOver || !exists(overlay, token)) return refused('CONFLICT', ['session-ended']);
  const row = loginsOf(overlay, token.name, timeMs);
  const id = deviceIdOf(session);
  if (findDevice(row, id) !== undefined) return done;
  const [oldest] = row.devices;
  if (oldest !== undefined && row.devices.length >= stateLimits.tokenDevicesMax)
    removeDevice(overlay, row, oldest);
  else if (countDevices(overlay) >= stateLimits.devicesMax)
    return refused('CONFLICT', ['too-many-devices', stateLimits.devicesMax]);
  const { devices } = loginsOf(overlay, token.name, timeMs);
  security.put({ ...row, devices: [...devices, { ...device, id, createdMs: timeMs, usedMs: timeMs }] });
  return done;
}

export function useDevice(overlay: Overlay, { token, id }: CommandOf<'device.use'>): ApplyResult {
  const { security, timeMs } = overlay;
  const row = loginsOf(overlay, token, timeMs);
  const device = findDevice(row, id);
  if (device === undefined || timeMs < device.usedMs + deviceUseMs) return done; // D1
  const others = row.devices.filter((one) => one !== device);
  security.put({ ...row, devices: [...others, { ...device, usedMs: timeMs }] });
  return done;
}

export function revokeDevice(overlay: Overlay, { token, id }: CommandOf<'device.revoke'>): ApplyResult {
  const row = loginsOf(overlay, token, overlay.timeMs);
  const device = findDevice(row, id);
  if (device === undefined) return refused('NOT_FOUND', ['no-device', id]);
  removeDevice(overlay, row, device);
  return { kind: 'deleted' };
}

export function offerPhoneLink(overlay: Overlay, { token, link }: CommandOf<'phone.offer'>): ApplyResult {
  const { security, timeMs } = overlay;
  if (!exists(overlay, token)) return refused('CONFLICT', ['session-ended']);
  // No revocation of a token deletes the record of a provider's user.
  for (const name of security.namesWithLogins().filter((one) => one.startsWith(oidcUserPrefix))) {
    const row = loginsOf(overlay, name, timeMs);
    if (row.devices.length === 0 && (row.phoneLink?.endsMs ?? 0) <= timeMs) security.delete(row);
  }
  security.put({ ...loginsOf(overlay, token.name, timeMs), phoneLink: link });
  return done;
}

export function addPhone(overlay: Overlay, { token, link, phone }: CommandOf<'phone.add'>): ApplyResult {
  const { phoneLink, ...row } = loginsOf(overlay, token.name, overlay.timeMs);
  if (phoneLink?.id !== link) return refused('CONFLICT', ['session-ended']);
  overlay.security.put(row);
  return addDevice(overlay, { token, device: phone });
}

export function createInvitation(overlay: Overlay, command: CommandOf<'invitation.create'>): ApplyResult {
  const result = invitedToken(overlay, command);
  if (result.kind !== 'refused')
    overlay.security.put({ ...loginsOf(overlay, command.name, overlay.timeMs), invitation: command.id });
  return result;
}

export function useInvitation(overlay: Overlay, command: CommandOf<'invitation.use'>): ApplyResult {
  const { token, invitation, device } = command;
  const { invitation: open, ...row } = loginsOf(overlay, token.name, overlay.timeMs);
  if (open !== invitation.id || invitation.endsMs <= overlay.timeMs || !exists(overlay, token))
    return refused('CONFLICT', ['session-ended']);
  overlay.security.put(row);
  endSession(overlay, { kind: 'session.end', token: token.name, session: invitation }); // Tells used from revoked.
  return device === undefined ? done : addDevice(overlay, { token, device });
}

/** An existing token is never changed. */
function invitedToken(overlay: Overlay, command: CommandOf<'invitation.create'>): ApplyResult {
  const { name, role, ttlSeconds } = command;
  const token = overlay.get('token', name);
  if (token === undefined)
    return createToken(overlay, { kind: 'token.create', name, role, ttlSeconds }, invitedLabels);
  if (!isInvited(token.metadata.labels)) return refused('CONFLICT', ['token-not-invited', name]); // D4
  const { expiresAt } = token.spec;
  if (token.spec.role !== role) return refused('CONFLICT', ['token-has-role', name, token.spec.role]);
  if (expiresAt !== undefined && Date.parse(expiresAt) <= overlay.timeMs)
    return refused('CONFLICT', ['token-expired', name]);
  if (ttlSeconds !== undefined) return refused('CONFLICT', ['token-has-lifetime', name]);
  return { kind: 'object', created: false, object: token };
}

function removeDevice(overlay: Overlay, row: LoginsRow, device: Device): void {
  overlay.security.put({ ...row, devices: row.devices.filter((one) => one !== device) });
  endSession(overlay, { kind: 'session.end', token: row.token, session: device.session }); // It may be over already.
}

const exists = (overlay: Overlay, { name, uid }: TokenRef): boolean =>
  name.startsWith(oidcUserPrefix) || overlay.get('token', name)?.metadata.uid === uid;

const countDevices = (overlay: Overlay): number =>
  overlay.security
    .namesWithLogins()
    .reduce((sum, name) => sum + loginsOf(overlay, name, overlay.timeMs).devices.length, 0);
