// Sends a directory to BuildKit (wire.proto and stat.proto in tonistiigi/fsutil). The sender lists all entries, and the receiver then
// requests the content of files by their position in that list.

import { present } from '../../../src/lib/assert.ts';
import { encode, numberIn, textIn } from '../../../src/platform/grpc/protobuf.ts';
import type { ContextFile } from '../context.ts';

const packet = { stat: 0, request: 1, data: 2, finish: 3, error: 4 };
/** The bits of Go's `FileMode`. */
const kindBits: Partial<Record<ContextFile['kind'], number>> = { folder: 2 ** 31, link: 2 ** 27 };

export async function* sendFiles(
  files: readonly ContextFile[],
  requests: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const sorted = inWalkOrder(files);
  // C2 of context.ts. With an unchanged time and size, BuildKit would also keep the file of its previous build.
  const timeNs = BigInt(Date.now()) * 1_000_000n;
  for (const { path, kind, mode, bytes, target } of sorted) {
    const stat = encode({ 1: path, 2: (kindBits[kind] ?? 0) + mode, 5: bytes, 6: timeNs, 7: target });
    yield encode({ 1: packet.stat, 2: stat });
  }
  yield encode({ 1: packet.stat });
  for await (const request of requests) {
    const [type, position] = [numberIn(request, 1), numberIn(request, 3)];
    if (type === packet.error) throw new Error(textIn(request, 4));
    if (type !== packet.request) break;
    for await (const piece of present(sorted[position], 'BuildKit requests a listed file').read())
      yield encode({ 1: packet.data, 3: position, 4: piece });
    yield encode({ 1: packet.data, 3: position });
  }
  yield encode({ 1: packet.finish });
}

/** By the bytes of their names, and with the entries of a directory right after it. The receiver refuses any other order. */
const inWalkOrder = (files: readonly ContextFile[]): readonly ContextFile[] =>
  files
    .map((file) => ({ file, key: Buffer.from(file.path.replaceAll('/', '\0')) }))
    .sort((a, b) => a.key.compare(b.key))
    .map(({ file }) => file);
