import { expect, test } from 'vitest';
import { Pacer } from '../../src/lib/pacer.ts';
import type { Route } from '../../src/model/objects.ts';
import type { SealedSecretRow, SecurityRow } from '../../src/model/security/security.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { NetworkSecrets } from '../../src/server/dispatcher/network-secrets.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { settingRow } from '../api/fake-rows.ts';
import { FakeClock } from '../lib/fake-clock.ts';

test('each agent gets the secrets that routes need, sealed for it, and again when there are others', () => {
  const peer = new FakeControlPlane();
  const versions = new Map([
    ['users', 'v1'],
    ['of-a-service', 'v1'],
  ]);
  Object.assign(peer.view, {
    security: {
      cluster: {} as SecurityRow,
      secret: (name: string) => {
        const version = versions.get(name);
        return version === undefined ? undefined : ({ name, version } as SealedSecretRow);
      },
    },
  });
  const route = (name: string, auth: string): Route => ({
    kind: 'Route',
    metadata: settingRow(name, '').metadata,
    spec: { path: '/', service: 'web', tls: 'off', auth },
    status: {},
  });
  const clock = new FakeClock();
  const secrets = new NetworkSecrets({
    controlPlane: peer,
    clock,
    pacer: new Pacer(clock, dispatcherLimits.agentTurnMs),
    deliver: (node, name) => ({ version: versions.get(name) ?? '', data: name, key: `for ${node}` }),
  });
  peer.onChanges((_index, changes) => secrets.onChanges(changes));
  peer.write({ after: route('shop', 'users') });

  const told: Record<string, AgentDown[]> = { n1: [], n2: [] };
  for (const [node, messages] of Object.entries(told)) {
    secrets.begin({ isWritable: true, send: (message) => messages.push(message) }, node);
  }
  const take = (): readonly unknown[] => Object.values(told).flatMap((messages) => messages.splice(0));
  clock.advance(dispatcherLimits.networkCollectMs);
  const sealed = (node: string, version: string) => ({ version, data: 'users', key: `for ${node}` });
  expect(take()).toEqual(
    ['n1', 'n2'].map((node) => ({ type: 'network.secrets', secrets: { users: sealed(node, 'v1') } })),
  );

  peer.write({ after: route('blog', 'missing') }); // nothing new to tell
  clock.advance(dispatcherLimits.networkCollectMs);
  expect(take()).toEqual([]);
  versions.set('users', 'v2');
  peer.write({ before: route('blog', 'missing') });
  clock.advance(dispatcherLimits.networkCollectMs);
  expect(take()).toMatchObject([
    { secrets: { users: sealed('n1', 'v2') } },
    { secrets: { users: sealed('n2', 'v2') } },
  ]);
});
