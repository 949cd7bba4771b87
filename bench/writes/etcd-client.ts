// etcd's `KV.Put` over gRPC, its native protocol. It has no retries or deadlines, so it does less than a client library.

import { connect } from 'node:http2';

const headers = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Put',
  'content-type': 'application/grpc',
  te: 'trailers',
};

export type Put = (key: string, value: string) => Promise<unknown>;

/** All calls of the returned function share one connection. */
export function connectEtcd(url: string, ca: string): Put {
  const session = connect(url, { ca });
  return (key, value) =>
    new Promise<void>((resolve, reject) => {
      let isDone = false;
      session
        .request(headers)
        .on('trailers', (trailers) => (isDone = trailers['grpc-status'] === '0'))
        .on('error', reject)
        .on('end', () => (isDone ? resolve() : reject(new Error('etcd refused a write'))))
        .resume()
        .end(putRequest(key, value));
    });
}

const framePrefix = Buffer.alloc(5);

function putRequest(key: string, value: string): Buffer {
  const frame = Buffer.concat([framePrefix, ...bytesField(1, key), ...bytesField(2, value)]);
  frame.writeUInt32BE(frame.length - framePrefix.length, 1);
  return frame;
}

function bytesField(number: number, text: string): Buffer[] {
  const bytes = Buffer.from(text);
  return [Buffer.from([(number << 3) | 2, ...varint(bytes.length)]), bytes];
}

const varint = (n: number): number[] => (n < 0x80 ? [n] : [(n & 0x7f) | 0x80, ...varint(n >> 7)]);
