// A locked cluster of real processes: as `Cluster` makes it, with the credentials of one authority in every data directory.
//
// `cluster.security` is the identity of its first peer: with it, requests of tests speak for an administrator.

import { createPublicKey } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { present } from '../../src/lib/assert.ts';
import { recipientOf } from '../../src/model/security/security.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { certify, newMachineKeys, recordOf, type Signer, signerOf } from '../../src/platform/pki/certify.ts';
import { newSecret, sealCaKey, sealSecret } from '../../src/platform/pki/cluster-secret.ts';
import { CredentialFile, type Credentials } from '../../src/platform/pki/credentials.ts';
import { writeFirstCommand } from '../../src/platform/pki/first-command.ts';
import { type Identity, newDomain } from '../../src/platform/pki/identity.ts';
import { newCa } from '../../src/platform/pki/issuing.ts';
import { tokenOfMachine } from '../../src/platform/pki/machine-token.ts';
import { keyHashOf } from '../../src/platform/pki/public-key.ts';
import { newRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';

export interface LockedCluster {
  readonly cluster: Cluster;
  readonly signer: Signer;
  readonly recoveryKey: string;
}

/** Resolves once every peer and every node is ready. */
export async function startLocked(options: ClusterOptions = {}): Promise<LockedCluster> {
  const cluster = await Cluster.create(options);
  try {
    const { text: recoveryKey, publicKey } = newRecoveryKey();
    const signer = await equip(cluster, publicKey);
    await cluster.startAll();
    return { cluster, signer, recoveryKey };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

/** An admin token of this name, as people on the box of its first peer get it. */
export function tokenFor(cluster: Cluster, name: string): Promise<string> {
  const { dataDir, api } = present(cluster.peers[0], 'a cluster has peers');
  return cluster.until(`${name} has a token`, () => tokenOfMachine({ directory: dataDir, api, name }));
}

/** Writes the credentials of a locked cluster into its data directories, before its first start. */
export async function equip(cluster: Cluster, recovery = newRecoveryKey().publicKey): Promise<Signer> {
  const nowMs = Date.now();
  const domain = newDomain();
  const addresses = [...new Set(cluster.peers.map(({ api }) => new URL(api).hostname))];
  const signer = signerOf(domain, await newCa({ domain, addresses }, nowMs, issueHere));
  const identities: readonly Identity[] = [
    ...cluster.peers.map(({ id }) => ({ role: 'peer', name: id }) as const),
    ...cluster.agents.map(({ id }) => ({ role: 'agent', name: id }) as const),
  ];
  const machines = await Promise.all(
    identities.map((identity) => machineOf(signer, identity, addresses, nowMs)),
  );
  const secret = newSecret(1);
  const boxes = [
    ['recovery', recovery],
    ...machines.flatMap(({ record }) =>
      record.role === 'peer' ? [[recipientOf(record.name), record.box]] : [],
    ),
  ] as const;
  const command = {
    kind: 'security.found',
    mode: 'locked',
    domain,
    authority: recordOf(signer),
    authorityKey: sealCaKey(secret, signer, domain),
    secret: Object.fromEntries(boxes.map(([to = '', box = '']) => [to, sealSecret(secret, domain, box)])),
    recoveryKey: recovery,
    machines: machines.map(({ record }) => record),
  } as const;
  for (const [at, { dataDir }] of [...cluster.peers, ...cluster.agents].entries()) {
    mkdirSync(dataDir, { recursive: true });
    const credentials = machines[at]?.credentials;
    if (credentials !== undefined) new CredentialFile(dataDir).replace(credentials);
  }
  for (const { dataDir } of cluster.peers) writeFirstCommand(dataDir, command); // the first leader proposes it
  cluster.security = machines[0]?.credentials;
  return signer;
}

async function machineOf(signer: Signer, identity: Identity, addresses: readonly string[], nowMs: number) {
  const { publicKey, privateKey, box } = newMachineKeys();
  const subject = { identity, publicKey, addresses };
  const { certificate, issued } = await certify(signer, subject, { nowMs, issue: issueHere });
  const credentials: Credentials = {
    certificates: [certificate],
    privateKey,
    authorities: [signer.certificate],
    box,
  };
  const key = keyHashOf(createPublicKey(publicKey));
  return { credentials, record: { ...identity, key, box: box.publicKey, ...issued } };
}
