// The members of a hub: invitations, and the state of their links.

import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { encodeInvitation, hashOf } from '../../src/features/federation/invitation.ts';
import { federationLimits } from '../../src/features/federation/limits.ts';
import { MemberLinks } from '../../src/features/federation/member-links.ts';
import type { Cluster } from '../../src/features/federation/schema.ts';
import { buildTestApi } from '../api/rig.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { labCluster } from '../security/lab-cluster.ts';
import type { Lab } from '../state/lab.ts';
import { ann, socketPair } from './ends.ts';

function invite(lab: Lab, id: string, generation = 1): string | undefined {
  const expires = new Date(lab.time + federationLimits.invitationMs).toISOString();
  return lab.refusal({
    kind: 'cluster.invite',
    name: 'cabin',
    spec: {},
    invitation: { id, expires, generation },
  });
}

const enrol = (lab: Lab, invitationId: string, keyHash = 'key'): string | undefined =>
  lab.refusal({ kind: 'cluster.enrol', name: 'cabin', invitationId, keyHash, allow: 'readonly' });

test('an invitation admits one key, until it is replaced, expires, or its generation is dropped', async () => {
  const { lab } = await labCluster();
  invite(lab, 'a');
  expect([enrol(lab, 'a'), enrol(lab, 'a'), enrol(lab, 'a', 'other')]).toEqual([
    undefined,
    undefined,
    'FORBIDDEN',
  ]);
  invite(lab, 'b');
  expect(enrol(lab, 'a')).toBe('FORBIDDEN');
  lab.time += federationLimits.invitationMs;
  expect(enrol(lab, 'b')).toBe('FORBIDDEN');
  invite(lab, 'c', 0);
  expect(enrol(lab, 'c')).toBe('FORBIDDEN');
});

test('a member sends its invitation only to a hub with the CA that it names', async () => {
  const [hub, { controlPlane, registrar, security }] = [await labCluster(), await labCluster()];
  const { app } = buildTestApi({
    controlPlane,
    registrar,
    federation: { secret: () => security.secrets.at(-1), memberLinks: () => expect.unreachable() },
  });
  onTestFinished(() => app.close());
  invite(hub.lab, hashOf('secret'));
  const join = async (ca = ''): Promise<unknown[]> => {
    const addresses = [new URL(hub.url).host];
    const token = encodeInvitation({ hub: 'home', member: 'cabin', secret: 'secret', ca, addresses });
    const response = await app.inject({ method: 'POST', url: '/api/hubs', payload: { token } });
    return [response.json().code, hub.lab.state.table('cluster').get('cabin')?.status.keyHash];
  };
  expect(await join('0'.repeat(64))).toEqual(['CLUSTER_UNREACHABLE', undefined]);
  expect(await join(hub.security.signer?.fingerprint)).toEqual([undefined, expect.any(String)]);
});

test('a brief loss of the link writes nothing, a long one makes the member away, and removal closes it', async () => {
  const { lab, controlPlane } = await labCluster();
  const clock = new FakeClock();
  const links = new MemberLinks({
    peer: {
      view: lab.state,
      peerApis: () => [],
      proposeAsLeader: (_term, body) => controlPlane.propose(body, undefined),
    },
    clock,
    log: () => {},
  });
  const cabin = (): Cluster => lab.state.table('cluster').get('cabin')!;
  const after = async (ms: number): Promise<void> => {
    await setImmediate(); // The previous step ends.
    clock.advance(ms);
    links.tick();
  };
  invite(lab, 'a');
  enrol(lab, 'a');
  links.start(lab.fence.term);
  expect(() => links.openStream(cabin(), ann)).toThrow('has not connected yet');

  const first = await socketPair();
  links.attach(cabin(), first.atHub);
  expect([enrol(lab, 'a'), invite(lab, 'b')]).toEqual(['FORBIDDEN', 'CONFLICT']);
  const { appliedIndex } = lab.state;
  first.atHub.terminate();
  await after(federationLimits.awayMs - 1);
  expect(() => links.openStream(cabin(), ann)).toThrow('is reconnecting');
  expect(lab.state.appliedIndex).toBe(appliedIndex);
  await after(1);
  expect(() => links.openStream(cabin(), ann)).toThrow('has been away since');

  const { atHub } = await socketPair();
  links.attach(cabin(), atHub);
  expect(cabin().status.state).toBe('connected');
  lab.run({ kind: 'cluster.delete', name: 'cabin' });
  await after(0);
  expect(atHub.readyState).toBe(atHub.CLOSING);
});
