// Mounts a share for a moment, to find out whether the engine would have to wait for its server.
//
// Podman holds the lock of a container while it mounts, and each list of containers or networks needs all those locks. So a server that
// is off or hangs would hold up every app. With Docker, it would take one of the few turns to start.
//
// P1. Only the time counts. A prompt failure is left to the engine, which may succeed, and whose error users know.
// P2. The probe has its own mounts and processes, so nothing of it is left when it is killed. It also ends without the agent.
// P3. Every user can read the arguments of a process. So a share with a password is tried only with Podman, which shows it there anyway.
//
// Why not a connection to the server's port: a server that hangs accepts it.

import { tryRun } from '../../../src/platform/process/run.ts';
import { toolOptions } from '../../network/tools.ts';
import type { ShareVolume } from './share-volumes.ts';

/** The disks of a NAS may have to spin up. */
const timeoutSeconds = 45;
const promptMs = 2_000;

/** A share that is mounted already may mount again from a cache, but no cache serves statfs. */
const script = 'mount -n "$@" /tmp && stat -f /tmp';

/** Returns false if the server keeps a mount waiting. Podman runs mount(8) with its helpers, and Docker calls the kernel. */
export async function probeShare(
  { DriverOpts: { type, device, o } }: ShareVolume['body'],
  { isPodman, signal }: { readonly isPodman: boolean; readonly signal?: AbortSignal | undefined },
): Promise<boolean> {
  if (!isPodman && /(^|,)pass(word)?2?=/.test(o ?? '')) return true; // P3
  const unshare = ['unshare', '--mount', '--propagation', 'slave', '--pid', '--fork', '--kill-child']; // P2
  const args = [...(isPodman ? [] : ['-i']), '-t', type, ...(o === undefined ? [] : ['-o', o]), '--', device];
  const beganMs = performance.now();
  const { error } = await tryRun(
    [...unshare, 'timeout', String(timeoutSeconds), 'sh', '-c', script, 'sh', ...args],
    {
      ...toolOptions(),
      timeoutMs: (timeoutSeconds + 5) * 1_000,
      signal,
    },
  );
  return error === undefined || performance.now() - beganMs < promptMs; // P1
}
