// Runs a hook's command in a temporary container that is configured like the service's.

import * as fs from 'node:fs';
import type { Readable } from 'node:stream';
import { unrefClock } from '../../../src/lib/clock.ts';
import { limits } from '../../../src/lib/limits.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import { type Answer, failed } from '../../hooks/command.ts';
import { Frames } from './frames.ts';
import type { ContainerState } from './live-container.ts';

/** From the stop request to the kill. */
const graceSeconds = 3;
/** Interval for polling the container once its output has closed. */
const pollMs = 50;
/** The interval while it may still run for long. Each poll costs the engine CPU time. */
const slowPollMs = 1_000;
/** For the last output once a container has ended, in milliseconds. */
const lateMs = 1_000;

interface Command {
  readonly container: string;
  readonly logFile: string;
  readonly onStarted: () => void;
}

/** Runs a created container, with its output in `logFile`. One that `signal` aborts has failed. */
export async function runCommandContainer(
  engine: Engine,
  command: Command,
  signal: AbortSignal,
): Promise<Answer> {
  const { container, onStarted } = command;
  const end = (): void => {
    const path = `/containers/${container}/stop?t=${graceSeconds}`;
    void engine.perform({ method: 'POST', path }).catch(() => {}); // It has already exited.
  };
  signal.addEventListener('abort', end);
  try {
    if (signal.aborted) return failed('was ended');
    await engine.perform({ method: 'POST', path: `/containers/${container}/start` });
    onStarted();
    if (signal.aborted) end(); // An engine does not stop a container that it still starts.
    const ended = exitCodeOf(engine, container, slowPollMs);
    const output = await copyOutput(engine, command, ended);
    const code = await exitCodeOf(engine, container, pollMs);
    if (signal.aborted) return { ...failed('was ended'), output };
    return { hasPassed: code === 0, words: `exited with code ${code}`, output };
  } finally {
    signal.removeEventListener('abort', end);
  }
}

/** Returns the tail of the output. */
async function copyOutput(
  engine: Engine,
  { container, logFile }: Command,
  ended: Promise<unknown>,
): Promise<string> {
  const path = `/containers/${container}/logs?stdout=1&stderr=1`;
  let last: Buffer = Buffer.alloc(0);
  let copied = 0;
  const copy = async (source: Readable): Promise<void> => {
    const frames = new Frames();
    let known = copied;
    for await (const piece of source) {
      const all = Buffer.concat(frames.push(piece as Buffer).map(({ data }) => data));
      const written = all.subarray(Math.min(known, all.length));
      known -= all.length - written.length;
      copied += written.length;
      fs.appendFileSync(logFile, written);
      last = Buffer.concat([last, written]).subarray(-limits.hookReportChars);
    }
  };
  // Podman 4.3 follows for ever if the container ended just before: the rest is read without following.
  const stuck = new AbortController();
  const giveUp = (): void => stuck.abort();
  ended.then(() => sleep(lateMs, { clock: unrefClock })).then(giveUp, giveUp);
  try {
    await copy(await engine.open({ path: `${path}&follow=1`, signal: stuck.signal }));
  } catch (error) {
    if (!stuck.signal.aborted) throw error;
    await copy(await engine.open({ path }));
  }
  return last
    .toString()
    .replace(/^\ufffd+/, '')
    .trimEnd();
}

async function exitCodeOf(engine: Engine, container: string, everyMs: number): Promise<number> {
  for (;;) {
    const { State } = await engine.ask<ContainerState>({ path: `/containers/${container}/json` });
    // Podman clears `Running` as soon as a stop begins, and would remove such a container without killing it.
    if (!State.Running && State.Status !== 'stopping') return State.ExitCode;
    await sleep(everyMs);
  }
}
