// A relayed connection on which a gateway uses the slots (slots.ts) of another machine, for one request after another:
//
//   gateway (remote-slots.ts)    claim                    data…                 release
//   replica's (slot-server.ts)         [queued]  granted         data…  [end]            released
//
// `failed` refuses a claim, or reports a broken connection to the replica. `release` may come at any time.
//
// Why not pooled HTTP connections, as for other routes: llama-server closes its connection after each streamed response, so every
// request would pay for a TLS handshake between the proxies.

import type { Duplex } from 'node:stream';
import { gatewayLimits } from './limits.ts';

/** The index is on the wire. */
const frameTypes = ['claim', 'queued', 'granted', 'data', 'end', 'failed', 'release', 'released'] as const;
export type FrameType = (typeof frameTypes)[number];

/** One byte for the type, and three for the length. */
const headBytes = 4;
const empty: Buffer = Buffer.alloc(0);

export class SlotLink {
  readonly socket: Duplex;
  onFrame: ((type: FrameType, data: Buffer) => void) | undefined;
  onClose: (() => void) | undefined;
  #unread = empty;

  constructor(socket: Duplex) {
    this.socket = socket;
    socket.on('data', (data: Buffer) => this.#read(data));
    socket.once('end', () => socket.destroy()).once('close', () => this.onClose?.());
  }

  /** Calls `onWritten` when the kernel has taken the data, which may be split into several frames. */
  send(type: FrameType, data: Buffer = empty, onWritten?: () => void): void {
    const slice = data.subarray(0, gatewayLimits.sliceBytes);
    const frame = Buffer.allocUnsafe(headBytes + slice.length);
    frame.writeUInt8(frameTypes.indexOf(type));
    frame.writeUIntBE(slice.length, 1, 3);
    slice.copy(frame, headBytes);
    if (slice.length === data.length) return void this.socket.write(frame, () => onWritten?.());
    this.socket.write(frame);
    this.send(type, data.subarray(slice.length), onWritten);
  }

  #read(data: Buffer): void {
    let bytes = this.#unread.length === 0 ? data : Buffer.concat([this.#unread, data]);
    while (bytes.length >= headBytes && !this.socket.destroyed) {
      const type = frameTypes[bytes.readUInt8()];
      const length = bytes.readUIntBE(1, 3);
      if (type === undefined || length > gatewayLimits.sliceBytes) return void this.socket.destroy();
      if (bytes.length < headBytes + length) break;
      this.onFrame?.(type, bytes.subarray(headBytes, headBytes + length));
      bytes = bytes.subarray(headBytes + length);
    }
    this.#unread = bytes;
  }
}
