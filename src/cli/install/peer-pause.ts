// Stops the peer of this machine while a command works on its directory. The agent and the services go on.
//
// P1. A machine that runs in a terminal keeps its peer stopped while a connection to its socket is open. So the peer starts again
//     however the command ends.

import { once } from 'node:events';
import { chmodSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { connectPaused } from '../../platform/net/sockets.ts';
import { terminalSocket } from './machine.ts';
import type { Watched } from './runner.ts';
import { directoryOfServices } from './services.ts';
import type { System } from './system.ts';
import { peerUnit } from './units.ts';

/** A longer path of a socket would be cut off. */
const pathBytesMax = 103;

const hasSocket = (directory: string): boolean =>
  Buffer.byteLength(terminalSocket(directory)) <= pathBytesMax;

/** For waiting on a peer that has been started again. */
export const startedRunner: Watched = { failure: () => undefined, logs: 'see `orion doctor`' };

export interface Paused<Result> {
  readonly result: Result;
  /** False if neither systemd nor a terminal runs this machine. */
  readonly isSupervised: boolean;
}

/** `starts`: the peer's unit is started afterwards even if it was stopped before. */
export async function withPeerPaused<Result>(
  {
    directory,
    system,
    starts,
  }: { readonly directory: string; readonly system: System; readonly starts: boolean },
  work: () => Promise<Result>,
): Promise<Paused<Result>> {
  const resume =
    directoryOfServices(system) === directory ? pauseUnit(system, starts) : await pauseInTerminal(directory);
  try {
    return { result: await work(), isSupervised: resume !== undefined };
  } finally {
    resume?.();
  }
}

function pauseUnit(system: System, starts: boolean): () => void {
  const state = system.run('systemctl', 'show', '--value', '-p', 'ActiveState', peerUnit).trim();
  system.run('systemctl', 'stop', peerUnit);
  return () => {
    if (starts || state !== 'inactive') system.run('systemctl', 'start', peerUnit);
  };
}

/** P1. Undefined if no terminal responds. */
async function pauseInTerminal(directory: string): Promise<(() => void) | undefined> {
  if (!hasSocket(directory)) return undefined;
  const socket = await connectPaused(terminalSocket(directory)).catch(() => undefined);
  if (socket === undefined) return undefined;
  return new Promise((resolve) => {
    socket.once('data', () => resolve(() => void socket.destroy()));
    socket.once('close', () => resolve(undefined)).resume();
  });
}

export interface Pausable {
  /** Resolves once the peer has exited. */
  pause(): Promise<void>;
  resume(): void;
}

/** The terminal's side of P1. It serves one command after the other. Without a socket, commands ask the user to stop orion. */
export function servePauses(directory: string, peer: Pausable): Server {
  const path = terminalSocket(directory);
  let turn = Promise.resolve();
  const server = createServer((socket) => {
    const closed = new Promise((resolve) => socket.once('close', resolve));
    socket.on('error', () => {}).resume();
    turn = turn.then(async () => {
      await peer.pause();
      socket.write('\n');
      await closed;
      peer.resume();
    });
  });
  server.maxConnections = 4;
  if (!hasSocket(directory)) return server;
  rmSync(path, { force: true });
  once(server.listen(path).unref(), 'listening')
    .then(() => chmodSync(path, 0o600))
    .catch(() => server.close());
  return server;
}
