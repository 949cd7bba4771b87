// Joins the small parts of a tar stream, since each write or frame costs far more than a copy.

/** A part of this size is passed on as it is. */
const largeBytes = 64 * 1024;

/** Small parts are copied, so `parts` may use their memory again. Throws its error at once, without the bytes that wait. */
export async function* gathered(
  parts: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const held = Buffer.allocUnsafe(2 * largeBytes);
  let heldBytes = 0;
  for await (const part of parts) {
    const isLarge = part.length >= largeBytes;
    if (!isLarge) {
      held.set(part, heldBytes);
      heldBytes += part.length;
    }
    if (heldBytes >= (isLarge ? 1 : largeBytes)) {
      yield Buffer.from(held.subarray(0, heldBytes));
      heldBytes = 0;
    }
    if (isLarge) yield part;
  }
  if (heldBytes > 0) yield held.subarray(0, heldBytes);
}
