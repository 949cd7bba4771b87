// The commands and manifests in the manual pass the real parsers, and the schema for editors. Nothing is run.

import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { rootCertificates } from 'node:tls';
import { parse as parseToml } from 'smol-toml';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { commands, commandsOf, findCommand } from '../src/cli/commands.ts';
import type { Programs } from '../src/cli/context.ts';
import { parseKind } from '../src/cli/kinds.ts';
import { OrionCli } from '../src/cli/orion-cli.ts';
import { withVolumeJoined } from '../src/cli/two-word-names.ts';
import { invalidOption } from '../src/cli/usage-error.ts';
import { isOrionError, messageOf } from '../src/lib/errors.ts';
import { parseManifests } from '../src/model/manifest/manifest.ts';
import { splitShellWords } from '../src/model/manifest/shell-words.ts';
import { schemaProblems } from './protocol/file-schema.ts';

const root = resolve(import.meta.dirname, '..');
const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => `docs/${name}`);

const fence = /^( *)```(\w*)\n([\s\S]*?)^\1```/gm;

/** The code blocks of a language, without the indentation of a surrounding list. */
const blocksIn = (text: string, language: string): string[] =>
  [...text.matchAll(fence)]
    .filter((match) => match[2] === language)
    .map(([, indent = '', , code = '']) => code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));

/** The arguments of each `orion` in a script, up to a comment, pipe or redirection. */
function commandsIn(script: string): string[] {
  const command = /(?:^|[|;&] )(?:sudo |ssh \S+ )?orion ((?:'[^']*'|"[^"]*"|(?! #)[^\n|;&<>])+)/gm;
  const expanded = script.replaceAll('\\\n', '').replaceAll(/\$\([^)]*\)/g, 'OUTPUT');
  return [...expanded.matchAll(command)].map(([, line = '']) => line);
}

/** Prose may name a command without its arguments, so `isComplete` is false there. */
async function parseCommand(line: string, isComplete: boolean): Promise<void> {
  const split = splitShellWords(line);
  if (split.kind !== 'words') throw new Error('unterminated quote');
  const [first = '', second] = split.words;
  if (['help', '--help', '--version', 'COMMAND'].includes(first)) return;
  if (!isComplete && second === undefined && commandsOf(first).length > 0) return;
  const entry = findCommand(split.words);
  if (entry === undefined) throw new Error('unknown command');
  const cli = new OrionCli();
  cli.register(await entry.load());
  const words = withVolumeJoined(entry, cli.separated(split.words), cli.options());
  if (isComplete) cli.process(words, { programs: {} as Programs });
  const invalid = invalidOption([...words, 'VALUE'], cli.options());
  if (invalid !== undefined) throw new Error(invalid);
  const kind = /^[a-z]+/.exec(second ?? '')?.[0];
  if (kind === 'app' || (entry.path === 'get' && /^(apps|models|updates)$/.test(kind ?? ''))) return; // summaries, not kinds
  if (['get', 'describe', 'delete'].includes(entry.path) && kind !== undefined) parseKind(kind);
}

/** Completes an excerpt. Its indentation says where in a manifest it belongs. */
function manifestAround(excerpt: string): object {
  const value = parse(excerpt) as object;
  const head = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'example' } };
  const program = /^ {6}(entry|command|image|dockerfile):/m.test(excerpt) ? {} : { image: 'example' };
  switch (excerpt.search(/\S/)) {
    case 0:
      return { ...head, ...value };
    case 2:
      return { ...head, spec: value };
    case 4:
      return { ...head, spec: { services: value } };
    default:
      return {
        ...head,
        spec: { services: [{ name: 'web', ports: [{ name: 'http' }], ...program, ...value }] },
      };
  }
}

function parseManifest(manifest: object): void {
  parseManifests(JSON.stringify(manifest), 'json', {
    resolvePath: (path = '.') => resolve('/srv', path),
    readSource: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 1024 }),
    readMounted: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 1024 }),
    readDigest: () => '0'.repeat(64),
    readEnvFile: () => ({}),
    readPage: () => rootCertificates[0] ?? '', // valid both as `ca` and as `errorPage`
  });
  const problems = schemaProblems(manifest);
  if (problems.length > 0) throw new Error(`orion schema rejects it: ${problems.join(', ')}`);
}

async function problemsIn(text: string): Promise<string[]> {
  const problems: string[] = [];
  const check = async (example: string, parser: () => Promise<void> | void): Promise<void> => {
    try {
      await parser();
    } catch (error) {
      const issues = isOrionError(error)
        ? error.issues.map(({ path, message }) => `${path}: ${message}`)
        : [];
      problems.push([example.trim().split('\n')[0], messageOf(error), ...issues].join(' | '));
    }
  };
  for (const line of blocksIn(text, 'sh').flatMap(commandsIn))
    await check(line, () => parseCommand(line, true));
  const spans = [...text.replaceAll(fence, '').matchAll(/`(orion [^`]+)`/g)].map(([, span = '']) => span);
  for (const line of spans.flatMap(commandsIn)) await check(line, () => parseCommand(line, false));
  // Other YAML files begin with a comment that names them.
  const excerpts = blocksIn(text, 'yaml').filter((code) => !/^# \S+\.ya?ml\n/.test(code));
  for (const excerpt of excerpts) await check(excerpt, () => parseManifest(manifestAround(excerpt)));
  for (const file of blocksIn(text, 'toml').filter((code) => code.includes('apiVersion')))
    await check(file, () => parseManifest(parseToml(file)));
  return problems;
}

test('every command and manifest in the manual is valid', async () => {
  const problems: string[] = [];
  for (const page of ['README.md', ...pages]) {
    const found = await problemsIn(readFileSync(join(root, page), 'utf8'));
    problems.push(...found.map((problem) => `${page}: ${problem}`));
  }
  expect(problems).toEqual([]);
});

test('every command in the help texts is valid', async () => {
  for (const entry of commands) {
    const cli = new OrionCli();
    cli.register(await entry.load());
    for (const { details = '', examples = [], options } of cli.definitions()) {
      const script = ['```sh', ...examples.map(([, line]) => line.trim()), '```'];
      const text = [details, ...options.map(({ description = '' }) => description), ...script].join('\n');
      expect(await problemsIn(text), `orion ${entry.path} --help`).toEqual([]);
    }
  }
});

test.each([
  ['Run `orion volume clone db`.', /unknown command/],
  ['Run `orion logs --last`.', /--last/],
  ['Run `orion get pods`.', /unknown kind/],
  ['```sh\ntrue | orion scale web # 3\n```', /Not enough positional arguments/],
  ['1. Add:\n   ```yaml\n     volumes: [{ name: db, copys: 2 }]\n   ```', /spec\.volumes\[0\]/],
  ['```yaml\n      replicas: many\n```', /spec\.services\[0\]\.replicas/],
])('the mistake in %j is found', async (text, problem) => {
  expect(await problemsIn(text)).toEqual([expect.stringMatching(problem)]);
});
