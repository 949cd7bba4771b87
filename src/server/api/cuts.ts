// Cuts: how connections are closed whose clients take nothing any more.
// Node gives up what waits for a client write by write: for one client that takes milliseconds, for hundreds that stop reading at the same
// moment it takes seconds, in which this peer would hear no heartbeat.
//
// K1. One connection is cut in each round of the event loop; everything else has its turn between two.

import { Turns } from './turns.ts';

const turns = new Turns();

/** Destroys a connection, soon. */
export function cut(connection: { destroy(): unknown }): void {
  void turns.take().then(() => connection.destroy());
}
