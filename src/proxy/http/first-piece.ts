// Peeks at the first bytes of a connection.

import type { Socket } from 'node:net';
import { httpLimits } from './limits.ts';

/** Calls `then` with the first defined result of `classify`. Disconnects a client that does not send enough in time. */
export function inspectFirstPiece<Verdict>(
  socket: Socket,
  classify: (bytes: Buffer) => Verdict | undefined,
  then: (verdict: Verdict) => void,
): void {
  let bytes: Buffer = Buffer.alloc(0);
  const read = (): boolean => {
    const piece = socket.read() as Buffer | null;
    if (piece === null) return false;
    bytes = bytes.length === 0 ? piece : Buffer.concat([bytes, piece]);
    const verdict = classify(bytes);
    if (verdict === undefined) return false;
    socket.unshift(bytes);
    then(verdict);
    return true;
  };
  if (read()) return;
  const timer = setTimeout(() => socket.destroy(), httpLimits.headReadMs);
  const stop = (): void => {
    clearTimeout(timer);
    socket.off('readable', onReadable).off('end', onEnd).off('close', stop);
  };
  const onReadable = (): void => {
    if (read()) stop();
  };
  const onEnd = (): void => void socket.destroy();
  socket.on('readable', onReadable).on('end', onEnd).on('close', stop);
}

const preface = 'PRI * HTTP/2.0';

/** No method of HTTP/1 begins like the preface of HTTP/2 (RFC 9113, section 3.4). */
export function speaksHttp2(bytes: Buffer): boolean | undefined {
  const text = bytes.toString('latin1', 0, preface.length);
  if (!preface.startsWith(text)) return false;
  return text === preface ? true : undefined;
}

/** Whether the client wants a TLS-ALPN challenge (RFC 8737). The ClientHello names the protocol in plain text. */
export function asksForChallenge(bytes: Buffer): boolean | undefined {
  if (bytes[0] !== 22) return false; // not a TLS handshake
  if (bytes.length < 5 || bytes.length < 5 + bytes.readUInt16BE(3)) return undefined;
  return bytes.includes('acme-tls/1', 0, 'latin1');
}
