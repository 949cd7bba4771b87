// Runs a program of the node in the network namespace of a container.

import { closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { isAlive } from '../runtimes/process/process-table.ts';
import type { Handle } from '../runtimes/runtime.ts';

interface Entry {
  /** Precedes the command. */
  readonly prefix: readonly string[];
  /** The command must inherit these. */
  readonly descriptors: readonly number[];
}

/**
 * Undefined if the container has ended or has no network of its own. An agent that is not root may enter it only within the user
 * namespace of a rootless engine.
 */
export async function inNetworkOf<T>(
  handle: Handle,
  run: (entry: Entry) => Promise<T>,
): Promise<T | undefined> {
  const kinds = process.getuid?.() === 0 ? ['net'] : ['net', 'user'];
  const descriptors: number[] = [];
  try {
    for (const kind of kinds) descriptors.push(openSync(`/proc/${handle.pid}/ns/${kind}`, 'r'));
    if (!isAlive(handle)) return undefined; // Its pid may belong to a process of the node by now.
    if (descriptors.some(isNetworkOfNode)) return undefined; // The program of a privileged container can enter it.
    const enter = kinds.map((kind, at) => `--${kind}=/proc/self/fd/${3 + at}`);
    return await run({ prefix: ['nsenter', ...enter, '--preserve-credentials'], descriptors });
  } catch (error) {
    if (isAlive(handle)) throw error;
    return undefined;
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}

const isNetworkOfNode = (namespace: number): boolean =>
  fstatSync(namespace).ino === statSync('/proc/self/ns/net').ino;
