// Channels in manifests and in the state.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { diffOf } from '../../src/server/api/resources/diff.ts';
import { manifest, secret } from '../control/backup-world.ts';
import { ChannelWorld, url } from './world.ts';

const phone = { name: 'phone', ntfy: url, headers: { Authorization: 'Bearer ${secrets.key}' } };

test.each([
  [{}, '', 'exactly one of'],
  [{ ntfy: url, slack: url }, '', 'exactly one of'],
  [{ ntfy: 'topic' }, '.ntfy', 'https:// URL'],
  [{ ntfy: `${url}/\${settings.topic}` }, '.ntfy', 'cannot use settings'],
  [{ ntfy: url, everySeconds: 5 }, '.everySeconds', 'does not apply'],
  [{ heartbeat: url, everySeconds: 1 }, '.everySeconds', '2'],
  [{ webhook: url, headers: { A: 'a\nb' } }, '.headers.A', 'one line'],
])('%j is rejected', (fields, path, message) => {
  const issue = { path: `spec.channels[0]${path}`, message: expect.stringContaining(message) };
  expect(() => manifest({ channels: [{ name: 'a', ...fields }] })).toThrow(
    expect.objectContaining({ issues: [expect.objectContaining(issue)] }),
  );
});

test('a secret must exist, and stays while a channel uses it', () => {
  const { lab } = new ChannelWorld();
  expect(lab.run(manifest({ channels: [phone] }))).toMatchObject({
    issues: [{ path: 'spec.channels[0].headers.Authorization' }],
  });
  lab.run(secret('key'));
  lab.run(manifest({ channels: [phone] }));
  expect(lab.refusal({ kind: 'secret.delete', name: 'key' })).toBe('CONFLICT');
  lab.run({ kind: 'channel.delete', name: 'phone' });
  expect(lab.refusal({ kind: 'secret.delete', name: 'key' })).toBeUndefined();
});

const pruning = (owner: string): CommandBody =>
  Object.assign(manifest({ channels: [] }, owner), { prune: true });

test('only its owner changes or prunes a channel', () => {
  const { lab } = new ChannelWorld({ name: 'a', ntfy: url });
  expect(lab.refusal(manifest({ channels: [{ name: 'a', slack: url }] }, 'other'))).toBe('INVALID');
  expect(lab.run(pruning('other'))).toMatchObject({ changes: [] });
  expect(lab.run(pruning('shop'))).toMatchObject({ changes: [{ name: 'a', action: 'deleted' }] });
});

test('a developer may apply an unchanged channel, but change neither a channel nor its secret', () => {
  const { lab } = new ChannelWorld();
  lab.run(secret('key'));
  lab.run(manifest({ channels: [phone] }));
  const results = [
    manifest({ channels: [phone] }),
    manifest({ channels: [{ ...phone, name: 'own' }] }),
    manifest({ channels: [{ ...phone, minSeverity: 'critical' }] }),
    pruning('shop'),
    secret('key'),
  ].map((body, at) => {
    const origin = { actor: 'dev', agent: '', from: '', method: 'POST', path: '/', operation: `op-${at}` };
    const { result } = lab.entry(body, { ...origin, role: 'developer' });
    return result?.kind === 'refused' ? result.code : result?.kind;
  });
  expect(results).toEqual(['applied', 'FORBIDDEN', 'FORBIDDEN', 'FORBIDDEN', 'FORBIDDEN']);
});

test('a diff shows the changed fields of channels and rules', () => {
  const { lab } = new ChannelWorld({ name: 'a', ntfy: url });
  lab.run(manifest({ alerts: [{ name: 'nas', tcp: 'nas:22' }] }));
  const channels = [{ name: 'a', ntfy: url, minSeverity: 'critical' }];
  const { changes } = lab.entry(manifest({ channels, alerts: [{ name: 'nas', tcp: 'nas:445' }] }));
  expect(diffOf(changes).toSorted((a, b) => a.kind.localeCompare(b.kind))).toEqual([
    { kind: 'Alert', name: 'nas', path: 'spec.tcp', before: 'nas:22', after: 'nas:445' },
    { kind: 'Channel', name: 'a', path: 'spec.minSeverity', after: 'critical' },
  ]);
});
