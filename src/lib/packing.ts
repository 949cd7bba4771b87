// Values as msgpack, in bytes of their own.
// Why: msgpackr answers with a view into a buffer that it goes on filling, and that is as large as the largest value it ever had. A few
// bytes that are kept, in the cache of the log or in the queue of a socket, then keep megabytes. Node's pool of small buffers would
// save 0.5 µs a value, and could make a queue hold many times its bound.

import { type Packr, RESERVE_START_SPACE, RESET_BUFFER_MODE } from 'msgpackr';

/** What msgpackr's buffer is set back to behind a larger value, in bytes. */
const bufferBytes = 64 * 1024;

/** The bytes of `value` behind `reservedBytes` (below 256) that the caller fills; nothing else shares their memory. */
export function pack(packr: Packr, value: unknown, reservedBytes = 0): Buffer {
  const view = packr.pack(value, RESERVE_START_SPACE + RESET_BUFFER_MODE + reservedBytes);
  const bytes = Buffer.allocUnsafeSlow(view.length);
  bytes.set(view);
  if (view.buffer.byteLength > bufferBytes) packr.useBuffer(Buffer.allocUnsafeSlow(bufferBytes));
  return bytes;
}
