// A reader of docs/getting-started.md, who types its commands into terminals, and replaces only the words that the page leaves to them.

import assert from 'node:assert/strict';
import type { Answers } from '../../machines/machine.ts';
import { write } from '../../machines/steps.ts';
import { accessKey, secretKey } from '../../volumes/backup-tools.ts';
import { bucket, places } from './homelab.ts';
import { blocks, linesMissing, type StepTitle } from './page.ts';

const replacements = {
  'home.arpa': 'home.test',
  's3:https://s3.example.org/orion': bucket,
  x64: process.arch,
};

const replaced = (line: string): string =>
  Object.entries(replacements).reduce((text, [from, to]) => text.replaceAll(from, to), line);

/** A line of the page that stands for one which the command before it has printed. */
const installLine = 'INSTALL_LINE';

export const answers: Answers = [
  [/\[y\/N\] $/i, 'y'],
  [/Access key ID.*: $/, accessKey],
  [/Secret access key.*: $/, secretKey],
];

function typedFor(line: string, lastOutput: string): string {
  if (line === installLine) return /sh -c '.*/.exec(lastOutput)?.[0] ?? assert.fail(lastOutput);
  // The page types this one during an outage.
  return line === 'orion status' ? `! ${line}` : replaced(line);
}

/** Types the step's commands, and returns their output. Throws if one fails, or prints something else than the page shows. */
export async function follow(title: StepTitle): Promise<string> {
  const outputs: string[] = [];
  for (const { place, lines, shown } of blocks.filter(({ step }) => step === title)) {
    const machine = places[place] ?? assert.fail(place);
    for (const line of lines) {
      const typed = typedFor(line, outputs.at(-1) ?? '');
      write(`${place}$ ${typed}`);
      const output = await machine.converse(typed, answers);
      write([...new Set(output.split('\n'))].join('\n')); // A terminal redraws progress many times.
      outputs.push(output);
    }
    const missing = linesMissing(shown.map(replaced), outputs.slice(-lines.length).join('\n'));
    assert.deepEqual(missing, [], 'the page shows lines that were not printed');
  }
  return outputs.join('\n');
}
