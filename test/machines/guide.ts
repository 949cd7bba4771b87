// Reads the commands of docs/getting-started.md. Each shell block starts with a comment that says where to type it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';

/** The headings of the page's numbered steps. */
export const stepTitles = [
  'Prepare the machine',
  'Create the cluster',
  'Move your app in',
  'Back it up',
  'Open it with HTTPS',
  'Add a second machine',
  'Take over',
  'Bring the first machine back',
  'Add a witness or a third machine',
  'Pull the plug',
  'After a fire',
] as const;

export type StepTitle = (typeof stepTitles)[number];

export interface GuideCommand {
  readonly step: string;
  /** `your computer`, `the new machine`, or the name of a machine. */
  readonly place: string;
  readonly line: string;
}

export const guideText = readFileSync(join(projectRoot, 'docs/getting-started.md'), 'utf8');

export const guideCommands: readonly GuideCommand[] = guideText
  .split(/^## (?:\d+\. )?/m)
  .flatMap((section) => {
    const [step = ''] = section.split('\n');
    return [...section.matchAll(/^```sh\n(.*?)\n```/gms)].flatMap(([, block = '']) => {
      const [comment = '', ...lines] = block.replaceAll('\\\n', '').split('\n');
      const place =
        /^# on (your computer|the new machine|pi-[123])$/.exec(comment)?.[1] ??
        assert.fail(`a block in "${step}" does not start with a comment such as "# on pi-1"`);
      return lines.map((line) => ({ step, place, line }));
    });
  });
