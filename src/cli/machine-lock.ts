// Locks that keep two commands on one machine from the same work. Each is an abstract socket, so it holds for all users, and ends with
// its process. Other systems than Linux have none.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { OrionError } from '../lib/errors.ts';
import { hash128 } from '../lib/hash.ts';

export const adoptionLock = 'orion-adopt';

/** `subject`: the name of an app, or the absolute path of a directory. */
export const ejectionLock = (subject: string): string => `orion-eject-${hash128(subject)}`;

/** Throws CONFLICT with `refusal` if another process has the lock. */
export async function exclusively<T>(name: string, refusal: string, act: () => Promise<T>): Promise<T> {
  if (process.platform !== 'linux') return act();
  const lock = createServer((connection) => connection.destroy()).unref();
  await once(lock.listen(`\0${name}`), 'listening').catch((cause: unknown) => {
    throw new OrionError('CONFLICT', refusal, { cause });
  });
  try {
    return await act();
  } finally {
    lock.close();
  }
}

/** It does not try the lock, which could fail a command that is starting. */
export const isLocked = (name: string): boolean =>
  process.platform === 'linux' &&
  new RegExp(` @${name}@*$`, 'm').test(readFileSync('/proc/net/unix', 'utf8'));
