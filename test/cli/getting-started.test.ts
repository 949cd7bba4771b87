// Checks the commands of docs/getting-started.md against the CLI. The suite `house` runs them on machines.

import { expect, test } from 'vitest';
import { findCommand } from '../../src/cli/commands.ts';
import type { Programs } from '../../src/cli/context.ts';
import { OrionCli } from '../../src/cli/orion-cli.ts';
import { present } from '../../src/lib/assert.ts';
import { blocks, linesMissing, pageText, stepTitles } from '../real-apps/getting-started/page.ts';

const matchesOf = (text: string, pattern: RegExp): string[] => [...new Set(text.match(pattern))];

const script = blocks.flatMap(({ lines }) => lines).join('\n');

test('the suite `house` runs every step that has commands', () => {
  expect([...new Set(blocks.map(({ step }) => step))]).toEqual(stepTitles);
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

test.each(matchesOf(pageText, /(?<=`orion )[^`]+/g))('the text names orion %s, which exists', (line) => {
  expect(findCommand(line.split(' '))).toBeDefined();
});

test('the output on the page may differ from the real one only in figures, widths and omissions', () => {
  const output = 'NAME   SIZE    SURVIVES\ngitea  1.5Gi   yes   pi-1\nkey: abc-def, keep it';
  expect(linesMissing(['gitea 48Mi yes', 'key: …, keep it'], output)).toEqual([]);
  expect(linesMissing(['gitea 48Mi no', 'NAME … yes', 'yes pi-2'], output)).toHaveLength(3);
});
