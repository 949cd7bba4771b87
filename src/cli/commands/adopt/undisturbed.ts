// Keeps the loss of the terminal from breaking a conversion off.

import type { Context } from '../../context.ts';
import { interruptible } from '../../interruptible.ts';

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
