// Hands each call of `node:fs` on a share to that share's deputy (H5 of shares.ts). To the agent, every share then acts like a soft mount.
//
// It intercepts them all, since any path may lead into a share, and a single forgotten call could stop the node.
// A file that a deputy has opened has a number that only these functions know. No child process or stream can use it.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Interceptor } from '../../src/platform/fs/interception.ts';
import type { Entry } from './deputy-channel.ts';
import type { Deputy } from './deputy.ts';
import { directly, isDirect } from './direct-calls.ts';
import { patienceMs } from './sentinel.ts';
import { deputyAt, knowsShares, reach, sharesAround, sharesAroundReached, silenceError } from './shares.ts';

/** A busy disk needs long for this, each time. */
const flushPatienceMs = 8_000;

/** These do not follow a link at the end of a path. */
const direct = 'lchown link lstat lutimes mkdir mkdtemp readlink rename rm rmdir symlink unlink'.split(' ');
const withTwoPaths = new Set(['copyFile', 'link', 'rename']);

interface Route {
  readonly deputy: Deputy;
  /** For messages. */
  readonly point: string;
}

/** The files that deputies have open, by the numbers that the agent has for them. */
const files = new Map<number, Route & { readonly file: number }>();
const firstNumber = 2 ** 30;
const handlePattern = /^(\/proc\/self\/fd(?:info)?\/)(\d+)/;

const statsPrototypes = [false, true].map(
  (bigint) => Object.getPrototypeOf(fs.statSync('/', { bigint })) as object,
);

/** A share with `agentDirectory` is left out. The agent cannot work without that, and passes its files to other programs. */
export const delegateShareCalls =
  (agentDirectory: string): Interceptor =>
  (name, args) => {
    if (isDirect() || (!knowsShares() && files.size === 0)) return undefined;
    const route = directly(() => findRoute(name, args, agentDirectory));
    return route && (() => delegate(route, name, args));
  };

/** The positions of the arguments that name files. */
const targetsOf = (name: string): readonly number[] =>
  name === 'symlink' ? [1] : withTwoPaths.has(name) ? [0, 1] : [0];

function findRoute(name: string, args: readonly unknown[], agentDirectory: string): Route | undefined {
  const targets = targetsOf(name).map((at) => args[at]);
  const open = targets.map((target) => files.get(numberIn(target))).find((one) => one !== undefined);
  if (open !== undefined) return open;
  for (const target of targets) {
    const path = isPath(target) ? target.toString() : undefined;
    if (path === undefined || /^\/(proc|sys)\//.test(path)) continue;
    const reached = direct.includes(name) ? join(reach(dirname(path)), basename(path)) : reach(path);
    const point = sharesAroundReached(reached).at(-1);
    if (point === undefined || sharesAround(agentDirectory).includes(point)) continue;
    const deputy = deputyAt(point);
    if (deputy !== undefined) return { deputy, point };
  }
  return undefined;
}

const isPath = (value: unknown): value is string | Buffer =>
  typeof value === 'string' || Buffer.isBuffer(value);

/** The number of the open file that `target` is, or that its path starts with. */
const numberIn = (target: unknown): number =>
  isPath(target) ? Number(handlePattern.exec(target.toString())?.[2]) : Number(target);

/** `target` as the deputy knows it. */
function translate(target: unknown): unknown {
  const open = files.get(numberIn(target));
  if (open === undefined || !isPath(target)) return open?.file ?? target;
  const text = Buffer.from(target).toString('latin1');
  return Buffer.from(text.replace(handlePattern, `$1${open.file}`), 'latin1');
}

function delegate(route: Route, name: string, args: readonly unknown[]): unknown {
  const sent = args.map((one, at) => (targetsOf(name).includes(at) ? translate(one) : one));
  if (name === 'close') files.delete(Number(args[0]));
  const { value, buffer } = ask(route, name, sent);
  if (name === 'read') (args[1] as Uint8Array).set(buffer as Uint8Array);
  if (name === 'open') return remember(route, value as number);
  if (name === 'opendir') return directoryOf(route, value as number);
  if (name === 'readdir')
    return (value as (string | Buffer | Entry)[]).map((one) => (isPath(one) ? one : direntOf(one)));
  if (!name.endsWith('stat') || value === undefined) return value;
  const stats = value as fs.Stats | fs.BigIntStats;
  return Object.setPrototypeOf(stats, statsPrototypes[Number(typeof stats.ino === 'bigint')] ?? null);
}

/** Closing never fails: a deputy that has abandoned a call exits with all its files. */
function ask(
  { deputy, point }: Route,
  name: string,
  args: readonly unknown[],
): { readonly value?: unknown; readonly buffer?: unknown } {
  const limitMs = name === 'fsync' || name === 'fdatasync' ? flushPatienceMs : patienceMs;
  const reply = directly(() => deputy.ask({ name, args }, limitMs));
  if (reply === undefined && name.startsWith('close')) return {};
  if (reply === undefined) throw silenceError(point);
  if ('error' in reply) throw Object.assign(new Error(reply.error.message), reply.error);
  return reply;
}

function remember(route: Route, file: number): number {
  let number = firstNumber;
  while (files.has(number)) number += 1;
  files.set(number, { ...route, file });
  return number;
}

const direntOf = ({ name, type }: Entry): fs.Dirent => Reflect.construct(fs.Dirent, [name, type]);

const directoryOf = (route: Route, handle: number): Pick<fs.Dir, 'readSync' | 'closeSync'> => ({
  readSync() {
    const entry = ask(route, 'readEntry', [handle]).value as Entry | null;
    return entry && direntOf(entry);
  },
  closeSync: () => void ask(route, 'closeDirectory', [handle]),
});
