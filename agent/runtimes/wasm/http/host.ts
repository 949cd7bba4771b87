// The contract between the server of a `wasi:http` component and the hosts that run it: wasmtime.ts and pool.ts.

import { writeSync } from 'node:fs';
import type { Mount } from '../../../../src/model/services/container-schema.ts';

export interface HostOptions {
  /** The absolute path of the component. */
  readonly file: string;
  readonly mounts: readonly Mount[];
  /** The directory for compiled components. */
  readonly cache: string | undefined;
  readonly allowHosts: readonly string[];
  readonly timeoutSeconds: number;
  /** Of each instance. */
  readonly memoryBytesMax: number;
}

/** Holds the key that authenticates the cache. It is not among the options, because every user can read a command line. */
export const cacheKeyVariable = 'ORION_WASM_CACHE_KEY';

/** The right to send one request to a host. */
export interface Lease {
  /** On loopback. */
  readonly port: number;
  /** Settles when the instance has returned, which may be after its response. Rejects if it fails. */
  readonly finished: Promise<unknown>;
  /** Must be called exactly once. `failed` stops the instance. */
  release(outcome: 'done' | 'failed'): void;
}

export interface Host {
  readonly name: string;
  /** Waits for capacity. */
  acquire(): Promise<Lease>;
}

export const hopByHop: ReadonlySet<string> = new Set(['connection', 'keep-alive', 'transfer-encoding']);

/** Writes to the replica's log. Unlike `process.stderr`, it also works in a thread that is about to be terminated. */
export const log = (line: string): void => void writeSync(2, `${line}\n`);
