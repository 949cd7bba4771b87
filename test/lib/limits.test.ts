// Relations between the bounds of different parts. Those within one part are asserted in its limits.ts.

import { expect, test } from 'vitest';
import { agentLimits } from '../../agent/limits.ts';
import { sourceLimits } from '../../agent/sources/limits.ts';
import { archiveLimits } from '../../src/features/archives/limits.ts';
import { limits, recordLimits } from '../../src/lib/limits.ts';
import { resolverLimits } from '../../src/platform/resolver/limits.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { peerLimits } from '../../src/server/peer/limits.ts';
import { storageLimits } from '../../src/server/storage/limits.ts';
import { transportLimits } from '../../src/server/transport/limits.ts';

const { snapshotChunkBytes, diskRoomBytes } = storageLimits;

test('a frame holds the largest chunk of a snapshot', () => {
  const records = recordLimits.bundleBytesMax + recordLimits.windowChangeBytesMax * 2;
  const largest = snapshotChunkBytes + Math.max(limits.commandBytesMax * 2, records);
  expect(largest).toBeLessThanOrEqual(transportLimits.frameBytesMax);
});

test('the snapshot queue holds a whole window of chunks', () => {
  const window = peerLimits.snapshotWindowChunks * (snapshotChunkBytes + limits.commandBytesMax * 1.2);
  expect(window).toBeLessThan(transportLimits.snapshotQueueBytesMax);
});

test('an agent that reconnects waits until its old session has timed out', () => {
  expect(dispatcherLimits.agentPongMs).toBeLessThan(agentLimits.agentWelcomeMs);
});

test('archives and the files of services leave free space for the log', () => {
  expect(diskRoomBytes * 2).toBeLessThan(archiveLimits.archiveFreeBytesMin);
  expect(diskRoomBytes).toBeLessThan(sourceLimits.reserveBytes);
});

test('the runs of every member are remembered, and fit into a handshake', () => {
  expect(transportLimits.linkMembersMax).toBeLessThan(storageLimits.seenRunsMax);
  expect(storageLimits.diskRunsMax).toBeLessThanOrEqual(transportLimits.linkMembersMax);
});

test('a slow lookup of one peer delays no other', () => {
  expect(agentLimits.agentPeersMax).toBeLessThanOrEqual(resolverLimits.lookupsMax);
});
