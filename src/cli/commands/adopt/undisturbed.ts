// Keeps two things from breaking a conversion off: a second `orion adopt`, and the loss of the terminal.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { OrionError } from '../../../lib/errors.ts';
import type { Context } from '../../context.ts';
import { interruptible } from '../../interruptible.ts';

/** The lock is an abstract socket, so it holds for all users of the machine, and ends with the process. Throws CONFLICT. */
export async function exclusively<T>(act: () => Promise<T>): Promise<T> {
  if (process.platform !== 'linux') return act();
  const lock = createServer((connection) => connection.destroy()).unref();
  await once(lock.listen('\0orion-adopt'), 'listening').catch((cause: unknown) => {
    throw new OrionError('CONFLICT', 'another orion adopt runs on this machine: wait for its end', { cause });
  });
  try {
    return await act();
  } finally {
    lock.close();
  }
}

const ignore = (): void => {};

/** A hangup only aborts the signal: the project that has just stopped may be the VPN through which the user has logged in. */
export function despiteHangup<T>(
  { stdout, stderr }: Context,
  act: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return interruptible(async (stop) => {
    const onHangup = (): void => stop.abort('hangup');
    process.on('SIGHUP', onHangup);
    for (const stream of [stdout, stderr]) stream.on('error', ignore);
    try {
      return await act(stop.signal);
    } finally {
      process.off('SIGHUP', onHangup);
    }
  });
}
