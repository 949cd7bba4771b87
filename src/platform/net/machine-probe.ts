// Tests whether a machine is on the network, or one of its ports is open, by opening TCP connections to it. Its kernel accepts or
// refuses them even while its programs are busy, paused or stopped.

import { isIP, type LookupFunction, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import type { Address } from '../../lib/address.ts';
import { sleep } from '../../lib/until.ts';
import {
  type MachineProbe,
  type PortOutcome,
  portProbeMs,
  probeIntervalMs,
  type ProbeOutcome,
} from '../../model/network/machine-probe.ts';
import { openTcp } from './sockets.ts';

const silentCodes = new Set(['EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ENETDOWN', 'ETIMEDOUT']);

/**
 * Each attempt is a new connection, because TCP repeats a lost SYN only after a second. Attempts are counted instead of time, so
 * that a pause of this process is not taken for silence.
 */
export async function probeMachine(
  { address, port, attempts }: MachineProbe,
  lookup: LookupFunction,
): Promise<ProbeOutcome> {
  const sockets: Socket[] = [];
  let outcome: ProbeOutcome | undefined;
  let isResolved = isIP(address) !== 0;
  const attempt = (): Socket =>
    openTcp({ host: address, port }, { lookup })
      .once('lookup', (error) => (isResolved ||= !(error instanceof Error)))
      .once('connect', () => (outcome = 'responds'))
      .on('error', ({ code = '' }: NodeJS.ErrnoException) => {
        if (code === 'ECONNREFUSED') outcome = 'responds';
        else if (!silentCodes.has(code)) outcome ??= 'failed';
      });
  while (sockets.length < attempts) {
    sockets.push(attempt());
    await sleep(probeIntervalMs);
    await setImmediate(); // After a pause, timers run before pending I/O.
    if (outcome !== undefined) break;
  }
  for (const socket of sockets) socket.destroy();
  return outcome ?? (isResolved ? 'silent' : 'failed');
}

/** Opens one connection, and closes it without sending anything. */
export function probePort(address: Address, lookup: LookupFunction): Promise<PortOutcome> {
  const socket = openTcp(address, { lookup });
  let isResolved = isIP(address.host) !== 0;
  return new Promise<PortOutcome>((resolve) => {
    socket
      .setTimeout(
        portProbeMs,
        () => void setImmediate().then(() => resolve(isResolved ? 'silent' : 'failed')),
      )
      .once('lookup', () => (isResolved = true))
      .once('connect', () => resolve('open'))
      .on('error', ({ code = '' }: NodeJS.ErrnoException) => {
        if (code === 'ECONNREFUSED') resolve('refused');
        // Over IPv6, the rejection of firewalld is EACCES.
        else resolve(silentCodes.has(code) || code === 'EACCES' ? 'silent' : 'failed');
      });
  }).finally(() => socket.destroy());
}
