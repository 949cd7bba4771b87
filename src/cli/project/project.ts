// Detects what a project directory runs, so that `orion init` can write a working manifest.

import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { decodeText } from '../../lib/text-encoding.ts';

export interface Project {
  /** A name for its manifest: the package's name, else the directory's. */
  readonly name: string;
  /** Undefined: there is nothing to run yet. */
  readonly program: Program | undefined;
}

interface Program {
  readonly run: { readonly runtime: 'node'; readonly entry: string } | { readonly command: string };
  /** The fixed port of a program that does not read one from its environment. */
  readonly port: number | undefined;
}

/** Entry files to try, with one of `extensions`, if package.json names none. */
export const entriesWith = (extensions: readonly string[]): readonly string[] =>
  ['server', 'app', 'main', 'index'].flatMap((name) => extensions.map((extension) => `${name}.${extension}`));

const entries = entriesWith(['js', 'mjs', 'cjs']);

export function projectIn(directory: string): Project {
  const { name, main, scripts } = packageIn(directory);
  const start = isMap(scripts) ? scripts['start'] : undefined;
  const title = typeof name === 'string' ? name.replace(/^@[^/]*\//, '') : basename(directory);
  return { name: nameFrom(title), program: programOf(directory, start, main) };
}

function programOf(directory: string, start: unknown, main: unknown): Program | undefined {
  const [, started] = typeof start === 'string' ? (/^node\s+(\S+)$/.exec(start.trim()) ?? []) : [];
  const isThere = (file: unknown): file is string =>
    typeof file === 'string' && /\.[cm]?js$/.test(file) && existsSync(join(directory, file));
  if (typeof start === 'string' && start.trim() !== '' && !isThere(started)) {
    return { run: { command: 'npm start' }, port: undefined };
  }
  const entry = [started, main, ...entries].find(isThere);
  if (entry === undefined) return undefined;
  return {
    run: { runtime: 'node', entry: entry.replace(/^\.\//, '') },
    port: portIn(textOf(join(directory, entry))),
  };
}

/** The number in `listen(3000)`, or `port = 3000` before `listen(port)`, of a program that never reads PORT. */
export function portIn(program: string): number | undefined {
  if (/\bPORT\b/.test(program)) return undefined;
  const [, given = ''] = /\blisten\(\s*(?:\{\s*port\s*:\s*)?(\d{2,5}|[A-Za-z_]\w*)\b/.exec(program) ?? [];
  const [, port] = /^\d/.test(given)
    ? [given, given]
    : (new RegExp(`\\b${given || '(?!)'}\\s*=\\s*(\\d{2,5})\\b`).exec(program) ?? []);
  return port === undefined ? undefined : Number(port);
}

/** Invalid JSON is ignored. */
export function packageIn(directory: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(textOf(join(directory, 'package.json')));
    return isMap(value) ? value : {};
  } catch {
    return {};
  }
}

export function textOf(file: string): string {
  if (!existsSync(file)) return '';
  const decoded = decodeText(readFileSync(file));
  return decoded.kind === 'text' ? decoded.text : '';
}

export const isMap = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** `My Café_2` becomes `my-cafe-2`. */
export function nameFrom(title: string): string {
  const name = title
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replaceAll(/^-|-$/g, '');
  return name === '' ? 'my-app' : name;
}
