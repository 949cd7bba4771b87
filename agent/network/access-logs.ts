// The proxy's access logs in the agent's directory (src/proxy/access-log.ts). They are limited in size, and read like replica
// logs.

import { appendFileSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Log } from '../../src/lib/log.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { accessLogDirectory, accessLogOf } from '../../src/protocol/agent/access-logs.ts';
import { agentLimits } from '../limits.ts';
import { LogFile } from '../logs/file.ts';

/** Interval for polling all files. */
const pollMs = 5_000;

export class AccessLogs {
  readonly #directory: string;
  readonly #log: Log;
  readonly #files = new Map<string, LogFile>();
  #timer: NodeJS.Timeout | undefined;
  #hasFailed = false;

  /** `directory`: the agent's. */
  constructor(directory: string, log: Log) {
    this.#directory = directory;
    this.#log = log;
  }

  start(): void {
    this.#timer = setInterval(() => this.#poll(), pollMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Polled, so it has the newest lines. The file may not exist yet. */
  of(service: string): LogFile {
    const file =
      this.#files.get(service) ??
      new LogFile(accessLogOf(this.#directory, service), agentLimits.logFileBytesMax);
    this.#files.set(service, file);
    file.poll(Date.now());
    return file;
  }

  /** For a proxy that cannot open the directory. On a full disk, the lines are lost. */
  append(service: string, lines: string): void {
    try {
      mkdirSync(join(this.#directory, accessLogDirectory), { recursive: true, mode: 0o700 });
      appendFileSync(accessLogOf(this.#directory, service), lines, { mode: 0o600 });
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#log({ error: messageOf(error) }, 'access logs cannot be written');
      this.#hasFailed = true;
    }
  }

  #poll(): void {
    try {
      const folder = join(this.#directory, accessLogDirectory);
      for (const name of namesIn(folder)) {
        const service = /^(.+)\.log$/.exec(name)?.[1];
        if (service === undefined) continue;
        const path = join(folder, name);
        if (Date.now() - statSync(path).mtimeMs <= limits.logPreviousMs) this.of(service);
        else {
          this.#files.delete(service);
          for (const file of [path, `${path}.times`]) rmSync(file, { force: true });
        }
      }
    } catch (error) {
      this.#log({ error: messageOf(error) }, 'cannot shorten the access logs');
    }
  }
}
