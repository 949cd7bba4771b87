// Finds, loads and runs the command for a command line, or reports an unknown one. Nothing else is loaded
// before the command is known, so `orion --version` costs little more than starting Node.

import { existsSync, readFileSync } from 'node:fs';
import { messageOf } from '../lib/errors.ts';
import { version } from '../model/version.ts';
import { didYouMean } from '../views/nearest.ts';
import { commands, commandsOf, type CommandEntry, findCommand } from './commands.ts';
import type { Context } from './context.ts';
import { exitOk, exitUsage } from './exit.ts';
import { shortHelp, topicNames, topics } from './help-topics.ts';
import { isTerminal } from './is-terminal.ts';

/** Absent where there is no bundle, such as in the sources. */
const helpFile = new URL('../../bundle/help.txt', import.meta.url);

/** The text of `orion --help` in a pipe. Rendering it loads every command, so the build does that once (src/tooling/render-help.ts). */
const fullHelp = async (): Promise<string> =>
  existsSync(helpFile) ? readFileSync(helpFile, 'utf8') : (await import('./help.ts')).renderHelp();

/** Like help, `__complete` reads the table of commands, so it is not in it. */
const runnable: readonly CommandEntry[] = [
  ...commands,
  { path: '__complete', load: async () => (await import('./complete.ts')).CompleteCommand },
];

/** Runs `args` (without node and the file) and resolves with the exit code. Never rejects. */
export async function run(args: readonly string[], context: Context): Promise<number> {
  const [first, second] = args;
  if (first === undefined) return print(context, shortHelp);
  if (isVersion(first)) return print(context, `${version}\n`);
  if (isHelp(first)) return help(args.slice(1), context);
  const entry = findCommand(args, runnable);
  if (entry !== undefined) return runCommand(entry, args, context);
  const group = commandsOf(first);
  const isOption = second?.startsWith('-') === true && !isHelp(second);
  const isInterrupted = (group.length > 0 && isOption) || commandsOf(`${first} ${second}`).length > 0;
  const misplaced = first.startsWith('-') || isInterrupted ? findMisplaced(args) : undefined;
  if (misplaced !== undefined) return refuse(context, await misplacedOption(args, misplaced));
  const counterpart = (await import('./counterparts.ts')).counterpartText(args);
  if (counterpart !== undefined) return refuse(context, counterpart);
  if (group.length > 0 && (second === undefined || isOption || isHelp(second))) {
    const text = await (await import('./help.ts')).renderGroupHelp(first, context.stdout);
    return second !== undefined && isHelp(second)
      ? print(context, text)
      : refuse(context, `orion ${first} needs a subcommand\n\n${text}`);
  }
  return refuse(context, unknownCommand(first, args[1], group));
}

/** `words` follow `orion help`. A pipe gets all commands, so that grep finds them. */
async function help(words: readonly string[], context: Context): Promise<number> {
  const { stdout } = context;
  const asked = words.filter((word) => !isHelp(word));
  const [first = ''] = asked;
  if (asked.length === 0) return print(context, isTerminal(stdout) ? shortHelp : await fullHelp());
  if (first === '--all')
    return print(
      context,
      await (isTerminal(stdout) ? (await import('./help.ts')).renderHelp(stdout) : fullHelp()),
    );
  const topic = topics.find(({ name }) => name === asked.join(' '));
  if (topic !== undefined)
    return print(context, await (await import('./help.ts')).renderTopic(topic, stdout));
  const starts = commands.map(({ path }) => path.split(' ')[0] ?? path);
  if (starts.includes(first)) return run([...asked, '--help'], context);
  const unknown = `"${first}" is neither a command nor a topic${didYouMean(first, [...topicNames, ...starts, '--all']) || '.'}`;
  const counterpart = (await import('./counterparts.ts')).counterpartText(asked);
  return refuse(context, counterpart ?? `${unknown}\nTopics: ${topicNames.join(', ')}`);
}

const isVersion = (word: string): boolean => word === '--version' || word === '-v';
const isHelp = (word: string): boolean => word === '--help' || word === '-h' || word === 'help';

async function runCommand(entry: CommandEntry, args: readonly string[], context: Context): Promise<number> {
  const { OrionCli, readable } = await import('./orion-cli.ts');
  const cli = new OrionCli();
  cli.register(await entry.load());
  const { withVolumeJoined } = await import('./two-word-names.ts');
  const typed = withVolumeJoined(entry, cli.separated(args), cli.options());
  // The parser would silently use the last one.
  const options = typed.includes('--') ? typed.slice(0, typed.indexOf('--')) : typed;
  if (options.filter((word) => /^--cluster(=|$)/.test(word)).length > 1)
    return refuse(
      context,
      '--cluster is given twice; orion apply takes a list, such as --cluster home,cabin',
    );
  let parsed;
  try {
    parsed = cli.process(typed, context);
  } catch (error) {
    const { usageError } = await import('./usage-error.ts');
    const words = typed.slice(entry.path.split(' ').length);
    return refuse(context, usageError(cli, { words, message: readable(messageOf(error)).trim() }));
  }
  return cli.run(parsed, context);
}

/**
 * Finds the command even if options precede or interrupt its path, as in `--yes cluster remove pi-3`. Also
 * returns the remaining words.
 */
function findMisplaced(
  args: readonly string[],
): { readonly entry: CommandEntry; readonly words: readonly string[] } | undefined {
  const plain = [...args.keys()].filter((i) => args[i]?.startsWith('-') === false);
  for (const start of plain.keys()) {
    const rest = plain.slice(start).map((i) => args[i] ?? '');
    const entry = findCommand(rest, runnable);
    if (entry === undefined) continue;
    const path = new Set(plain.slice(start, start + entry.path.split(' ').length));
    return { entry, words: args.filter((_, i) => !path.has(i)) };
  }
  return undefined;
}

/**
 * The error for a line whose command follows an option: names an unknown option, or shows the correct order.
 */
async function misplacedOption(
  args: readonly string[],
  { entry, words }: { readonly entry: CommandEntry; readonly words: readonly string[] },
): Promise<string> {
  const { OrionCli } = await import('./orion-cli.ts');
  const { invalidOption } = await import('./usage-error.ts');
  const cli = new OrionCli();
  cli.register(await entry.load());
  const invalid = invalidOption(words, cli.options());
  if (invalid !== undefined) return `${invalid}\n\n${cli.usageLine}`;
  const at = args.findIndex((word) => word.startsWith('-'));
  const place =
    at === 0
      ? `the first argument must be a command, not "${args[0]}".`
      : `"${args[at]}" is not a command of orion ${args.slice(0, at).join(' ')}.`;
  return `${place} Options follow the command: orion ${entry.path} ${words.join(' ')}`;
}

function unknownCommand(first: string, second: string | undefined, group: readonly CommandEntry[]): string {
  const typed = group.length === 0 || second === undefined ? first : `${first} ${second}`;
  if (first.startsWith('-')) {
    return `the first argument must be a command, not "${first}"${didYouMean(first, ['--help', '--version']) || '.'}`;
  }
  const known = group.length === 0 ? commands : group;
  const words = known.filter((entry) => entry.isHidden !== true).map(({ path }) => path);
  const starts = words.map((path) => path.split(' ')[0] ?? path);
  return `"orion ${typed}" is not a command${didYouMean(typed, [...words, ...starts]) || '.'}`;
}

function print(context: Context, text: string): number {
  context.stdout.write(text);
  return exitOk;
}

function refuse(context: Context, why: string): number {
  context.stderr.write(`error: ${why.trimEnd()}\n\nAll commands: orion help --all\n`);
  return exitUsage;
}
