// The end of every login and renewal: gives the browser its ticket and cookies, and records the use of its device.

import type { FastifyReply, FastifyRequest } from 'fastify';
import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../../lib/clock.ts';
import { randomId } from '../../../lib/hash.ts';
import { deviceUseMs, findDevice, isInvited, loginsOf } from '../../../model/security/logins.ts';
import type { Session } from '../../../model/security/sessions.ts';
import type { ControlPlane } from '../../peer/control-plane.ts';
import { callerOf } from '../callers.ts';
import { isForwarded } from '../client-address.ts';
import { sendJson } from '../context.ts';
import { apiLimits } from '../limits.ts';
import { keylessOrigin } from '../submit.ts';
import { isLimited, type TokenSubject } from '../token-connections.ts';
import type { SessionCredentials, SessionSubject } from './credentials.ts';
import { isCrossOrigin } from './origins.ts';

export class Logins {
  readonly #credentials: SessionCredentials;
  readonly #controlPlane: ControlPlane;
  readonly #clock: Clock;
  /** The devices whose use is being recorded. */
  readonly #recording = new Set<string>();

  constructor(credentials: SessionCredentials, controlPlane: ControlPlane, clock: Clock) {
    this.#credentials = credentials;
    this.#controlPlane = controlPlane;
    this.#clock = clock;
  }

  newSession(lifeMs: number = apiLimits.sessionLifeMs): Session {
    const startedMs = this.#clock.wallMs();
    return { id: randomId(), startedMs, endsMs: startedMs + lifeMs };
  }

  /** The device that the browser is remembered as. Its session may be of another token. */
  rememberedAs(request: IncomingMessage): TokenSubject | undefined {
    const credential = this.#credentials.findCookie(request, 'device');
    const subject = credential && this.#credentials.open(credential);
    return subject && this.#usedMs(subject) !== undefined ? subject : undefined;
  }

  /** For a caller that was admitted as the token of `login`. `isNew`: it is no renewal. `isNewDevice`: this request has added its device. */
  respond(
    reply: FastifyReply,
    login: SessionSubject,
    { isNew = false, isNewDevice = false } = {},
  ): FastifyReply {
    const { raw } = reply.request;
    const remembered = this.rememberedAs(raw);
    const subject = withDevice(login, remembered);
    const isOwn = !isLimited(subject); // A phone has the token and the device of its parent.
    const isRemembered = isOwn && subject.device !== undefined;
    // Otherwise the page would return to the earlier login, and its role, when this one ends.
    const isReplaced = remembered !== undefined && (isNewDevice || (isNew && remembered.uid !== login.uid));
    if (isReplaced && remembered.device !== subject.device) this.#revoke(reply.request, remembered);
    if (!isCrossOrigin(raw)) {
      reply.header('set-cookie', this.#credentials.cookie(raw, 'cookie', subject));
      const { session: _session, ...device } = subject;
      // A ticket alone must not bring back the cookie of a device.
      if (isRemembered && (isNewDevice || remembered?.device === subject.device))
        reply.header('set-cookie', this.#credentials.cookie(raw, 'device', device));
      else if (
        isNew &&
        remembered?.uid !== login.uid &&
        this.#credentials.findCookie(raw, 'device') !== undefined
      )
        reply.header('set-cookie', this.#credentials.cookie(raw, 'device', undefined));
    }
    if (isRemembered) this.#maybeRecordUse(subject);
    const { view } = this.#controlPlane;
    return sendJson(reply, 200, {
      name: subject.name,
      role: callerOf(raw).role,
      ticket: this.#credentials.issue('ticket', subject),
      draftKey: this.#credentials.draftKeyOf(subject),
      ...(isForwarded(raw.socket) && { routed: true }),
      ...(subject.parent !== undefined && { delegated: true }),
      ...(!isOwn && { limited: true }),
      ...(isOwn && !isRemembered && { rememberable: true }),
      ...(isOwn && isInvited(view.table('token').get(subject.name)?.metadata.labels) && { invited: true }),
    });
  }

  /** It does not wait. Without a quorum the record stays, but the browser has lost its cookie. */
  #revoke(request: FastifyRequest, { name: token, device: id = '' }: TokenSubject): void {
    this.#controlPlane.propose({ kind: 'device.revoke', token, id }, keylessOrigin(request)).catch(() => {});
  }

  /** It does not wait, since a login must work without a quorum. After a failure, the next renewal tries again. */
  #maybeRecordUse(subject: TokenSubject): void {
    const { name, device: id } = subject;
    const isDue = this.#clock.wallMs() >= (this.#usedMs(subject) ?? Infinity) + deviceUseMs;
    if (id === undefined || !isDue || this.#recording.has(id)) return;
    this.#recording.add(id);
    const settle = (): boolean => this.#recording.delete(id);
    void this.#controlPlane.propose({ kind: 'device.use', token: name, id }, undefined).then(settle, settle);
  }

  /** Undefined without a valid device. */
  #usedMs({ name, device }: TokenSubject): number | undefined {
    return findDevice(loginsOf(this.#controlPlane.view, name, this.#clock.wallMs()), device)?.usedMs;
  }
}

/** A remembered browser stays the same device when it logs in again, such as by `orion ui`. */
function withDevice(login: SessionSubject, remembered: TokenSubject | undefined): SessionSubject {
  if (login.device !== undefined || isLimited(login)) return login;
  return remembered?.device !== undefined && remembered.uid === login.uid
    ? { ...login, device: remembered.device }
    : login;
}
