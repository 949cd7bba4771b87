// The process that looks names up: `dns.lookup` where a silent name server holds up nothing else.
// Why a process: worker threads share the thread pool that also serves files, and `dns.resolve`, which does without that pool, knows
// neither /etc/hosts nor mDNS nor anything else in nsswitch.conf, by which machines at home find each other.
//
// L1. It runs only while there are names to look up, and `limits.lookupIdleMs` longer: links that stand need none.
// L2. A lookup that has no end within `limits.lookupMs` ends the process; what else was asked fails, too, and is asked again by
//     whatever needs it.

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

  /** Asks the system for the addresses of `name`; not again before it has answered. */
  ask(name: string): Promise<readonly LookupAddress[]> {
    clearTimeout(this.#idle);
    return new Promise((resolve, reject) => {
      const child = (this.#child ??= this.#start());
      const deadline = setTimeout(() => this.close(), resolverLimits.lookupMs).unref(); // L2
      this.#questions.set(name, { resolve, reject, deadline });
      child.ref(); // A process that waits for nothing but an address does not end.
      child.send(name, (error) => {
        if (error !== null && child === this.#child) this.#onEnd(child);
      });
    });
  }

  /** Ends the process and what is asked of it. The next question starts another one. */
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
    child.on('message', (answer) => this.#onAnswer(answer as LookupReply));
    child.once('error', () => this.#onEnd(child));
    child.once('exit', () => this.#onEnd(child));
    child.channel?.unref();
    return child;
  }

  #onAnswer(answer: LookupReply): void {
    const question = this.#questions.get(answer.name);
    if (question === undefined) return;
    clearTimeout(question.deadline);
    this.#questions.delete(answer.name);
    if ('code' in answer) question.reject(lookupError(answer.code, answer.name));
    else question.resolve(answer.addresses);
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
