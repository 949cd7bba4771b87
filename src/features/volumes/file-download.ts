// Sends a file or directory from a node as an HTTP response.
//
// - The last bytes wait until the node has reported success, so a response with its whole Content-Length is
//   the whole file. A tar file has no length, and its response is cut unless it is whole.
// - A browser only saves it. The file is a user's, and must not run as a page of the dashboard.

import { isUtf8 } from 'node:buffer';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { createSha256 } from '../../lib/hash.ts';
import { limits, MiB } from '../../lib/limits.ts';
import type { VolumeText } from '../../model/volumes/files-schema.ts';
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

/** The response begins at once, since the node may first have to copy the directory. */
export async function sendTar(
  stream: Pick<ReplyStream, 'start' | 'write' | 'end'>,
  path: string,
  output: AsyncIterable<Buffer>,
): Promise<void> {
  stream.start(200, downloadHeaders(path), () => {});
  try {
    for await (const chunk of output) await stream.write(chunk);
    stream.end();
  } catch (error) {
    stream.end(new OrionError('CONFLICT', messageOf(error)));
  }
}

/** `output` is as for {@link sendDownload}. Throws INVALID unless an editor can return the same bytes. */
export async function readText(path: string, output: AsyncIterable<Buffer>): Promise<VolumeText> {
  const notText = (why: string): OrionError =>
    new OrionError('INVALID', `"${path}" ${why}: download it, and upload the changed file.`);
  const chunks: Buffer[] = [];
  for await (const { sizeBytes, data } of partsOf(output)) {
    if (sizeBytes > limits.textFileBytesMax)
      throw notText(`is larger than ${limits.textFileBytesMax / MiB} MiB`);
    chunks.push(data);
  }
  const content = Buffer.concat(chunks);
  if (!isUtf8(content) || content.includes(0)) throw notText('is not text in UTF-8');
  return { text: content.toString(), sha256: createSha256().update(content).digest('hex') };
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
