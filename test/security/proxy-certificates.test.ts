// The certificate of a node's proxy: how the agent gets it, and what it opens.

import { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Isolation } from '../../agent/network/isolation.ts';
import { ProxyCredentials } from '../../agent/network/proxy-credentials.ts';
import { present } from '../../src/lib/assert.ts';
import { AgentRenewal } from '../../src/platform/pki/agent-renewal.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { askForRenewal, requestRenewal } from '../../src/platform/pki/renewal-call.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { Trust } from '../../src/platform/pki/trust.ts';
import { labCluster, type LabCluster } from './lab-cluster.ts';

async function renewing() {
  const cluster = await labCluster();
  const { agent, url, lab } = cluster;
  const proxy = new ProxyCredentials(agent.directory, agent.credentials, () => {});
  const onRemoved = vi.fn<() => void>();
  const renewal = new AgentRenewal({
    credentials: agent.credentials,
    proxy,
    ranIn: () => ({ clusterId: lab.state.clusterId, epoch: 0 }),
    onRemoved,
    peers: () => [url],
    log: () => {},
  });
  onTestFinished(() => renewal.stop());
  const renew = async () => {
    await new Promise<void>((resolve) => {
      proxy.onChange(resolve);
      renewal.start();
    });
    return present(proxy.current, 'it was issued');
  };
  return { cluster, proxy, renewal, onRemoved, renew, first: await renew() };
}

const ask = ({ agent, url }: LabCluster, more: object = {}): Promise<string | undefined> =>
  askForRenewal(agent.credentials, [url], [], { proxyKey: newKeyPair().publicKey, ...more });

test('a proxy gets a key of its own, which belongs to its node and renews nothing', async () => {
  const { cluster, first } = await renewing();
  const { agent, lab, url } = cluster;
  const own = present(agent.credentials.current, 'the agent has credentials');
  const passed = JSON.stringify(new Isolation(agent.directory, agent.credentials).facts(first));
  for (const key of [own.privateKey, own.box.privateKey]) expect(passed).not.toContain(JSON.stringify(key));
  expect(statSync(join(agent.directory, 'proxy-credentials.json')).mode & 0o777).toBe(0o600);
  const leaf = new X509Certificate(first.certificates[0] ?? '');
  expect(new Trust(own.authorities).verify({ leaf, authorities: [] })).toMatchObject({
    identity: { role: 'proxy', name: 'pi-1' },
    key: lab.state.security.credential('agent', 'pi-1')?.key,
  });
  await expect(requestRenewal(url, { ...first, box: newBoxKeys() }, [])).rejects.toMatchObject({
    code: 'FORBIDDEN',
  });
  expect(await ask(cluster, { proxyCertificate: first.certificates[0] })).toBeUndefined();
});

test('a busy peer may take a minute to issue it', async () => {
  const deadlines: { ms: number; controller: AbortController }[] = [];
  const cluster = await labCluster((order) => {
    for (const { ms, controller } of deadlines) if (ms <= 60_000) controller.abort();
    return issueHere(order);
  });
  const timeout = vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => {
    const controller = new AbortController();
    deadlines.push({ ms, controller });
    return controller.signal;
  });
  onTestFinished(() => timeout.mockRestore());
  expect(await ask(cluster)).toContain('BEGIN CERTIFICATE');
  expect(deadlines).not.toEqual([]);
});

test('it outlives the agent, gets a new key with each renewal, and is dropped when the machine joins again', async () => {
  const { cluster, renew, first } = await renewing();
  const { directory, credentials } = cluster.agent;
  const restarted = (): ProxyCredentials => new ProxyCredentials(directory, credentials, () => {});
  expect(restarted().current).toEqual(first);
  cluster.wallMs += 31 * 86_400_000;
  expect((await renew()).privateKey).not.toBe(first.privateKey);
  credentials.replace({ ...present(credentials.current, 'it has some'), box: newBoxKeys() });
  expect([restarted().current, restarted().wasIssued]).toEqual([undefined, true]);
});

test('a rotation gives the proxy a new key, and ends the old one', async () => {
  const { cluster, renew, first } = await renewing();
  const origin = { actor: 'ann', agent: '', from: '', method: 'POST', operation: '1', path: '/' };
  for (const finish of [false, true]) await cluster.registrar.rotate({ finish }, origin);
  const second = await renew();
  expect(second.privateKey).not.toBe(first.privateKey);
  const verdicts = [first, second].map(({ certificates, authorities }) =>
    new Trust(second.authorities).verify({
      leaf: new X509Certificate(certificates[0] ?? ''),
      authorities: authorities.map((pem) => new X509Certificate(pem)),
    }),
  );
  expect(verdicts).toMatchObject([{ kind: 'refused' }, { kind: 'trusted' }]);
});

test('only the cluster that an agent ran in tells it that it was removed', async () => {
  const { cluster, renewal, onRemoved } = await renewing();
  cluster.lab.run({ kind: 'node.delete', name: 'pi-1' });
  const beforeRestore = { clusterId: 'another', epoch: 0 };
  const beforeRecovery = { clusterId: cluster.lab.state.clusterId, epoch: 1 };
  for (const ranIn of [beforeRestore, beforeRecovery])
    await expect(ask(cluster, { ranIn })).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await new Promise<void>((resolve) => {
    onRemoved.mockImplementation(resolve);
    renewal.start();
  });
  expect(onRemoved).toHaveBeenCalledOnce();
});
