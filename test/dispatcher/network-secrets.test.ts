import { expect, test } from 'vitest';
import { Pacer } from '../../src/lib/pacer.ts';
import type { Route } from '../../src/model/objects.ts';
import { localCasSecret } from '../../src/model/security/own-secrets.ts';
import type { SealedSecretRow, SecurityRow } from '../../src/model/security/security.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { NetworkSecrets } from '../../src/server/dispatcher/network-secrets.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { settingRow } from '../api/fake-rows.ts';
import { FakeClock } from '../lib/fake-clock.ts';

const route = (name: string, auth: string): Route => ({
  kind: 'Route',
  metadata: settingRow(name, '').metadata,
  spec: { path: '/', service: 'web', tls: 'off', auth },
  status: {},
});

function start() {
  const agents = { box: 'first', seals: 0, canSeal: true };
  const peer = new FakeControlPlane();
  const versions = new Map([
    ['users', 'v1'],
    ['of-a-service', 'v1'],
    ['of-the-export', 'v1'],
    [localCasSecret, 'v1'],
  ]);
  Object.assign(peer.view, {
    security: {
      cluster: {} as SecurityRow,
      credential: () => agents,
      secret: (name: string) => {
        const version = versions.get(name);
        return version === undefined ? undefined : ({ name, version } as SealedSecretRow);
      },
    },
  });
  const clock = new FakeClock();
  const secrets = new NetworkSecrets({
    controlPlane: peer,
    clock,
    // To the pacer, each seal takes a millisecond.
    pacer: new Pacer(
      { monotonicMs: () => agents.seals, soon: (next) => void clock.after(1, next) },
      dispatcherLimits.agentTurnMs,
    ),
    deliver: (node, { secret: name }) => {
      if (!agents.canSeal) return undefined;
      agents.seals += 1;
      return { version: versions.get(name) ?? '', data: name, key: `for ${node}` };
    },
  });
  peer.onChanges((_index, changes) => secrets.onChanges(changes));
  peer.write({ after: route('shop', 'users') });

  const told: Record<string, AgentDown[]> = { n1: [], n2: [] };
  for (const [node, messages] of Object.entries(told)) {
    secrets.begin({ isWritable: true, send: (message) => messages.push(message) > 0 }, node);
  }
  const take = (): readonly unknown[] => Object.values(told).flatMap((messages) => messages.splice(0));
  const addSecret = (name: string): void => {
    versions.set(name, 'v1');
    peer.write({ after: route(name, name) });
  };
  return { peer, clock, versions, agents, take, addSecret };
}

test('each agent gets the secrets that routes need, sealed for it, and again when there are others', () => {
  const { peer, clock, versions, take } = start();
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

test('a secret that cannot be sealed yet follows once it can, without another change', () => {
  const { clock, agents, take } = start();
  agents.canSeal = false;
  clock.advance(dispatcherLimits.networkCollectMs);
  expect(take()).toEqual(['n1', 'n2'].map(() => ({ type: 'network.secrets', secrets: {} })));
  agents.canSeal = true;
  clock.advance(1_000);
  expect(take()).toMatchObject(['n1', 'n2'].map((node) => ({ secrets: { users: { key: `for ${node}` } } })));
  clock.advance(dispatcherLimits.secretRetryMaxMs);
  expect(take()).toEqual([]);
});

test('a secret is sealed once for each agent, and again for a new key of the agent', () => {
  const { clock, agents, addSecret } = start();
  for (let count = 2; count <= 200; count += 1) {
    addSecret(`s${count}`);
    clock.advance(1_000);
  }
  expect(agents.seals).toBe(2 * 200);
  Object.assign(agents, { box: 'second', seals: 0 });
  addSecret('last');
  clock.advance(1_000);
  expect(agents.seals).toBe(2 * 201);
});

test('many secrets are sealed over many turns, and a change meanwhile follows', () => {
  const { clock, agents, take, addSecret } = start();
  for (let count = 2; count <= 200; count += 1) addSecret(`s${count}`);
  clock.advance(dispatcherLimits.networkCollectMs);
  expect(agents.seals).toBe(dispatcherLimits.agentTurnMs);
  addSecret('late');
  clock.advance(1_000);
  const sizes = take().map((message) => Object.keys((message as { secrets: object }).secrets).length);
  expect(sizes).toEqual([200, 201, 200, 201]); // by agent
});

test('proxies get neither the secret of OpenTelemetry nor the CA for local names', () => {
  const { peer, clock, take } = start();
  const otel = settingRow('orion-otel', '{ endpoint: "https://example.org", secret: of-the-export }');
  peer.write({ after: otel }, { after: route('blog', localCasSecret) });
  clock.advance(dispatcherLimits.networkCollectMs);
  const told = { type: 'network.secrets', secrets: { users: expect.anything() } };
  expect(take()).toEqual([told, told]);
});
