// Reads the messages that a Node service passes to `process.send`. sent-recorder.cts writes them to the replica's run file.

import { appendFileSync } from 'node:fs';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { readBeginning } from '../../files.ts';
import { userFileOf } from './shim.ts';

const recorder = helperPath('sentRecorder');

/** Marks the run file of a start whose messages are recorded. */
const recordedLine = 'records';

/** Only programs with a message check get `process.send`. Others might conclude that Node forked them. */
export const isRecorded = ({ workload, health }: Assigned): boolean =>
  workload.runtime === 'node' && workload.entry !== undefined && health?.ready?.message !== undefined;

/** Before the start: its messages will be in `runFile`. */
export const beginRecording = (runFile: string): void => appendFileSync(runFile, `${recordedLine}\n`);

/** How Node is started for a program whose messages are recorded in `runFile`. */
export const recording = (
  runFile: string,
): { readonly options: readonly string[]; readonly variables: Readonly<Record<string, string>> } => ({
  options: ['--require', recorder],
  variables: { ORION_RUN_FILE: runFile },
});

const linesOf = (file: string): string[] => readBeginning(file).split('\n').slice(0, -1);

/** The texts that the program has sent; undefined if its start did not record them. */
export function readSent(runFile: string): readonly string[] | undefined {
  const lines = linesOf(runFile);
  if (!lines.includes(recordedLine)) return undefined;
  lines.push(...linesOf(userFileOf(runFile)));
  return lines.flatMap((line) =>
    line.startsWith('sent ') ? [Buffer.from(line.slice(5), 'base64').toString()] : [],
  );
}
