// Renders the lists of commands: all of them, those of a topic, and those that begin with a word.

import type { Definition } from 'clipanion';
import type { Writable } from 'node:stream';
import { span, wrapWords } from '../views/model/cells.ts';
import { textOf } from '../views/model/table.ts';
import { commandsOf, commands, type CommandEntry } from './commands.ts';
import { type Topic, topics } from './help-topics.ts';
import { OrionCli, readable } from './orion-cli.ts';
import { terminalSize } from './output/fit.ts';

/** Columns for the usage of a command, unless it takes more. */
const usageWidthMax = 34;
/** A narrower terminal breaks the lines itself. */
const descriptionWidthMin = 24;

/** All commands. `stream`: where the text goes; on a terminal, descriptions are wrapped. */
export async function renderHelp(stream?: Writable): Promise<string> {
  const definitions = await definitionsOf(commands);
  const width = widthOf(definitions);
  return [
    'orion keeps services running on a handful of machines.',
    '',
    'Usage: orion COMMAND [ARGUMENTS] [OPTIONS]',
    ...topics.flatMap((topic) =>
      ['', `${topic.title}:`].concat(linesOf(within(topic, definitions), stream, width)),
    ),
    '',
    'Commands that talk to a cluster take --peers URL,URL (or ORION_PEERS) or --context NAME. More: orion COMMAND --help.',
    '',
  ].join('\n');
}

export async function renderTopic(topic: Topic, stream: Writable): Promise<string> {
  return renderPart(`${topic.title}:`, within(topic, await definitionsOf(commands)), stream);
}

/** The commands that begin with `word`. */
export async function renderGroupHelp(word: string, stream: Writable): Promise<string> {
  return renderPart(`orion ${word} ...`, await definitionsOf(commandsOf(word)), stream);
}

function renderPart(heading: string, definitions: readonly Definition[], stream: Writable): string {
  const details = `For details: ${definitions[0]?.path.split(' [')[0]} --help.`;
  return [heading, '', ...linesOf(definitions, stream), '', details, ''].join('\n');
}

const within = ({ title }: Topic, definitions: readonly Definition[]): readonly Definition[] =>
  definitions.filter(({ category }) => category?.trim() === title);

async function definitionsOf(entries: readonly CommandEntry[]): Promise<readonly Definition[]> {
  const cli = new OrionCli();
  const shown = entries.filter((entry) => entry.isHidden !== true);
  for (const command of await Promise.all(shown.map(({ load }) => load()))) cli.register(command);
  return cli.definitions();
}

const widthOf = (definitions: readonly Definition[]): number =>
  Math.min(usageWidthMax, Math.max(...definitions.map((one) => usageOf(one).length)));

/** `orion get KIND [NAME]`, with its required options. */
function usageOf({ usage, options }: Definition): string {
  const required = options.filter((option) => option.required).map(({ definition }) => readable(definition));
  return [usage.replaceAll(/[<>]/g, ''), ...required].join(' ');
}

/** A long usage has its description on the next line. */
function linesOf(
  definitions: readonly Definition[],
  stream: Writable | undefined,
  width = widthOf(definitions),
): readonly string[] {
  const margin = `\n${' '.repeat(width + 4)}`;
  const cells = ((stream && terminalSize(stream, 'columns')) ?? 0) - width - 4;
  return definitions.map((one) => {
    const usage = usageOf(one);
    const description = (one.description ?? '').trim();
    const rows =
      cells < descriptionWidthMin
        ? [description]
        : wrapWords([span(description)], cells, 0).map((row) => textOf(row).trimEnd());
    return `  ${usage.length > width ? usage + margin : usage.padEnd(width + 2)}${rows.join(margin)}`;
  });
}
