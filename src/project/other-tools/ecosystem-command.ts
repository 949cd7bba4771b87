// The command and directory of a PM2 app. Follows `verifyConfs` and `prepareAppConf` in PM2's lib/Common.js:
//
// - A `script` with a space is a line for the shell, and `args` is then ignored.
// - Any other is a file in `cwd`, or else a program in PATH.
// - A file runs with `interpreter`, or that of its extension, or else with Node unless it is binary.
//
// Files are often written for a server, with paths that exist only there. Those are looked for in the project.

import { existsSync } from 'node:fs';
import { basename, extname, isAbsolute, join, relative, resolve } from 'node:path';
import { type CommandLine, parseLine } from '../../importing/command-line.ts';
import { type ServiceDraft, shown } from '../../importing/draft.ts';
import type { Raw } from '../../model/documents/raw.ts';
import { textOf } from '../project.ts';
import { contains, isTooBroad } from '../sent-files.ts';
import { pathFor } from './directory-program.ts';
import { pythonBin, toolchainsIn } from './toolchains.ts';

const interpreters: Readonly<Record<string, string>> = {
  '.sh': 'bash',
  '.py': 'python3',
  '.rb': 'ruby',
  '.php': 'php',
  '.pl': 'perl',
  '.coffee': 'coffee',
  '.tsx': 'bun',
  ...Object.fromEntries(['.js', '.mjs', '.cjs', '.ts', '.mts'].map((extension) => [extension, 'node'])),
};

/** Splits a text as PM2 does: at spaces, except within quotes, which stay after `=`. */
export function wordsOf(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.map(String);
  const text = typeof value === 'string' || typeof value === 'number' ? String(value) : '';
  const words = text.match(/(?:[^\s"'=]+=)?(?:"[^"]*"|'[^']*')|\S+/g) ?? [];
  return words.map((word) => word.replace(/^(["'])(.*)\1$/s, '$2')).filter((word) => word.trim() !== '');
}

/** The longest end of `path` that exists in `home`, or that a build would make there. */
function counterpartOf(path: string, home: string): string | undefined {
  const parts = path.split(/[\\/]/).filter((part) => part !== '' && part !== '..');
  const ends = parts.map((_, at) => parts.slice(at).join('/'));
  const end =
    ends.find((one) => existsSync(join(home, one))) ??
    ends.find((one) => /^(?:dist|build|\.output|\.next|node_modules|\.?venv)\//.test(one));
  return end === undefined ? undefined : join(home, end);
}

export function directoryOf(draft: ServiceDraft, { cwd }: Raw, home: string): string {
  if (typeof cwd !== 'string') return home;
  const given = resolve(home, cwd);
  if (given === home || (existsSync(given) && !isTooBroad(given))) return given;
  const directory = counterpartOf(cwd, home) ?? home;
  draft.say(
    `cwd ${cwd} is not a project on this machine, so ${pathFor(directory)} is sent instead.`,
    'source',
  );
  return directory;
}

export function commandOf(draft: ServiceDraft, app: Raw, home: string, directory: string): CommandLine {
  const written = String(app['script']).trim();
  const { cwd } = app;
  const server = typeof cwd === 'string' && isAbsolute(cwd) && !isTooBroad(cwd) ? resolve(cwd) : directory;
  const local = (text: string): string =>
    text.replaceAll(`${server}/`, './').replaceAll(`${home}/`, `${relative(directory, home) || '.'}/`);
  const leaveOut = (why: string, ...keys: readonly string[]): void => {
    for (const key of keys.filter((one) => wordsOf(app[one]).length > 0 && app[one] !== 'none')) {
      draft.say(`Left out: ${key} ${shown(app[key])}, since script is ${why}.`);
    }
  };
  if (written.includes(' ') && !existsSync(resolve(directory, written))) {
    leaveOut('a whole command line; PM2 does not add it either', 'args', 'node_args', 'interpreter');
    return parseLine(local(written).replace(/^\S+/, (program) => portable(draft, program, directory)));
  }
  const args = wordsOf(app['args']).map(local);
  const script = portable(draft, fileOf(draft, local(written), directory), directory);
  const file = resolve(directory, script);
  const isProgram = !contains(home, file) && !contains(directory, file);
  const isKnown = Object.hasOwn(interpreters, extname(script));
  if (!isKnown && (isProgram || (!script.includes('/') && !existsSync(file)))) {
    leaveOut('a program of its own', 'node_args', 'interpreter');
    return { kind: 'words', words: [script, ...args] };
  }
  const given = typeof app['interpreter'] === 'string' ? local(app['interpreter']) : '';
  const interpreter = given === '' ? interpreterOf(file) : portable(draft, given, directory);
  if (interpreter === 'none') {
    leaveOut('a program of its own', 'node_args');
    return { kind: 'words', words: [script.includes('/') ? script : `./${script}`, ...args] };
  }
  if (given === '' && /\.m?ts$/.test(script)) {
    draft.say('Node runs it without its types. PM2 prefers bun: for that, write runtime: bun.', 'runtime');
  }
  const options = wordsOf(app['node_args']).map(local);
  return { kind: 'words', words: [interpreter, ...options, script.replace(/^\.\//, ''), ...args] };
}

/** An absolute `script` of a server as a file of the project, unless it is a program of the system. */
function fileOf(draft: ServiceDraft, script: string, directory: string): string {
  const isElsewhere = /^(?:[/~]|[A-Z]:)/.test(script) && !/^\/(?:usr\/(?:local\/)?)?s?bin\//.test(script);
  const found = isElsewhere ? counterpartOf(script, directory) : undefined;
  if (found === undefined) {
    if (isElsewhere) draft.todo(`${script} is not in this project, so it must be on each node.`);
    return script;
  }
  draft.say(`script ${script} became ${relative(directory, found)}, which is sent.`);
  return `./${relative(directory, found)}`;
}

function interpreterOf(file: string): string {
  const known = interpreters[extname(file)];
  if (known !== undefined) return known;
  if (file.includes('/node_modules/')) return file.includes('/.bin/') ? 'none' : 'node';
  const [first = ''] = textOf(file).split('\n', 1);
  const isScript = first.startsWith('#!') ? /\bnode\b/.test(first) : first !== '' && !first.includes('\0');
  return isScript || existsSync(join(file, 'index.js')) || existsSync(join(file, 'package.json'))
    ? 'node'
    : 'none';
}

/** `program` without what ties it to one machine: a version manager, or a virtual environment that the build replaces. */
function portable(draft: ServiceDraft, program: string, directory: string): string {
  const name = basename(program);
  const hasPython = toolchainsIn(directory).some(({ bin }) => bin === pythonBin);
  const isVirtual = /env[\w.-]*\/(?:[\w.-]+\/)?bin\/[^/]+$/.test(program);
  const isRuntime = /^(?:[/~].*\/(?:node|bun|npm|npx|yarn|pnpm)|node@.*)$/.test(program);
  if (isRuntime || (isVirtual && hasPython) || (/^python[\d.]*$/.test(name) && (isVirtual || hasPython))) {
    const plain = name.replace(/@.*/, '').replace(/^python.*/, 'python3');
    if (program !== name || name.includes('@')) {
      const whose = hasPython && !isRuntime ? 'the build' : 'each node';
      draft.say(`${program} became ${plain}, as ${whose} has it.`);
    }
    return plain;
  }
  return program === 'python' ? 'python3' : program;
}
