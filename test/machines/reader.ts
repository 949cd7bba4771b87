// A reader of docs/getting-started.md, who types its commands into terminals, and replaces only the words that the page leaves to them.

import assert from 'node:assert/strict';
import { accessKey, secretKey } from '../volumes/backup-tools.ts';
import { guideCommands, type StepTitle } from './guide.ts';
import { bucket, places, sharedAddresses } from './homelab.ts';
import type { Answers } from './machine.ts';
import { write } from './steps.ts';

const replacements = {
  '192.168.1.10': sharedAddresses.home,
  '192.168.2.10': sharedAddresses.elsewhere,
  's3:https://s3.example.org/orion': bucket,
  x64: process.arch,
};

/** A line of the page that stands for one which the command before it has printed. */
const printedLines: Readonly<Record<string, RegExp>> = {
  INSTALL_LINE: /sh -c '.*/,
  JOIN_LINE: /orion cluster join \S+/,
};

const answers: Answers = [
  [/\[y\/N\] $/i, 'y'],
  [/Access key ID.*: $/, accessKey],
  [/Secret access key.*: $/, secretKey],
];

function typedFor(line: string, lastOutput: string): string {
  const printed = printedLines[line];
  if (printed !== undefined) return printed.exec(lastOutput)?.[0] ?? assert.fail(lastOutput);
  return Object.entries(replacements).reduce((text, [from, to]) => text.replaceAll(from, to), line);
}

/** Types the step's commands, and returns their output. Throws if one fails. */
export async function follow(title: StepTitle): Promise<string> {
  const outputs: string[] = [];
  for (const { place, line } of guideCommands.filter(({ step }) => step === title)) {
    const machine = places[place] ?? assert.fail(place);
    const typed = typedFor(line, outputs.at(-1) ?? '');
    write(`${place}$ ${typed}`);
    const output = await machine.converse(typed, answers);
    write([...new Set(output.split('\n'))].join('\n')); // A terminal redraws progress many times.
    outputs.push(output);
  }
  return outputs.join('\n');
}
