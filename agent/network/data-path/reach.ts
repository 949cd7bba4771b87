// Tests whether packets get to a container and back, without disturbing its program.

import { isErrno } from '../../../src/lib/errors.ts';
import { connectTcp } from '../../../src/platform/net/sockets.ts';

export interface Target {
  readonly address: string;
  /** Its declared ports. */
  readonly ports: readonly number[];
}

/** Longer than the first retransmission. */
export const reachMs = 2_000;
/** Nothing listens on it, so the kernel of the container responds. */
const closedPort = 1;

/** A refusal is a response. A declared port is tried only as the second, because a firewall may admit no other. */
export async function canReach({ address, ports }: Target): Promise<boolean> {
  for (const port of [closedPort, ports[0] ?? closedPort]) {
    try {
      (await connectTcp({ host: address, port }, { signal: AbortSignal.timeout(reachMs) })).destroy();
      return true;
    } catch (error) {
      if (isErrno(error, 'ECONNREFUSED')) return true;
    }
  }
  return false;
}
