// Writes that a peer cannot carry out: its answers, and its log.

import { expect, onTestFinished, test, vi } from 'vitest';
import { asStoreId } from '../../raft/types.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { supportedLevel } from '../../src/model/level.ts';
import type { PeerOptions } from '../../src/server/peer/peer-options.ts';
import type { Peer } from '../../src/server/peer/peer.ts';
import { Overlay } from '../../src/server/state/overlay.ts';
import { emptyImage, MemoryLogStore } from '../storage/memory-log-store.ts';
import { LoneTransport, openPeer, peerId } from './lone-peer.ts';

async function start(options: Partial<PeerOptions>): Promise<Peer> {
  const log = new MemoryLogStore(emptyImage(peerId, asStoreId('s1')));
  const peer = await openPeer({ log, clock: systemClock, transport: new LoneTransport(), ...options });
  onTestFinished(() => peer.stop());
  await peer.start();
  return peer;
}

test('a joining peer lets the client try another peer', async () => {
  const peer = await start({ joins: true });
  await expect(peer.propose({ kind: 'queue.batch', steps: [] }, undefined, 10)).rejects.toMatchObject({
    code: 'NO_LEADER',
  });
});

test('a new cluster begins at the level of its build', async () => {
  const peer = await start({ joins: false });
  await vi.waitFor(() => peer.readBarrier(), 60_000);
  expect(peer.view.level).toBe(supportedLevel);
});

test('a bug in the state machine is logged, as its answer promises', async () => {
  const logger = vi.fn<PeerOptions['logger']>();
  const peer = await start({ logger });
  await vi.waitFor(() => peer.readBarrier(), 60_000);
  const bug = vi.spyOn(Overlay.prototype, 'put').mockImplementation(() => {
    throw new Error('boom');
  });
  onTestFinished(() => bug.mockRestore());
  const { index } = await peer.propose({ kind: 'setting.put', name: 'a', data: '' }, undefined, 60_000);
  expect(logger).toHaveBeenCalledWith(
    { index, error: expect.stringContaining('boom') },
    'a command could not be applied',
  );
});
