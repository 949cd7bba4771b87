// Starts build-main.ts. The request and the events are lines of JSON on its standard streams.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Dockerfile } from '../../src/model/services/dockerfile-schema.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import type { EngineBuild } from './engine-build.ts';
import { buildLimits } from './limits.ts';

export interface BuildRequest extends Pick<EngineBuild, 'recipe' | 'mark' | 'ulimits' | 'usesCache'> {
  readonly socket: string;
  /** Path of the source archive. */
  readonly archive: string;
  readonly dockerfile: Dockerfile;
  readonly bases?: EngineBuild['bases'];
  readonly cacheScope?: string;
  readonly memoryBytes?: number;
  /** The name of the secret for registries. */
  readonly credentials: string | undefined;
  /** Path of the request to open the secrets (secrets/opening.ts). */
  readonly opening: string | undefined;
}

export type BuildEnd = { readonly id: string } | { readonly error: string; readonly isFaultOfNode: boolean };
export type BuildEvent = BuildEnd | { readonly line: string };

/** Resolves when the process has exited, also after `signal` has cancelled the build. */
export async function runBuildProcess(
  request: BuildRequest,
  onLine: (line: string) => void,
  signal: AbortSignal,
): Promise<BuildEnd> {
  signal.throwIfAborted();
  const child = spawn(process.execPath, [helperPath('imageBuilder')], {
    env: {},
    stdio: ['pipe', 'pipe', 'ignore'],
    detached: true,
  });
  let end: BuildEnd = { error: 'the build process ended unexpectedly', isFaultOfNode: true };
  const cancel = (): void => {
    child.stdin.end();
    setTimeout(() => child.kill('SIGKILL'), 2 * buildLimits.cancelMs).unref();
  };
  signal.addEventListener('abort', cancel);
  child.stdin.on('error', () => {}).write(`${JSON.stringify(request)}\n`);
  const read = async (): Promise<void> => {
    for await (const text of createInterface(child.stdout)) {
      const event = JSON.parse(text) as BuildEvent;
      if ('line' in event) onLine(event.line);
      else end = event;
    }
  };
  await Promise.all([read(), once(child, 'close')]).finally(() =>
    signal.removeEventListener('abort', cancel),
  );
  return end;
}
