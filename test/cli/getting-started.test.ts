// Checks the commands of docs/getting-started.md against the CLI. The suite `getting-started` runs them on machines.

import { expect, test } from 'vitest';
import { findCommand } from '../../src/cli/commands.ts';
import type { Programs } from '../../src/cli/context.ts';
import { OrionCli } from '../../src/cli/orion-cli.ts';
import { present } from '../../src/lib/assert.ts';
import { guideCommands, guideText, stepTitles } from '../machines/guide.ts';

const matchesOf = (text: string, pattern: RegExp): string[] => [...new Set(text.match(pattern))];

const script = guideCommands.map(({ line }) => line).join('\n');

test('the suite `getting-started` runs every step that has commands', () => {
  expect([...new Set(guideCommands.map(({ step }) => step))]).toEqual(stepTitles);
});

test.each(matchesOf(script, /(?<=\borion(?:\.run)? ).+?(?= > |$)/gm))(
  'the CLI accepts orion %s',
  async (line) => {
    const words = line.split(' ');
    const command = await present(findCommand(words), 'the command exists').load();
    const cli = new OrionCli();
    cli.register(command);
    expect(cli.process(cli.separated(words), { programs: {} as Programs })).toBeInstanceOf(command);
  },
);

test.each(matchesOf(guideText, /(?<=`orion )[^`]+/g))('the text names orion %s, which exists', (line) => {
  expect(findCommand(line.split(' '))).toBeDefined();
});
