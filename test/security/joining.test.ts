import { createPublicKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { CommandBody, Origin } from '../../src/model/command.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { openSecrets } from '../../src/platform/pki/cluster-secret.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { encodeInvitation, inviteIdOf, parseInvitation } from '../../src/platform/pki/invitation.ts';
import { type JoiningMachine, joinCluster } from '../../src/platform/pki/joining.ts';
import { keyHashOf } from '../../src/platform/pki/public-key.ts';
import { newRecoveryKey, parseRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { askForRenewal } from '../../src/platform/pki/renewal-call.ts';
import { openSecret, sealSecretFor } from '../../src/platform/pki/secrets.ts';
import { Trust } from '../../src/platform/pki/trust.ts';
import { deliverer, secretDelivery } from '../../src/server/dispatcher/secrets.ts';
import { ClusterSecurity } from '../../src/server/security/cluster-security.ts';
import { PeerRenewal } from '../../src/server/security/peer-renewal.ts';
import { enrolRestoredPeer } from '../../src/server/security/restoring.ts';
import { assigned, script } from '../agent/rig.ts';
import { timeSkipper } from '../skip-time.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { labCluster, type LabCluster } from './lab-cluster.ts';

const dayMs = 86_400_000;

async function box(name: string): Promise<readonly [JoiningMachine, JoiningMachine]> {
  const joins = { api: 'http://127.0.0.1:6061', raft: '127.0.0.1:7061' };
  const directory = await tempDirectory();
  return [
    { role: 'peer', name, directory: join(directory, 'peer'), addresses: ['127.0.0.1'], joins },
    { role: 'agent', name, directory: join(directory, 'agent'), addresses: [] },
  ];
}

const leafOf = ({ current }: CredentialFile): X509Certificate =>
  new X509Certificate(current?.certificates[0] ?? '');

const origin: Origin = { actor: 'ann', agent: '', from: '', method: 'POST', operation: '1', path: '/' };

const renewalOf = (
  { controlPlane, security, peer }: LabCluster,
  nowMs: () => number,
  addresses = ['127.0.0.1'],
): PeerRenewal =>
  new PeerRenewal({
    peer: 'pi-1',
    controlPlane,
    security,
    credentials: peer.credentials,
    addresses: () => addresses,
    clock: { ...systemClock, wallMs: nowMs },
    log: () => {},
    issue: issueHere,
  });

test('the first peer and the recovery key open the secret of a new cluster, and its files have none in plain text', async () => {
  const { founded, security, lab, recoveryKey, peer } = await labCluster();
  const { cluster } = lab.state.security;
  expect(security.mode).toBe('locked');
  expect(security.secrets.map(({ secret }) => secret)).toEqual([founded.secret.secret]);
  expect(security.signer?.privateKey).toContain('PRIVATE KEY');
  const recovered = cluster && openSecrets(cluster, 'recovery', parseRecoveryKey(recoveryKey.toLowerCase()));
  expect(recovered?.[0]?.secret).toEqual(founded.secret.secret);
  const command = readFileSync(join(peer.directory, 'first-command.json'), 'utf8');
  expect(command).not.toContain('PRIVATE KEY');
  for (const encoding of ['hex', 'base64url', 'base64'] as const) {
    expect(command).not.toContain(founded.secret.secret.toString(encoding));
  }
  expect(() => parseRecoveryKey(recoveryKey.replace(/.$/, (last) => (last === '0' ? '1' : '0')))).toThrow(
    'Invalid recovery key',
  );
});

test('the recovery key gives a restored peer credentials, the keys of its cluster, and with them secrets', async () => {
  const { lab, founded, recoveryKey, agent } = await labCluster();
  const directory = await tempDirectory();
  const { generation, keys } = founded.secret;
  const sealed = sealSecretFor({ generation, publicKey: keys.box.publicKey }, 'db', Buffer.from('pass'));
  lab.run({ kind: 'secret.put', sealed, bytes: 4 });
  const cluster = present(lab.state.security.cluster, 'the cluster is protected');
  const peer = { name: 'pi-1', directory, nowMs: Date.now(), issue: issueHere };
  const foreign = newRecoveryKey().text;
  await expect(enrolRestoredPeer(cluster, { ...peer, recoveryKey: foreign })).rejects.toThrow(
    'another cluster',
  );
  await enrolRestoredPeer(cluster, { ...peer, recoveryKey: `${recoveryKey}\n` });
  const credentials = new CredentialFile(directory);
  const security = new ClusterSecurity({ view: lab.state, credentials, peer: 'pi-1' });
  expect(security.secrets).toEqual([]); // until the state knows its new key
  lab.run(JSON.parse(readFileSync(join(directory, 'first-command.json'), 'utf8')) as CommandBody);
  expect(security.secrets[0]?.secret).toEqual(founded.secret.secret);
  const deliver = secretDelivery(deliverer({ view: lab.state, security, log: () => {} }));
  const usedSecrets = { env: {}, files: [], versions: { db: sealed.version }, bytes: 0 };
  const { secrets } = deliver('pi-1', assigned('a', script('', { usedSecrets })));
  const box = present(agent.credentials.current, 'an agent has credentials').box;
  expect(openSecret('db', present(secrets?.['db'], 'it is delivered'), box).toString()).toBe('pass');
  const judgement = new Trust([founded.authority]).verify({ leaf: leafOf(credentials), authorities: [] });
  expect(judgement).toMatchObject({ kind: 'trusted', identity: { role: 'peer', name: 'pi-1' } });
});

test('a box joins with a token, once, and gets the next one', async () => {
  const cluster = await labCluster();
  const { founded, lab } = cluster;
  const [peer, agent] = await box('pi-2');
  const answer = await joinCluster(founded.token, [peer, agent]);
  expect(answer.authorities).toEqual([founded.authority]);
  const credentials = new CredentialFile(peer.directory);
  const judgement = new Trust([founded.authority]).verify({ leaf: leafOf(credentials), authorities: [] });
  expect(judgement).toMatchObject({ kind: 'trusted', identity: { role: 'peer', name: 'pi-2' } });
  const row = lab.state.security.credential('peer', 'pi-2');
  const publicKey = createPublicKey(credentials.current?.privateKey ?? '');
  expect(row).toMatchObject({ key: keyHashOf(publicKey), joins: peer.joins });
  // It opens the secret from the state.
  const { cluster: security } = lab.state.security;
  const opened =
    security && credentials.current && openSecrets(security, 'peer/pi-2', credentials.current.box);
  expect(opened?.[0]?.secret).toEqual(founded.secret.secret);

  await expect(joinCluster(founded.token, await box('pi-3'))).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await expect(joinCluster(answer.next ?? '', [peer])).rejects.toMatchObject({ code: 'CONFLICT' });
  const third = await joinCluster(answer.next ?? '', await box('pi-3'));
  expect(third.next).toBeDefined();
});

test('a slow join is retried, and a repeated command completes one that has used its invitation', async () => {
  const { founded, registrar } = await labCluster();
  const skip = timeSkipper();
  const admit = registrar.join.bind(registrar);
  const slow = vi.spyOn(registrar, 'join').mockImplementation(async (...call) => {
    await admit(...call);
    skip(45_000);
    throw new OrionError('OUTCOME_UNKNOWN', 'timed out');
  });
  const options = { keysFile: join(await tempDirectory(), 'keys'), say: vi.fn<(text: string) => void>() };
  await expect(joinCluster(founded.token, await box('pi-2'), options)).rejects.toThrow('timed out');
  expect(slow).toHaveBeenCalledTimes(3);
  expect(options.say).toHaveBeenCalledOnce();
  expect(statSync(options.keysFile).mode & 0o077).toBe(0);
  slow.mockRestore();
  await expect(joinCluster(founded.token, await box('pi-3'))).rejects.toMatchObject({ code: 'FORBIDDEN' });
  expect(await joinCluster(founded.token, await box('pi-2'), options)).toHaveProperty('next');
  expect(existsSync(options.keysFile)).toBe(false);
});

test('an agent joins within 15 minutes, keeps its private keys, and gets neither the cluster secret nor an invitation', async () => {
  const { registrar, lab } = await labCluster();
  const received = vi.spyOn(registrar, 'join');
  const { token } = await registrar.invite('agent', origin);
  const invite = lab.state.security.invite(inviteIdOf(parseInvitation(token)));
  expect(Date.parse(invite?.expires ?? '') - lab.time).toBeLessThanOrEqual(15 * 60_000);
  const [, agent] = await box('pi-2');
  expect(await joinCluster(token, [agent])).not.toHaveProperty('next');
  const keys = present(new CredentialFile(agent.directory).current, 'it has joined');
  const sent = JSON.stringify(received.mock.calls);
  expect(sent).toContain(keys.box.publicKey);
  for (const key of [keys.privateKey, keys.box.privateKey]) expect(sent).not.toContain(JSON.stringify(key));
  await registrar.rotate({ finish: false }, origin);
  const recipients = lab.state.security.cluster?.secrets.flatMap(({ sealed }) => Object.keys(sealed));
  expect(new Set(recipients)).toEqual(new Set(['recovery', 'peer/pi-1']));
});

test('tokens that are altered, expired or of another cluster let nobody in', async () => {
  const [cluster, other] = [await labCluster(), await labCluster()];
  const { token } = cluster.founded;
  const invitation = parseInvitation(token);
  for (const text of ['', 'rubbish', token.slice(0, -1), `${token.slice(0, 30)}${token.slice(31)}`]) {
    await expect(joinCluster(text, await box('pi-2'))).rejects.toMatchObject({ code: 'USAGE' });
  }
  // The secret is told to no cluster but the one that was meant.
  const elsewhere = encodeInvitation({
    ...invitation,
    peers: parseInvitation(other.founded.token).peers,
  });
  await expect(joinCluster(elsewhere, await box('pi-2'))).rejects.toThrow('its CA is not the one');
  const guessed = encodeInvitation({ ...invitation, secret: '00'.repeat(16) });
  await expect(joinCluster(guessed, await box('pi-2'))).rejects.toMatchObject({ code: 'FORBIDDEN' });
  cluster.lab.time += 900_000;
  await expect(joinCluster(token, await box('pi-2'))).rejects.toThrow('expired');
  expect(cluster.lab.state.security.credential('peer', 'pi-2')).toBeUndefined();
});

test('an agent renews its certificate after a third of its lifetime, also long after its end, until it is removed', async () => {
  const cluster = await labCluster();
  const { agent, url, lab } = cluster;
  const renew = (): Promise<unknown> => askForRenewal(agent.credentials, [url], []);
  const first = agent.credentials.current;
  await renew();
  expect(agent.credentials.current).toBe(first);
  for (const days of [31, 5_000, -5_000]) {
    cluster.wallMs = Date.now() + days * dayMs;
    const before = leafOf(agent.credentials);
    await renew();
    const after = leafOf(agent.credentials);
    expect(after.fingerprint256).not.toBe(before.fingerprint256);
    expect(Date.parse(after.validFrom)).toBeLessThan(cluster.wallMs);
    expect(Date.parse(after.validTo)).toBeGreaterThan(cluster.wallMs);
    expect(after.publicKey.equals(before.publicKey)).toBe(true);
    const { expires } = lab.state.security.credential('agent', 'pi-1') ?? {};
    expect(expires).toBe(new Date(after.validTo).toISOString());
  }
  lab.run({ kind: 'machine.remove', role: 'agent', name: 'pi-1' });
  await expect(renew()).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test('the first report of an agent that got its certificate while the cluster was locked is its own', async () => {
  const { agent, url, lab, founded, controlPlane } = await labCluster();
  const {
    kind: _kind,
    since: _since,
    ...machine
  } = present(lab.state.security.credential('agent', 'pi-1'), 'it is there');
  const invite = inviteIdOf(parseInvitation(founded.token));
  lab.run({ kind: 'machine.join', invite, machines: [{ ...machine, isWaiting: true }], sealed: {} });
  const propose = vi.spyOn(controlPlane, 'propose');
  await askForRenewal(agent.credentials, [url], []);
  expect(lab.state.security.credential('agent', 'pi-1')?.isWaiting).toBeUndefined();
  expect(propose.mock.calls.map(([{ kind }, origin]) => [kind, origin?.actor])).toEqual([
    ['machine.renew', 'agent/pi-1'],
  ]);
});

test('the authority is replaced while everybody follows, also machines that were off until it was forgotten', async () => {
  const cluster = await labCluster();
  const { agent, peer, url, lab, registrar, security } = cluster;
  const late = await tempDirectory();
  await joinCluster(cluster.founded.token, [{ role: 'agent', name: 'pi-9', directory: late, addresses: [] }]);
  const renewal = renewalOf(cluster, Date.now);
  for (const generation of [2, 3]) {
    const before = peer.credentials.current;
    const { authorities, machines } = await registrar.rotate({ finish: false }, origin);
    expect(authorities).toHaveLength(2);
    expect(machines.some(({ renewed }) => renewed)).toBe(false);
    await renewal.look();
    await askForRenewal(agent.credentials, [url], []);
    expect(security.secrets.map((one) => one.generation)).toEqual([generation - 1, generation]);
    // Both still trust those that have not followed.
    const trust = new Trust(agent.credentials.current?.authorities ?? []);
    const leaf = new X509Certificate(before?.certificates[0] ?? '');
    expect(trust.verify({ leaf, authorities: [] }).kind).toBe('trusted');
    await expect(registrar.rotate({ finish: false }, origin)).rejects.toThrow('yet: agent pi-9');
    await registrar.rotate({ finish: true }, origin);
    await renewal.look();
    expect(peer.credentials.current?.authorities).toHaveLength(1);
  }
  const off = new CredentialFile(late);
  await askForRenewal(off, [url], []);
  expect(off.current?.authorities).toEqual(peer.credentials.current?.authorities);
  expect(registrar.status().machines.every(({ renewed }) => renewed)).toBe(true);
  expect(lab.state.security.cluster?.authorities).toHaveLength(1);
});

test('a peer signs for itself when its certificate is due or its addresses change, and tells the cluster', async () => {
  const cluster = await labCluster();
  const { peer, lab } = cluster;
  const first = peer.credentials.current;
  await renewalOf(cluster, Date.now).look();
  expect(peer.credentials.current).toBe(first);
  const inAMonth = Date.now() + 31 * dayMs;
  await renewalOf(cluster, () => inAMonth).look();
  const leaf = leafOf(peer.credentials);
  expect(Date.parse(leaf.validTo)).toBeGreaterThan(inAMonth + 80 * dayMs);
  const { expires } = lab.state.security.credential('peer', 'pi-1') ?? {};
  expect(expires).toBe(new Date(leaf.validTo).toISOString());
  await renewalOf(cluster, () => inAMonth, ['127.0.0.1', '10.0.0.7', '::1']).look();
  expect(leafOf(peer.credentials).checkIP('10.0.0.7')).toBe('10.0.0.7');
});
