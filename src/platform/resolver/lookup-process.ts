// Runs `dns.lookup` in a child process, where an unresponsive DNS server blocks nothing else. Worker threads share the thread
// pool with file I/O, and `dns.resolve` ignores /etc/hosts, mDNS and the rest of nsswitch.conf, on which home networks rely.
//
// L1. The process runs only during lookups and for `lookupIdleMs` after them. Established links need none.
// L2. A lookup that exceeds `lookupMs` kills the process. Other pending lookups fail, too, and their callers retry.

import { fork, type ChildProcess } from 'node:child_process';
import type { LookupAddress } from 'node:dns';
import { helperPath } from '../helper-programs.ts';
import { resolverLimits } from './limits.ts';
import { lookupError } from './resolver.ts';

export type LookupReply =
  | { readonly name: string; readonly addresses: readonly LookupAddress[] }
  | { readonly name: string; readonly code: string };

interface Question {
  readonly resolve: (addresses: readonly LookupAddress[]) => void;
  readonly reject: (error: Error) => void;
  readonly deadline: NodeJS.Timeout;
}

export class LookupProcess {
  #child: ChildProcess | undefined;
  readonly #questions = new Map<string, Question>();
  #idle: NodeJS.Timeout | undefined;

  /** Looks up `name`. Do not call it again for that name before it settles. */
  ask(name: string): Promise<readonly LookupAddress[]> {
    clearTimeout(this.#idle);
    return new Promise((resolve, reject) => {
      const child = (this.#child ??= this.#start());
      const deadline = setTimeout(() => this.close(), resolverLimits.lookupMs).unref(); // L2
      this.#questions.set(name, { resolve, reject, deadline });
      child.ref(); // Keeps the parent alive while it waits only for an address.
      child.send(name, (error) => {
        if (error !== null && child === this.#child) this.#onEnd(child);
      });
    });
  }

  /** Kills the process and fails pending lookups. The next lookup starts another. */
  close(): void {
    clearTimeout(this.#idle);
    const child = this.#child;
    if (child === undefined) return;
    child.kill('SIGKILL');
    this.#onEnd(child);
  }

  #start(): ChildProcess {
    const child = fork(helperPath('nameLookup'), {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      // libuv gives lookups half of its threads.
      env: {
        ...process.env,
        UV_THREADPOOL_SIZE: String(resolverLimits.lookupsMax * 2),
        MALLOC_ARENA_MAX: '1',
      },
      execArgv: ['--max-semi-space-size=1', '--max-old-space-size=32'],
    });
    child.on('message', (response) => this.#onAnswer(response as LookupReply));
    child.once('error', () => this.#onEnd(child));
    child.once('exit', () => this.#onEnd(child));
    child.channel?.unref();
    return child;
  }

  #onAnswer(response: LookupReply): void {
    const question = this.#questions.get(response.name);
    if (question === undefined) return;
    clearTimeout(question.deadline);
    this.#questions.delete(response.name);
    if ('code' in response) question.reject(lookupError(response.code, response.name));
    else question.resolve(response.addresses);
    if (this.#questions.size > 0) return;
    this.#child?.unref();
    this.#idle = setTimeout(() => this.close(), resolverLimits.lookupIdleMs).unref(); // L1
  }

  #onEnd(child: ChildProcess): void {
    if (child !== this.#child) return;
    this.#child = undefined;
    const questions = [...this.#questions];
    this.#questions.clear();
    for (const [name, { reject, deadline }] of questions) {
      clearTimeout(deadline);
      reject(lookupError('EAI_AGAIN', name));
    }
  }
}
