// Takes the place of a mirror's DRBD until its owner calls. The tunnel passes on only the connections of the owner's node.
//
// A mirror gives up its image before its DRBD listens. So it first waits for this sign that the owner is alive, and reaches it.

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
