// What clients and joining machines see of a cluster whose CA is rotated.

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { addressOfUrl } from '../../src/lib/address.ts';
import { systemClock } from '../../src/lib/clock.ts';
import type { Origin } from '../../src/model/command.ts';
import { unknownCa } from '../../src/model/security/security.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { connectSecurely } from '../../src/platform/pki/dialling.ts';
import { joinCluster } from '../../src/platform/pki/joining.ts';
import { presentedBy } from '../../src/platform/pki/presented.ts';
import { askForRenewal } from '../../src/platform/pki/renewal-call.ts';
import { fingerprintOf } from '../../src/platform/pki/trust.ts';
import { PeerRenewal } from '../../src/server/security/peer-renewal.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { labCluster, type LabCluster } from './lab-cluster.ts';

const origin: Origin = { actor: 'ann', agent: '', from: '', method: 'POST', operation: '1', path: '/' };

/** Rotates until every machine has followed, and returns the new CA as PEM. */
async function rotate(cluster: LabCluster, finish = false): Promise<string> {
  const { registrar, controlPlane, security, peer, agent, url } = cluster;
  const renewal = new PeerRenewal({
    peer: 'pi-1',
    controlPlane,
    security,
    credentials: peer.credentials,
    addresses: () => ['127.0.0.1'],
    clock: systemClock,
    log: () => {},
    issue: issueHere,
  });
  await registrar.rotate({ finish }, origin);
  await renewal.look();
  await askForRenewal(agent.credentials, [url], []);
  await renewal.look();
  expect(peer.credentials.current?.authorities).toHaveLength(1);
  return peer.credentials.current?.authorities[0] ?? '';
}

const hashOf = (pem: string): string => fingerprintOf(new X509Certificate(pem));

/** Rejects unless the client accepts the peer. */
async function handshake(socket: TLSSocket): Promise<'accepted'> {
  socket.on('error', () => {});
  await once(socket, 'secureConnect');
  if (socket.errored !== null) throw socket.errored;
  socket.destroy();
  return 'accepted';
}

/** As a client that has only a token. */
const byHash = ({ url }: LabCluster, pem: string): Promise<'accepted'> =>
  handshake(connectSecurely({ authorities: [hashOf(pem)] }, addressOfUrl(url)));

async function presentedHashes({ url }: LabCluster): Promise<readonly string[]> {
  const socket = connect({ ...addressOfUrl(url), rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const hashes = presentedBy(socket)?.authorities.map(fingerprintOf) ?? [];
  socket.destroy();
  return hashes;
}

test('a client that knows any of the last eight CAs finds the cluster, by hash or with OpenSSL', async () => {
  const cluster = await labCluster();
  const authorities = [cluster.founded.authority];
  while (authorities.length < 8) authorities.push(await rotate(cluster));
  for (const ca of authorities) {
    expect(await byHash(cluster, ca)).toBe('accepted');
    expect(await handshake(connect({ ...addressOfUrl(cluster.url), ca }))).toBe('accepted');
  }
  // Clients of earlier releases read only eight certificates.
  const firstEight = (await presentedHashes(cluster)).slice(0, 8);
  expect(firstEight).toEqual(expect.arrayContaining(authorities.slice(-4).map(hashOf)));
});

test('an invitation outlives a rotation', async () => {
  const cluster = await labCluster();
  await rotate(cluster);
  const directory = await tempDirectory();
  await joinCluster(cluster.founded.token, [{ role: 'agent', name: 'pi-2', directory, addresses: [] }]);
  expect(cluster.lab.state.security.credential('agent', 'pi-2')).toBeDefined();
});

test('a finished rotation leaves nothing for the old CA to vouch for', async () => {
  const cluster = await labCluster();
  await rotate(cluster);
  const current = await rotate(cluster, true);
  await expect(byHash(cluster, cluster.founded.authority)).rejects.toThrow(unknownCa);
  expect(await byHash(cluster, current)).toBe('accepted');
});
