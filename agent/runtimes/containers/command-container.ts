// Commands of hooks: each has a container of its own, made as one of the service, which ends with it.

import * as fs from 'node:fs';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../../src/lib/limits.ts';
import { type Answer, failed } from '../../hooks/command.ts';
import type { Engine } from './engine.ts';
import { Frames } from './frames.ts';
import type { ContainerState } from './live-container.ts';

/** Between the request to end and the kill, in seconds. */
const graceSeconds = 3;
/** Between two looks whether it has ended, once its output has, in milliseconds. */
const lookMs = 50;
/** The same while it may run for long: each look costs the engine processor time. */
const rareLookMs = 1_000;
/** For the last output once a container has ended, in milliseconds. */
const lateMs = 1_000;

/** Runs a container that was made. `signal` ends it: then it has not passed. Its output goes to `logFile`. */
export async function runCommandContainer(
  engine: Engine,
  container: string,
  logFile: string,
  signal: AbortSignal,
): Promise<Answer> {
  const end = (): void => {
    const path = `/containers/${container}/stop?t=${graceSeconds}`;
    void engine.ask({ method: 'POST', path }).catch(() => {}); // It has ended.
  };
  signal.addEventListener('abort', end);
  try {
    if (signal.aborted) return failed('was ended');
    await engine.ask({ method: 'POST', path: `/containers/${container}/start` });
    if (signal.aborted) end(); // An engine does not stop a container that it still starts.
    const ended = exitCodeOf(engine, container, rareLookMs);
    const output = await copyOutput(engine, { container, logFile, ended });
    const code = await exitCodeOf(engine, container, lookMs);
    if (signal.aborted) return { ...failed('was ended'), output };
    return { hasPassed: code === 0, words: `exited with code ${code}`, output };
  } finally {
    signal.removeEventListener('abort', end);
  }
}

/** Answers the end of it. */
async function copyOutput(
  engine: Engine,
  {
    container,
    logFile,
    ended,
  }: { readonly container: string; readonly logFile: string; readonly ended: Promise<unknown> },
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
  ended.then(() => sleep(lateMs, undefined, { ref: false })).then(giveUp, giveUp);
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
    if (!State.Running) return State.ExitCode;
    await sleep(everyMs);
  }
}
