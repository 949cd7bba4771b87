// A placeholder that listens on the DRBD port of a mirror, and notes when the owner connects. The tunnel
// passes on only the connections of the owner's node.
//
// A resync makes the mirror's image useless for a failover, so the mirror must mark it as not whole before
// its DRBD listens. It first waits for this proof that the owner is alive and can reach it.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { closeLoopback, loopbackOf, loopbackPorts } from './drbd.ts';
import { script } from './tools.ts';

export class Doorbell {
  hasRung = false;
  readonly #server = createServer();

  constructor(onRing: () => void) {
    // The owner's DRBD tries again each second.
    this.#server.on('connection', (socket) => {
      socket.destroy();
      this.hasRung = true;
      onRing();
    });
  }

  async listen(minor: number): Promise<void> {
    await script(closeLoopback);
    await once(this.#server.listen({ host: loopbackOf(minor), port: loopbackPorts.kernel }), 'listening');
    this.#server.on('error', () => {}).unref();
  }

  close(): void {
    this.#server.close();
  }
}
