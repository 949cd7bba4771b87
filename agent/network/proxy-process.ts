// Starts the process of a proxy, as the agent's user or that of `--proxy-as`.

import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import type { Socket } from 'node:net';
import { messageOf } from '../../src/lib/errors.ts';
import { quickTool, run } from '../../src/platform/process/run.ts';
import { watchdogVariable } from '../../src/platform/process/watchdog.ts';
import { adopterWord, proxyNodeFlags, type ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import { commandAs, type SystemUser } from '../users/users.ts';
import { proxyLogOf } from './proxy-socket.ts';

export interface ProxyCommand {
  readonly program: string;
  readonly user: SystemUser | undefined;
}

/** For a proxy that takes over from one of another user (takeover.ts). */
export interface Adoption {
  readonly channel: Socket;
  readonly greeting: readonly ToProxy[];
}

interface StartedProxy {
  /** Why it has failed; undefined if it has not. */
  readonly failure: () => string | undefined;
  /** The last line of its log, for messages. */
  readonly lastLine: () => string;
}

/** `path` is the proxy's socket. */
export function spawnProxy(command: ProxyCommand, path: string, adoption?: Adoption): StartedProxy {
  const logFile = proxyLogOf(path);
  const log = fs.openSync(logFile, 'a', 0o600);
  const begin = fs.fstatSync(log).size;
  const lastLine = (): string => lastLineOf(logFile, begin);
  let failure: string | undefined;
  try {
    const { file, args, env } = buildInvocation(command, adoption ? [path, adopterWord] : [path]);
    const child = spawn(file, args, {
      cwd: '/',
      env: adoption ? { ...env, NODE_CHANNEL_FD: '3' } : env,
      stdio: adoption ? ['pipe', log, log, adoption.channel] : ['ignore', log, log],
      detached: true,
    });
    child.stdin?.on('error', () => {}).end(JSON.stringify(adoption?.greeting));
    child.once('error', (error) => (failure = messageOf(error)));
    child.once('exit', (code, signal) => {
      if (code !== 0) failure = `it ended with ${signal ?? `code ${code}`}; ${lastLine()}`;
    });
    child.unref();
  } finally {
    adoption?.channel.destroy();
    fs.closeSync(log);
  }
  return { failure: () => failure, lastLine };
}

/** Runs the program without a socket, to test that it loads. Rejects if it does not. */
export async function tryProxy(command: ProxyCommand, timeoutMs: number): Promise<void> {
  const { file, args, env } = buildInvocation(command, []);
  await run([file, ...args], { ...quickTool, cwd: '/', env, timeoutMs });
}

function buildInvocation(
  { program, user }: ProxyCommand,
  words: readonly string[],
): { file: string; args: string[]; env: NodeJS.ProcessEnv } {
  const [file = '', ...args] = commandAs(user, [process.execPath, ...proxyNodeFlags, program, ...words]);
  if (user !== undefined) args.unshift('--bounding-set=-all,+net_bind_service');
  const { PATH, HOME, TZ, [watchdogVariable]: watchdog } = process.env;
  const env = { PATH, HOME: user?.home ?? HOME, TZ, [watchdogVariable]: watchdog };
  return { file, args, env: { ...env, MALLOC_ARENA_MAX: '1' } }; // glibc keeps freed memory for each thread.
}

/** The last line written from offset `begin` on, for messages. */
function lastLineOf(file: string, begin: number): string {
  let text = '';
  try {
    text = fs.readFileSync(file).subarray(begin).toString().trimEnd();
  } catch {
    // Another agent that left, or the system, has removed the file.
  }
  const line = text.slice(text.lastIndexOf('\n') + 1).slice(0, 200);
  return line === '' ? `see ${file}` : `it wrote last: ${line}`;
}
