// Reads every key and secret that a cluster has, from a backup and the files of its machines. So a new one is marked by itself.

import type { OrionClient } from '../../../src/client/index.ts';
import { present } from '../../../src/lib/assert.ts';
import { recipientOf, type SealedSecret } from '../../../src/model/security/security.ts';
import { openSecrets, openSigner } from '../../../src/platform/pki/cluster-secret.ts';
import { CredentialFile, type Credentials } from '../../../src/platform/pki/credentials.ts';
import { openSecret } from '../../../src/platform/pki/secrets.ts';
import { readBackup } from '../../../src/protocol/backup.ts';
import { decodeRow } from '../../../src/server/state/row-codec.ts';
import type { Row } from '../../../src/server/state/row.ts';
import { readChunk } from '../../../src/server/storage/snapshot-chunk.ts';
import type { Cluster } from '../cluster.ts';
import { secretParts } from './marks.ts';

export const credentialsIn = (dataDir: string): Credentials =>
  present(new CredentialFile(dataDir).current, 'the cluster is secure');

/** The secret bytes, each with a name. Those of stored secrets have the name of the secret. */
export async function keysOf(
  cluster: Cluster,
  admin: OrionClient,
): Promise<readonly (readonly [string, Buffer])[]> {
  const rows: Row[] = [];
  for await (const part of readBackup(admin.backup()))
    if (part.kind === 'chunk')
      rows.push(...readChunk(part.chunk).map(({ text }) => decodeRow(text.toString())));
  const security = present(
    rows.find((row) => row.kind === 'Security'),
    'the cluster is secure',
  );
  const peer = present(cluster.peers[0], 'a cluster has peers');
  const generations = openSecrets(security, recipientOf(peer.id), credentialsIn(peer.dataDir).box);
  const current = present(generations.at(-1), 'a peer has the cluster secret');
  const named = (name: string, text: string) => secretParts(text).map((bytes) => [name, bytes] as const);
  const open = (row: SealedSecret): string => {
    const { keys } = present(
      generations.find((one) => one.generation === row.generation),
      'its key is kept',
    );
    return openSecret(row.name, row, keys.box).toString();
  };
  return [
    ...rows.flatMap((row) => (row.kind === 'SealedSecret' ? named(row.name, open(row)) : [])),
    ...named('the key of the CA', present(openSigner(current, security), 'the cluster has a CA').privateKey),
    ...generations.flatMap(({ secret, keys }) =>
      named(
        'the token key',
        keys.token.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
      ).concat([
        ['the cluster secret', secret],
        ['the sealing key', keys.sealing],
        ['the session key', keys.session],
        ['the box key', Buffer.from(keys.box.privateKey, 'base64url')],
      ]),
    ),
    ...[...cluster.peers, ...cluster.agents].flatMap(({ id, dataDir }) => {
      const { privateKey, box } = credentialsIn(dataDir);
      return named(`the key of ${id}`, privateKey).concat([
        [`the box key of ${id}`, Buffer.from(box.privateKey, 'base64url')],
      ]);
    }),
  ];
}
