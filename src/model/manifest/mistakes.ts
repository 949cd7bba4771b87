// Warnings about services that are valid but probably not what the author meant. Each has a hint; none blocks an apply.

import type { Manifest, ManifestService } from '../command.ts';
import type { ValuePath } from '../documents/yaml-value.ts';
import { programsIn } from '../jobs/jobs.ts';

export interface Mistake {
  readonly service: string;
  /** From the root of its manifest. */
  readonly path: ValuePath;
  readonly message: string;
}

/** As the API tells it: `service "web", command: …`. */
export function mistakeText({ service, path, message }: Mistake): string {
  const [, list, , ...inner] = path;
  const field = inner.reduce<string>(
    (text, key) =>
      typeof key === 'number' ? `${text}[${key}]` : `${text}${text === '' ? '' : '.'}${String(key)}`,
    '',
  );
  return `${list === 'jobs' ? 'job' : 'service'} "${service}", ${field}: ${message}`;
}

/** In the order of the manifest; at most one for each field. */
export function mistakesIn(manifest: Manifest): readonly Mistake[] {
  return programsIn(manifest).flatMap((service) =>
    mistakesOf(service).map(({ path, message }) => ({
      service: service.name,
      path: [...service.path, ...path],
      message,
    })),
  );
}

type Found = Pick<Mistake, 'path' | 'message'>;

function mistakesOf({ spec }: ManifestService): readonly Found[] {
  const { command = [], args, entry, env, files = [], resources, path, ports } = spec;
  const found: Found[] = [];
  const add = (at: ValuePath, message: string | undefined): void => {
    if (message !== undefined) found.push({ path: at, message });
  };
  add(['path'], unresolved(path));
  add(['entry'], entry === undefined ? undefined : (unresolved(entry) ?? entryMistake(entry)));
  const known = new Set([...Object.keys(env), ...(ports.length > 0 ? ['PORT'] : []), ...inherited]);
  // One word of a line that was written for a shell says it all.
  const mistakes = commandMistakes(
    [...command, ...args].map((word) => withoutPlaceholders(word, spec)),
    command.length,
    known,
  );
  const inCommand = mistakes.find(({ at }) => at < command.length);
  const inArguments = mistakes.find(({ at }) => at >= command.length);
  if (inCommand !== undefined) add(['command', inCommand.at], inCommand.message);
  if (inArguments !== undefined) add(['args', inArguments.at - command.length], inArguments.message);
  for (const [hook, actions = []] of Object.entries(spec.hooks ?? {})) {
    for (const [at, { command: words = [] }] of actions.entries()) {
      const [mistake] = commandMistakes(words, words.length, known);
      add(['hooks', hook, at, 'command', mistake?.at ?? 0], mistake?.message);
    }
  }
  for (const [name, value] of Object.entries(env)) add(['env', name], envMistake(value, known));
  for (const [at, file] of files.entries()) {
    add(['files', at, 'path'], unresolved(file.path));
  }
  for (const field of ['memory', 'gpuMemory'] as const) {
    const bytes = resources[field] ?? 0;
    if (bytes > 0 && bytes < 1024 ** 2)
      add(['resources', field], `it is ${bytes} bytes: write ${bytes}Mi for mebibytes`);
  }
  if (resources.cpu >= 100) {
    add(['resources', 'cpu'], `it is ${resources.cpu} cores: write ${resources.cpu}m for thousandths of one`);
  }
  return found;
}

/** Agents expand these, so they need no shell. */
function withoutPlaceholders(
  word: string,
  { model, namedFiles, container }: ManifestService['spec'],
): string {
  const rest = word.replaceAll(/\$\{(\w+)\}/g, (whole, name: string) =>
    container?.substitute?.includes(name) ? '...' : whole,
  );
  return (model ?? namedFiles) === undefined
    ? rest
    : rest.replaceAll(/\$?\$\{(?:port|files\.[^}]{0,64})\}/g, '...');
}

// ── Settings ─────────────────────────────────────────────────────────────────────────────────────────────

const reference = /\$\{(?:settings|secrets)\.([^}]{0,64})\}/;
/** `${setting.x}`, `$settings.x`, `{{ settings.x }}` and the like: a word near `settings`, and a name behind it. */
const nearReference = /[$%]?[{(]{0,2} ?([A-Za-z]{5,10}) ?[.:/_-] ?([a-z0-9][a-z0-9-]{0,62}) ?[)}%]{0,2}/g;

/** Settings and secrets stand in env and files alone. */
function unresolved(text: string): string | undefined {
  const [whole, name = ''] = reference.exec(text) ?? [];
  if (whole === undefined) return settingTypo(text);
  const variable = /^[a-z]/.test(name) ? name.toUpperCase().replaceAll('-', '_') : 'VALUE';
  return `${whole} is only substituted in env and files: pass it as a variable, env: { ${variable}: "${whole}" }`;
}

function settingTypo(text: string): string | undefined {
  if (!/[${%]/.test(text)) return undefined;
  for (const match of text.matchAll(nearReference)) {
    const [whole, word = '', name = ''] = match;
    if (!/^[$%]|[{(]/.test(whole) || text.charAt(match.index - 1) === '$') continue;
    if (whole.startsWith('${settings.') && whole.endsWith('}')) continue;
    if (isNearSettings(word.toLowerCase())) {
      return `${whole.trim()} stays as it is written: did you mean \${settings.${name}}?`;
    }
  }
  return undefined;
}

/** Whether `word` is `settings`, but for a letter or two that are missing, doubled, swapped or wrong. */
function isNearSettings(word: string): boolean {
  const wanted = 'settings';
  let front = 0;
  while (front < word.length && word[front] === wanted[front]) front += 1;
  let back = 0;
  while (back < word.length - front && back < 8 - front && word.at(-1 - back) === wanted.at(-1 - back))
    back += 1;
  return Math.max(word.length, wanted.length) - front - back <= 2;
}

// ── Shells ───────────────────────────────────────────────────────────────────────────────────────────────

/** What every process finds in its environment. */
const inherited = ['HOME', 'PATH', 'USER', 'PWD', 'HOSTNAME'];
const shells = /(?:^|\/)(?:ba|z|da|a|k|fi)?sh$|(?:^|\/)(?:cmd|pwsh|powershell)(?:\.exe)?$/;
/** Behind them stands a program's text, in which `$`, `|` and `;` may mean anything. */
const scriptOption = /^(?:-[a-z]*[ce]|--eval|--print|-p|-Command|\/c)$/i;
const operators = /^(?:&&|\|\|?|;|&|\d?>{1,2}&?\d?|&>|<{1,3}|\d?>{1,2}\S+)$/;
const variable =
  /\$(?:\{[A-Za-z_]\w*(?:[:?+=-][^}]{0,64})?\}|env:\w+|[A-Za-z_]\w*|\([^)]{0,64}\)?)|`[^`]{1,64}`|%[A-Z_]+%/;
const builtins = new Set(['cd', 'export', 'source', '.', 'exec', 'set', 'ulimit', 'umask', 'alias', 'eval']);

/** Words that only a shell would understand, or placeholders that are never expanded. */
function commandMistakes(
  words: readonly string[],
  commandLength: number,
  known: ReadonlySet<string>,
): readonly { readonly at: number; readonly message: string }[] {
  const [program = '', option = '', script = ''] = words;
  const isShell = shells.test(program) && scriptOption.test(option);
  const found = words.flatMap((word, at) => {
    const message = unresolved(word);
    if (message !== undefined) return [{ at, message }];
    if (at > 0 && scriptOption.test(words[at - 1] ?? '')) return [];
    const sign = shellSign(word, at === 0 && commandLength > 0, known);
    return sign === undefined ? [] : [{ at, message: `${sign}${hintFor(word, words, isShell)}` }];
  });
  if (found.length > 0 || !isShell || words.length <= 3 || !/^[\w./-]+$/.test(script)) return found;
  const line = words.slice(2).join(' ');
  return [{ at: 2, message: `the shell runs ${script} alone: write ["${program}", "${option}", "${line}"]` }];
}

function shellSign(word: string, isProgram: boolean, known: ReadonlySet<string>): string | undefined {
  const [found = ''] = variable.exec(word) ?? [];
  // A text of several words may be written in a language of its own, as awk's.
  if (found !== '' && (!/\s/.test(word) || known.has(found.replaceAll(/\W/g, ''))))
    return `${found} reaches the program as it is written, since no shell reads this`;
  if (operators.test(word) || /^[^;\s]+;$/.test(word)) {
    return `${word} reaches the program as an argument, since no shell reads this`;
  }
  if (/^~(?:\/|$)/.test(word)) return `${word} is not resolved, since no shell reads this`;
  if (/^[\w./-]*\*[\w.*/-]*$/.test(word) && /[./]/.test(word)) {
    return `${word} reaches the program as it is written, since no shell reads this`;
  }
  if (!isProgram) return undefined;
  if (/^[A-Za-z_]\w*=/.test(word)) return `${word} is taken for the program, since no shell reads this`;
  return builtins.has(word) ? `${word} is a command of shells, and no shell reads this` : undefined;
}

function hintFor(word: string, words: readonly string[], isShell: boolean): string {
  const [, name, value] = /^([A-Za-z_]\w*)=(.*)$/.exec(word) ?? [];
  if (name !== undefined && word === words[0]) return `: write ${name}: ${JSON.stringify(value)} under env`;
  const own = /\$\{?PORT\b/.test(word)
    ? ': let the program read PORT from its environment, or write'
    : ': write';
  if (isShell) return `${own} it into the text behind ${words[1] ?? '-c'}`;
  const line = words.join(' ');
  const script = line.length <= 60 && !/["\\]/.test(line) ? line : '...';
  return `${own} command: [sh, -c, "${script}"]`;
}

/** Values of env are filled in from settings alone. */
function envMistake(value: string, known: ReadonlySet<string>): string | undefined {
  const typo = settingTypo(value);
  if (typo !== undefined) return typo;
  for (const [whole, braced, bare] of value.matchAll(/\$(?:\{([A-Za-z_]\w*)\}|([A-Za-z_]\w*))/g)) {
    if (known.has(braced ?? bare ?? '')) {
      return `${whole} stays as it is written: only \${settings.NAME} is filled in`;
    }
  }
  return undefined;
}

function entryMistake(entry: string): string | undefined {
  const [, file, rest] = /^(\S+\.[cm]?[jt]s) +(\S.*)$/.exec(entry) ?? [];
  if (file !== undefined) return `it names one file, "${entry}": write entry: ${file}, and args for ${rest}`;
  const [, program] = /^(node|bun|deno|npm|npx|tsx) +\S/.exec(entry) ?? [];
  return program === undefined ? undefined : `it names one file, "${entry}": write it as command`;
}
