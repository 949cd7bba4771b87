// Sends a file from a node as an HTTP response.
//
// - The last bytes wait until the node has reported success, so a response with its whole Content-Length is
//   the whole file.
// - A browser only saves it. The file is a user's, and must not run as a page of the dashboard.

import { messageOf, OrionError } from '../../lib/errors.ts';
import type { ReplyStream } from '../../server/api/reply-stream.ts';

/** The headers that make a browser save the file. The name is encoded as RFC 8187 asks. */
export function downloadHeaders(path: string): Record<string, string> {
  const name = path.slice(path.lastIndexOf('/') + 1);
  const encoded = encodeURIComponent(name).replaceAll(
    /['()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16)}`,
  );
  return {
    'content-type': 'application/octet-stream',
    'content-disposition': `attachment; filename="${name.replaceAll(/[^\w .-]/g, '_')}"; filename*=UTF-8''${encoded}`,
    'content-security-policy': "sandbox; default-src 'none'",
    'x-content-type-options': 'nosniff',
  };
}

/** `output` begins with a line that has the size. Throws only while nothing is sent. */
export async function sendDownload(
  stream: Pick<ReplyStream, 'start' | 'write' | 'end'>,
  path: string,
  output: AsyncIterable<Buffer>,
): Promise<void> {
  let isStarted = false;
  try {
    for await (const { sizeBytes, data } of partsOf(output)) {
      if (!isStarted)
        stream.start(200, { ...downloadHeaders(path), 'content-length': String(sizeBytes) }, () => {});
      isStarted = true;
      await stream.write(data);
    }
    stream.end();
  } catch (error) {
    if (!isStarted) throw error;
    stream.end(new OrionError('CONFLICT', messageOf(error)));
  }
}

/** The chunks of the file. It holds the last one back until `output` has ended without an error. */
async function* partsOf(output: AsyncIterable<Buffer>): AsyncGenerator<{ sizeBytes: number; data: Buffer }> {
  let sizeBytes: number | undefined;
  let receivedBytes = 0;
  let data: Buffer = Buffer.alloc(0);
  for await (const chunk of output) {
    const start = sizeBytes === undefined ? chunk.indexOf('\n') + 1 : 0;
    sizeBytes ??= Number(chunk.toString('latin1', 0, start));
    data = chunk.subarray(start);
    receivedBytes += data.length;
    if (receivedBytes > sizeBytes) break;
    if (receivedBytes < sizeBytes && data.length > 0) yield { sizeBytes, data };
  }
  if (receivedBytes !== sizeBytes)
    throw new OrionError('CONFLICT', 'The node has sent a file of the wrong size.');
  yield { sizeBytes, data };
}
