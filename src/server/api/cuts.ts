// Closes the connections of clients that have stopped reading.
// Node discards buffered writes one by one. That takes milliseconds for one client, but seconds for hundreds that stall
// at once, during which this peer would miss heartbeats.
//
// K1. At most one connection is closed per event loop iteration.

import { Turns } from './turns.ts';

const turns = new Turns();

/** Destroys a connection, soon. */
export function cut(connection: { destroy(): unknown }): void {
  void turns.take().then(() => connection.destroy());
}
