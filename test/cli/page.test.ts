// docs/reference/cli.md lists every command with its help: `npm run docs:cli` writes that part of the page anew, and this test holds it to the help.

import type { Definition } from 'clipanion';
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { type CommandEntry, commands } from '../../src/cli/commands.ts';
import { OrionCli, readable } from '../../src/cli/orion-cli.ts';

const page = fileURLToPath(new URL('../../docs/reference/cli.md', import.meta.url));
/** The part of the page that is generated. */
const generated =
  /(?<=<!-- commands: npm run docs:cli writes what follows -->\n)[\s\S]*(?=<!-- end of commands -->)/;
const columns = 120;
/** An option that so many commands take with the same meaning is described once, above the commands. */
const commonCommandsMin = 10;

interface Described {
  readonly entry: CommandEntry;
  readonly definition: Definition;
  readonly details: string;
}

async function described(entry: CommandEntry): Promise<Described> {
  const command = await entry.load();
  const cli = new OrionCli();
  cli.register(command);
  const [definition] = cli.definitions();
  if (definition === undefined) throw new Error(`orion ${entry.path} has no help`);
  return { entry, definition, details: command.usage?.details ?? '' };
}

/** `text` in lines of the page's width; those after the first begin with `indent`. */
function wrapped(text: string, indent = ''): string {
  const lines = [''];
  for (const word of text.trim().split(/\s+/)) {
    const line = lines.at(-1) ?? '';
    if (line !== '' && `${line} ${word}`.length > columns) lines.push(`${indent}${word}`);
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`;
  }
  return lines.join('\n');
}

type Option = Definition['options'][number];

const keyOf = ({ definition, description }: Option): string => `${definition}\n${description ?? ''}`;

const optionLine = ({ definition, description = '', required }: Option): string =>
  wrapped(`- \`${readable(definition)}\`${required ? ' (required)' : ''}: ${description}`, '  ');

/** A line for a shell, continued on the next one where it is too long. */
function commandLine(line: string): string {
  const at = line.length > columns ? line.lastIndexOf(' --', columns - 2) : -1;
  return at < 0 ? line : `${line.slice(0, at)} \\\n  ${commandLine(line.slice(at + 1))}`;
}

function section({ entry, definition, details }: Described, common: ReadonlySet<string>): string {
  const { usage, description = '', examples = [], options } = definition;
  const own = options.filter((option) => !common.has(keyOf(option)));
  const required = own
    .filter((option) => option.required)
    .map((option) => readable(option.definition).replace(/^(-\w),--[\w-]+/, '$1'));
  const parts = [
    `### orion ${entry.path}`,
    wrapped(description),
    `\`${[usage.replaceAll(/[<>]/g, ''), ...required].join(' ')}\``,
    ...(details === '' ? [] : details.split(/\n\s*\n/).map((paragraph) => wrapped(paragraph))),
    ...(own.length === 0 ? [] : [own.map(optionLine).join('\n')]),
    ...(examples.length === 0
      ? []
      : [
          `\`\`\`sh\n${examples.map(([label, line]) => `# ${label.trim()}\n${commandLine(line.trim())}`).join('\n')}\n\`\`\``,
        ]),
  ];
  return parts.join('\n\n');
}

async function reference(): Promise<string> {
  const all = await Promise.all(commands.filter(({ isHidden }) => isHidden !== true).map(described));
  const uses = new Map<string, Option[]>();
  for (const option of all.flatMap(({ definition }) => definition.options)) {
    uses.set(keyOf(option), [...(uses.get(keyOf(option)) ?? []), option]);
  }
  const common = new Map([...uses].filter(([, options]) => options.length >= commonCommandsMin));
  const shared = [...common.values()].flatMap(([option]) =>
    option === undefined ? [] : [optionLine(option)],
  );
  const categories = [...new Set(all.map(({ definition }) => definition.category?.trim() ?? ''))];
  return [
    '## Common options',
    'Commands that talk to a cluster take `--peers` and `--context`; those that print objects also take `-o`.',
    shared.join('\n'),
    ...categories.map((category) =>
      [
        `## ${category}`,
        ...all
          .filter(({ definition }) => definition.category?.trim() === category)
          .map((one) => section(one, new Set(common.keys()))),
      ].join('\n\n'),
    ),
    '',
  ].join('\n\n');
}

test('docs/reference/cli.md describes the commands as their help does', async () => {
  const text = readFileSync(page, 'utf8');
  expect(text).toMatch(generated);
  const current = text.replace(generated, `\n${(await reference()).replaceAll('$', '$$$$')}`);
  if (process.env['UPDATE_DOCS'] !== undefined) writeFileSync(page, current);
  else expect(text, 'run `npm run docs:cli`').toBe(current);
});
