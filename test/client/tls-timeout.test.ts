// A peer of a locked cluster that is slow counts as busy, as it does in an open cluster.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';

test('the client recognises a time-out over TLS', async () => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const peers = [`https://127.0.0.1:${(silent.address() as AddressInfo).port}`];
  const client = new OrionClient({ peers, ca: '0'.repeat(64), timeoutMs: 20, deadlineMs: 50 });
  await expect(client.cluster()).rejects.toThrow('no answer in time');
});
