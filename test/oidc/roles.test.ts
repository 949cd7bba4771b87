// The setting `orion-oidc`, the roles and names that it gives to claims, and how long they last.

import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { admit } from '../../src/features/oidc/admission.ts';
import { userOf } from '../../src/features/oidc/claims.ts';
import { present } from '../../src/lib/assert.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { oidcLoginMs, parseOidcOptions, providerIdOf } from '../../src/model/security/oidc-options.ts';
import { Callers } from '../../src/server/api/callers.ts';
import { SessionCredentials } from '../../src/server/api/dashboard/credentials.ts';
import type { ControlPlane } from '../../src/server/peer/control-plane.ts';
import { SessionSeal } from '../../src/server/security/session-seal.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { everyone } from '../api/rig.ts';
import { startMs } from '../state/lab.ts';
import { secure } from '../state/roles.ts';

const valid = {
  issuer: 'https://auth.example.org',
  clientId: 'orion',
  clientSecret: 'oidc',
  roles: { groups: { family: 'readonly', admins: 'admin' }, emails: { 'kim@example.org': 'readonly' } },
};
const options = parseOidcOptions(JSON.stringify(valid));

test.each([
  [{ issuer: 'http://auth.example.org' }, 'issuer', /HTTPS/],
  [{ issuer: 'https://auth.example.org/.well-known/openid-configuration' }, 'issuer', /well-known/],
  [{ issuer: 'https://auth.example.org.' }, 'issuer', /dot/],
  [{ clientId: 12 }, 'clientId', /quotes/],
  [{ clientSecret: 'gto_Value' }, 'clientSecret', /name of a secret/],
  [{ roles: {} }, 'roles', /groups/],
  [{ roles: { admins: 'admin' } }, 'roles', /groups/],
  [{ roles: { groups: { admins: 'root' } } }, 'roles.groups.admins', /readonly, developer or admin/],
  [{ roles: { emails: { '*@example': 'admin' } } }, 'roles.emails.*@example', /whole email/],
  [{ ca: 'ca.pem' }, 'ca', /PEM/],
  [{ app: 'auth', external: true }, 'external', /either/],
])('the setting refuses %j', (fields, path, message) => {
  const issue = expect.objectContaining({ path, message: expect.stringMatching(message) });
  expect(() => parseOidcOptions(JSON.stringify({ ...valid, ...fields }))).toThrow(
    expect.objectContaining({ code: 'INVALID', issues: expect.arrayContaining([issue]) }),
  );
});

const verified = { email: 'kim@example.org', email_verified: true };
const admitted = (idToken: object, userinfo: Record<string, unknown>): ReturnType<typeof admit> =>
  admit(rowsOf(secure().state), options, userOf({ sub: '7', ...idToken }, userinfo), {
    redirectUri: '',
    peerApis: [],
  });

test.each([
  [verified, {}, 'oidc:kim@example.org', 'readonly'],
  [verified, { email: verified.email }, 'oidc:kim@example.org', 'readonly'],
  [verified, { ...verified, email_verified: 'true' }, 'oidc:kim@example.org', 'readonly'],
  [{ groups: 'admins' }, {}, 'oidc:7', 'admin'],
  [{ groups: ['admins'] }, { groups: ['family', 7] }, 'oidc:7', 'readonly'],
  [{}, { groups: ['family'], preferred_username: 'kim@example.org' }, 'oidc:kim%40example.org', 'readonly'],
  [{}, { groups: ['family'], preferred_username: 'Zoë \n' }, 'oidc:Zo%c3%ab%20%0a', 'readonly'],
])('the ID token %j with the userinfo %j is %s, with the role %s', (idToken, userinfo, name, role) => {
  expect(admitted(idToken, userinfo)).toMatchObject({ name, grant: { role } });
});

test.each([
  [{ ...verified, email_verified: 'false' }, {}],
  [verified, { ...verified, email_verified: false }],
  [{ ...verified, email: 'eve@example.org' }, { email: 'kim@example.org' }],
  [{ ...verified, email: '\u212Aim@example.org' }, {}],
  [{ groups: ['kim@example.org', 'constructor', '__proto__', 'Admins'] }, {}],
])('the ID token %j with the userinfo %j has no role', (idToken, userinfo) => {
  expect(() => admitted(idToken, userinfo)).toThrow(expect.objectContaining({ code: 'FORBIDDEN' }));
});

test('a login ends after a day, however often its session is renewed', async () => {
  const lab = secure();
  lab.run({ kind: 'setting.put', name: 'orion-oidc', data: JSON.stringify(valid) });
  let nowMs = startMs;
  const clock = { ...systemClock, wallMs: () => nowMs, after: () => () => {} };
  const credentials = new SessionCredentials(new SessionSeal(() => [new Uint8Array(32)]), lab.state, clock);
  const controlPlane = { view: lab.state } as unknown as ControlPlane;
  const callers = new Callers({ ...everyone, isLocked: () => true }, { controlPlane, credentials, clock });
  const subject = {
    name: 'oidc:kim',
    uid: providerIdOf(present(lab.state.settings.get('orion-oidc'), 'it was set'), options),
    oidc: { list: 'groups', key: 'admins', role: 'admin', endsMs: startMs + oidcLoginMs },
  } as const;
  const use = (): Promise<void> => {
    const headers = { authorization: `Ticket ${credentials.issue('ticket', subject)}` };
    return callers.admit({ headers, socket: { once: () => {} } } as unknown as IncomingMessage, {
      access: 'admin',
    });
  };
  nowMs += 24 * 3_600_000 - 1;
  await use();
  nowMs += 1;
  await expect(use()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
});

test('the ended sessions of a user are kept only while they could be used', () => {
  const end = (token: string, endsMs: number) =>
    ({ kind: 'session.end', token, session: { id: token, startedMs: startMs, endsMs } }) as const;
  const lab = secure();
  lab.run(end('oidc:ann', lab.time + 60_000));
  lab.run(end('oidc:bob', lab.time + oidcLoginMs));
  lab.time += 60_000;
  lab.run(end('oidc:kim', lab.time + oidcLoginMs));
  const kept = ['ann', 'bob', 'kim'].filter((name) => lab.state.security.endedSessions(`oidc:${name}`));
  expect(kept).toEqual(['bob', 'kim']);
});
