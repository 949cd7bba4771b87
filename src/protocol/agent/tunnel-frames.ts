// Binary frames of a tunnel (tunnel.ts); the first byte is the type. No zod here, because the CLI loads this file at
// startup.

import { errorCodes, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';

/** First byte of a frame. */
export const tunnelFrames = {
  /** To the program, the port or the file; empty: its end. */
  input: 0,
  /** From the program, the port or the file. */
  output: 1,
  /** From the program's standard error. */
  errorOutput: 2,
  /** To the node: JSON, a `TerminalSize`. */
  resize: 3,
  /** To the node: the name of a signal for the program. */
  signal: 4,
  /** From the node: the exit code, in decimal digits. */
  exit: 5,
  /** From the node: why there is no exit code, in words. */
  error: 6,
} as const;

export type TunnelFrameKind = keyof typeof tunnelFrames;

export interface TunnelFrame {
  readonly kind: TunnelFrameKind;
  readonly data: Buffer;
}

const kinds = Object.keys(tunnelFrames) as TunnelFrameKind[];

export function encodeFrame(kind: TunnelFrameKind, data: Uint8Array | string = ''): Buffer {
  return Buffer.concat([Buffer.of(tunnelFrames[kind]), typeof data === 'string' ? Buffer.from(data) : data]);
}

/** The text of an `error` frame about the files of a volume, which may begin with a code (volume-files.ts). */
export function errorIn(text: string): OrionError {
  const code = errorCodes.find((one) => text.startsWith(`${one}: `));
  return new OrionError(code ?? 'CONFLICT', code === undefined ? text : text.slice(code.length + 2));
}

/** Undefined for what is no frame. */
export function decodeFrame(bytes: Buffer): TunnelFrame | undefined {
  const kind = kinds[bytes[0] ?? kinds.length];
  if (kind === undefined || bytes.length > limits.tunnelFrameBytesMax) return undefined;
  return { kind, data: bytes.subarray(1) };
}
