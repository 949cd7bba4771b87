// Guesses from a program's source, or from its command line, on which port it listens.

import { statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { textOf } from '../project.ts';

export interface Listening {
  /** `PORT` if it reads that variable, or a fixed number. Undefined if it does not appear to listen. */
  readonly port: 'PORT' | number | undefined;
  /** The port that it uses without `PORT`. */
  readonly defaultPort?: number | undefined;
}

const filesMax = 50;
const fileBytesMax = 256 * 1024;

/** The text of `entry` and of the local modules that it imports. For a built file, that of its source in `src`. */
export function sourceOf(directory: string, entry: string): string {
  const stem = relative(directory, resolve(directory, entry)).replace(/\.[cm]?js$/, '');
  const unbuilt = stem.replace(/^(?:dist|build|lib|out)\/(?:src\/)?/, '');
  const first = [entry, join('src', unbuilt), unbuilt].flatMap((path) => moduleAt(resolve(directory, path)));
  const files = new Set(first.slice(0, 1));
  const texts: string[] = [];
  for (const file of files) {
    const text = textOf(file);
    if (texts.push(text) === filesMax) break;
    for (const [, path = ''] of text.matchAll(/\b(?:from|import|require)[ (]{0,2}['"](\.[^'"\n]*)['"]/g)) {
      for (const imported of moduleAt(resolve(dirname(file), path)).slice(0, 1)) files.add(imported);
    }
  }
  return texts.join('\n').replaceAll(/^[ \t]*(?:\/\/|#).*$/gm, '');
}

function moduleAt(path: string): readonly string[] {
  const stem = path.replace(/\.js$/, '');
  const candidates = [path, ...['.js', '.ts', '/index.js', '/index.ts'].map((end) => stem + end)];
  return candidates.filter((file) => {
    try {
      const stats = statSync(file);
      return stats.isFile() && stats.size <= fileBytesMax;
    } catch {
      return false;
    }
  });
}

/** `process.env.PORT`, `const { PORT } = process.env`, `os.getenv("PORT")`, `config.get('PORT')`. */
const readsPort = /\benv\??\.PORT\b|['"]PORT['"]|\$\{?PORT\b|\{[^{}]{0,500}\bPORT\b[^{}]{0,500}\}\s*=/;
/** `PORT || 3000`, `PORT, 10) ?? '3000'`, `"PORT", 5000)`, `{ PORT = 3000 }`. */
const withDefault =
  /\bPORT\b(?:[^\n;|?]{0,20}(?:\|\||\?\?|\bor\b)|['"],(?: default=)?| ?=)\s*['"]?(\d{2,5})\b/;
const listenCall = /\b(?:listen|serve|run)\(\s*(?:[^()]{0,80}\bport\s*[:=]\s*([^,)}\n]+)|([^,)\n]+))/g;

/** `env`: the variables of the program, which may take its port from another one than `PORT`. */
export function listeningIn(source: string, env: Readonly<Record<string, string>> = {}): Listening {
  if (readsPort.test(source)) return { port: 'PORT', defaultPort: portFrom(withDefault.exec(source)?.[1]) };
  for (const [call, named, first = ''] of source.matchAll(listenCall)) {
    if (named === undefined && !call.startsWith('listen')) continue;
    const given = (named ?? first).trim();
    const assigned = /^\w+$/.test(given)
      ? new RegExp(`\\b${given}(?:: number)? ?= ?([^;\\n]+)`).exec(source)
      : null;
    const expression = assigned?.[1] ?? given;
    const variable = /\benv(?:\.|\[['"])(\w+)/.exec(expression)?.[1] ?? '';
    const port = portFrom(env[variable] ?? /(?:^|[|?] ?)['"]?(\d{2,5})\b/.exec(expression)?.[1]);
    if (port !== undefined) return { port };
  }
  return { port: /\b(?:listen|serve)\s*\(/.test(source) ? 'PORT' : undefined };
}

/** What the options in a command line say: `--port 3000`, `-p $PORT`, `--bind 0.0.0.0:8000`. */
export function listeningOf(line: string): Listening {
  const [uses, fallback] = /\$\{?PORT\b(?::?-(\d+))?/.exec(line) ?? [];
  if (uses !== undefined) return { port: 'PORT', defaultPort: portFrom(fallback) };
  const option =
    /(?:(?:^|\s)PORT=|(?:--(?:server\.)?port|\s-p|--listen|\s-l|runserver|http\.server)[ =])(\d{2,5})\b(?!\.)/;
  const address = /(?:--bind|\s-b|\s-S|--listen|runserver)[ =]\S*:(\d{2,5})\b/;
  return { port: portFrom((option.exec(line) ?? address.exec(line))?.[1]) };
}

/** Undefined for anything but the number of a port. */
export function portFrom(value: unknown): number | undefined {
  const port = Number(value);
  return Number.isInteger(port) && port >= 1 && port <= 65_535 ? port : undefined;
}
