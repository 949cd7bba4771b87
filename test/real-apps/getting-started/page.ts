// Reads docs/getting-started.md. Each shell block starts with a comment that says where to type it, and a text block right after it
// shows a part of its output.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../e2e/program.ts';

/** The headings of the page's numbered steps. */
export const stepTitles = [
  'Prepare the host',
  'See what would survive',
  'Adopt the host',
  'Add a second machine',
  'Add a witness',
  'Pull the plug',
  'Bring the host back',
  'Back it up',
  'Open the dashboard',
  'After a fire',
] as const;

export type StepTitle = (typeof stepTitles)[number];

export interface Block {
  readonly step: string;
  /** `your computer`, `the new machine`, or the name of a machine. */
  readonly place: string;
  readonly lines: readonly string[];
  readonly shown: readonly string[];
}

export const pageText = readFileSync(join(projectRoot, 'docs/getting-started.md'), 'utf8');

export const blocks: readonly Block[] = pageText.split(/^## (?:\d+\. )?/m).flatMap((section) => {
  const [step = ''] = section.split('\n');
  const found = section.matchAll(/^```sh\n(.*?)\n```(?:\n\n```text\n(.*?)\n```)?/gms);
  return [...found].map(([, script = '', output = '']) => {
    const [comment = '', ...lines] = script.replaceAll('\\\n', '').split('\n');
    const place =
      /^# on (your computer|the new machine|pi-[123])$/.exec(comment)?.[1] ??
      assert.fail(`a block in "${step}" does not start with a comment such as "# on pi-1"`);
    return { step, place, lines, shown: output.split('\n').filter((line) => line !== '') };
  });
});

/** Without what differs from run to run: figures with their units, and the widths of columns. */
const general = (text: string): string =>
  text.replaceAll(/(?<!pi-)\d[\d.]*[A-Za-z]{0,3}\b/g, '0').replaceAll(/ +/g, ' ');

/** The lines of `shown` that `output` lacks. `…` stands for any text. */
export function linesMissing(shown: readonly string[], output: string): readonly string[] {
  const lines = general(output).split(/[\r\n]/);
  return shown.filter((line) => {
    const parts = general(line.trim()).split('…');
    return !lines.some((one) => parts.every((part) => one.includes(part)));
  });
}
