// `orion target add`: what a failure removes. test/volumes/targets.test.ts runs it with restic.

import { expect, test } from 'vitest';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { orion } from './terminal.ts';

const failed = (reason: string): Canned => ({ body: { nodes: [], problems: [reason] } });
const secretKey = { generation: 1, publicKey: newBoxKeys().publicKey };
const identified = { identity: { id: 'a' } };

test.each([
  ['never reached', {}, failed('on n1, it is read-only'), false],
  ['refused', identified, failed('the secret "nas-backup-password" is not the password of /nas'), false],
  ['reached before a timeout', identified, failed('the target did not respond in time'), true],
  ['tested with an unknown outcome', {}, problem(500, 'INTERNAL', 'it has failed'), true],
])('the password of a target that was %s', async (_how, status, tested, stays) => {
  const none = { body: { items: [], resourceVersion: '9' } };
  const api = await FakeApi.start({
    'GET /api/cluster': { body: { level: { active: 5 } } },
    'GET /api/backuptargets': none,
    'GET /api/secrets': none,
    'GET /api/security': { body: { mode: 'locked', secretKey } },
    'PUT /api/secrets/nas-backup-password': { body: {} },
    'POST /api/apply': { body: { changes: [] } },
    'POST /api/backuptargets/nas/test': tested,
    'POST /api/backuptargets/nas/default': { body: {} },
    'GET /api/backuptargets/nas': { body: { status } },
  });
  expect((await orion(['target', 'add', 'nas', '/nas', '--peers', api.url])).exitCode).not.toBe(0);
  expect(api.asked.filter(({ method }) => method === 'DELETE').map(({ url }) => url)).toEqual([
    '/api/backuptargets/nas',
    ...(stays ? [] : ['/api/secrets/nas-backup-password']),
  ]);
});
