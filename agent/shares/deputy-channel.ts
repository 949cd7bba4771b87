// What the agent and a deputy (deputy.ts) exchange, through one file in memory. They take turns, so each message replaces the last.

import * as fs from 'node:fs';
import { deserialize, serialize } from 'node:v8';

/** `name` is that of a synchronous function of `node:fs`, without the suffix, or `readEntry` or `closeDirectory`. */
export interface Call {
  readonly name: string;
  readonly args: readonly unknown[];
}

/** `buffer` is the argument that `read` has filled. */
export type Reply =
  | { readonly value: unknown; readonly buffer?: unknown }
  | { readonly error: Partial<NodeJS.ErrnoException> };

/** A `Dirent` keeps its type in a symbol, which cannot be sent. */
export interface Entry {
  readonly name: string | Buffer;
  readonly type: number;
}

/** The first byte of the file. The agent sets `asked`, and the deputy the others. */
export const steps = { asked: 1, taken: 2, answered: 3 } as const;

/** The length of the message follows the step, and then the message. */
const lengthAt = 4;
const messageAt = 8;

export function readStep(file: number): number {
  const byte = Buffer.alloc(1);
  fs.readSync(file, byte, 0, 1, 0);
  return byte.readUInt8();
}

export function writeStep(file: number, step: number): void {
  fs.writeSync(file, Buffer.of(step), 0, 1, 0);
}

export function readMessage(file: number): unknown {
  const length = Buffer.alloc(messageAt - lengthAt);
  fs.readSync(file, length, 0, length.length, lengthAt);
  const message = Buffer.alloc(length.readUInt32LE());
  fs.readSync(file, message, 0, message.length, messageAt);
  return deserialize(message);
}

/** The step comes last, so that the other side never reads half a message. */
export function writeMessage(file: number, message: Call | Reply, step: number): void {
  const body = serialize(message);
  const bytes = Buffer.concat([Buffer.alloc(messageAt - lengthAt), body]);
  bytes.writeUInt32LE(body.length);
  for (let at = 0; at < bytes.length;) at += fs.writeSync(file, bytes, at, bytes.length - at, lengthAt + at);
  writeStep(file, step);
}
