// Requests of plugins in an open cluster. test/e2e/plugins.test.ts has a locked one, and the audit.

import { expect, test } from 'vitest';
import { plugins, useApi } from './harness.ts';

useApi();

test.each([
  [undefined, 'GET', '/api/nodes', /has no role/],
  ['readonly', 'DELETE', '/api/settings/a', /plugin\/p .*role readonly.*needs the role developer/],
  ['developer', 'POST', '/api/nodes/a/cordon', /needs the role admin/],
  ['admin', 'GET', '/api/watch', /return JSON/],
  ['admin', 'GET', '/api/backup', /return JSON/],
  ['admin', 'GET', '/api/services/a/logs?follow=true', /return JSON/],
  ['admin', 'GET', '/api/../metrics', /return JSON/],
] as const)('a plugin with the role %s may not %s %s', async (role, method, path, reason) => {
  const { status, body } = await plugins.serve({ name: 'p', role }, { type: 'request', method, path });
  expect([status, JSON.stringify(body)]).toEqual([403, expect.stringMatching(reason)]);
});

test.each([
  ['/api/whoami', { status: 200, body: { name: 'plugin/p', role: 'readonly' } }],
  ['/api/nonsense', { status: 404, body: { code: 'NOT_FOUND' } }],
  ['/api/nodes/%zz', { status: 400, body: { code: 'MALFORMED' } }],
])('%s answers a plugin as it answers a user', async (path, expected) => {
  expect(
    await plugins.serve({ name: 'p', role: 'readonly' }, { type: 'request', method: 'GET', path }),
  ).toMatchObject(expected);
});
