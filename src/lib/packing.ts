// Encodes values as msgpack into their own buffers. msgpackr returns a view into a shared buffer as large as its largest value so
// far, so a few bytes in the log cache or a socket queue would retain megabytes. Node's buffer pool would save 0.5 µs per value,
// but could make a queue hold many times its limit.

import { type Packr, RESERVE_START_SPACE, RESET_BUFFER_MODE } from 'msgpackr';

/** The size to which msgpackr's buffer is reset after a larger value. */
const bufferBytes = 64 * 1024;

/** Encodes `value` after `reservedBytes` (below 256) that the caller fills. The result shares no memory. */
export function pack(packr: Packr, value: unknown, reservedBytes = 0): Buffer {
  const view = packr.pack(value, RESERVE_START_SPACE + RESET_BUFFER_MODE + reservedBytes);
  const bytes = Buffer.allocUnsafeSlow(view.length);
  bytes.set(view);
  if (view.buffer.byteLength > bufferBytes) packr.useBuffer(Buffer.allocUnsafeSlow(bufferBytes));
  return bytes;
}
