// Splits a Dockerfile into instructions, and writes them in a form that every engine reads alike: one line each, without comments,
// and with flags free of quotes and escapes. It follows Docker's syntax, but refuses what engines may read differently.

import { OrionError } from '../../lib/errors.ts';

export interface Instruction {
  /** `FILE:LINE`. */
  readonly place: string;
  /** In upper case. For a trigger, such as `ONBUILD RUN`. */
  readonly keyword: string;
  readonly flags: readonly (readonly [name: string, value: string | undefined])[];
  readonly text: string;
  /** The lines of its heredocs, with their delimiters. */
  readonly heredocs: readonly string[];
}

export interface ParsedDockerfile {
  readonly escape: string;
  readonly instructions: readonly Instruction[];
}

const keywordPattern =
  /^(ONBUILD\s+)?(ADD|ARG|CMD|COPY|ENTRYPOINT|ENV|EXPOSE|FROM|HEALTHCHECK|LABEL|MAINTAINER|RUN|SHELL|STOPSIGNAL|USER|VOLUME|WORKDIR)\s+/i;

/** Parser directives end at the first other line, and Docker takes an unknown one for a comment. */
const backtickDirective =
  /^(?:[ \t]*#[ \t]*(?:syntax|check)[ \t]*=.*\r?\n)*[ \t]*#[ \t]*escape[ \t]*=[ \t]*`/i;

export const invalid = (place: string, problem: string): OrionError =>
  new OrionError('INVALID', `${place}: ${problem}`);

/** Splits at spaces outside of quotes. */
export const wordsOf = (text: string): readonly string[] =>
  text.match(/(?:\\.?|"(?:\\.|[^"\\])*"?|'[^']*'?|[^\s"'\\])+/g) ?? [];

/** Throws INVALID. With `isLenient`, it skips invalid instructions instead, so the result must never be built. */
export function parseDockerfile(file: string, content: string, { isLenient = false } = {}): ParsedDockerfile {
  const lines = content.split(/\r?\n/);
  const escape = backtickDirective.test(content) ? '`' : '\\';
  const instructions: Instruction[] = [];
  const rest = lines.entries();
  let joined = '';
  let place = file;
  const add = (): void => {
    try {
      instructions.push(parseInstruction(place, joined.trim(), () => rest.next().value?.[1]));
    } catch (error) {
      if (!isLenient) throw error;
    }
    joined = '';
  };
  for (const [at, line] of rest) {
    if (/^\s*(#|$)/.test(line)) continue;
    if (joined === '') place = `${file}:${at + 1}`;
    const trimmed = line.trimEnd();
    joined += trimmed.endsWith(escape) ? trimmed.slice(0, -1) : trimmed;
    if (!trimmed.endsWith(escape)) add();
  }
  if (joined !== '') add();
  return { escape, instructions };
}

function parseInstruction(place: string, line: string, nextLine: () => string | undefined): Instruction {
  const [start] = keywordPattern.exec(line) ?? [];
  if (start === undefined) throw invalid(place, `unknown or empty instruction: ${line.slice(0, 60)}`);
  if (/[\0\r\u0085]/.test(line)) throw invalid(place, 'remove the control character');
  const keyword = start.trim().toUpperCase().replace(/\s+/, ' ');
  const flags: Instruction['flags'][number][] = [];
  let text = line.slice(start.length);
  while (text.startsWith('--')) {
    const [flag = ''] = text.split(/\s/, 1);
    const [, name, value] = /^--([a-z-]+)(?:=([!-~]*))?$/.exec(flag.replaceAll(/["'\\`]/g, '')) ?? [];
    if (name === undefined) throw invalid(place, `invalid flag: ${flag}`);
    flags.push([name, value]);
    text = text.slice(flag.length).trimStart();
  }
  const heredocs: string[] = [];
  for (const word of /(RUN|COPY|ADD)$/.test(keyword) ? wordsOf(text) : []) {
    if (!/^\d*<<(?!<)/.test(word)) continue;
    const [, dash, , delimiter] = /^\d*<<(-?)(["']?)([\w.-]+)\2$/.exec(word) ?? [];
    if (delimiter === undefined || !isPlain(text))
      throw invalid(place, 'write a heredoc as <<NAME, on a line without escapes or nested quotes');
    for (let isOpen = true; isOpen;) {
      const next = nextLine();
      if (next === undefined) throw invalid(place, `the heredoc ${delimiter} is never closed`);
      if (next.includes('\r')) throw invalid(place, 'remove the carriage return from the heredoc');
      heredocs.push(next);
      isOpen = (dash === '' ? next : next.replace(/^\t+/, '')) !== delimiter;
    }
  }
  return { place, keyword, flags, text, heredocs };
}

/** Engines may disagree about the heredocs of any other line, and then read unchecked text as instructions. */
const isPlain = (text: string): boolean =>
  !/[^\t -~]|["'\\`]|\$\{/.test(text.replaceAll(/\$\{\w+\}/g, '').replaceAll(/(["'])[^"'\\{<]*\1/g, ''));

/** Throws INVALID. */
export function writeDockerfile({ escape, instructions }: ParsedDockerfile): string {
  const unclear = instructions.find(({ text }) => text.includes('<<') && !isPlain(text));
  if (unclear !== undefined && instructions.some(({ heredocs }) => heredocs.length > 0))
    throw invalid(unclear.place, 'move this use of << into a heredoc');
  const lines = instructions.flatMap(({ keyword, flags, text, heredocs }) => {
    const written = flags.map(([name, value]) => (value === undefined ? `--${name}` : `--${name}=${value}`));
    return [[keyword, ...written, text].join(' '), ...heredocs];
  });
  return `${escape === '\\' ? '' : `# escape=${escape}\n`}${lines.join('\n')}\n`;
}
