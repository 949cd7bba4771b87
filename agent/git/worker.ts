// Performs the leader's git calls, a few at a time. The leader bounds how many of them wait.

import type { ArchiveClient } from '../../src/client/archives.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { limitConcurrency } from '../../src/lib/limit-concurrency.ts';
import type { Log } from '../../src/lib/log.ts';
import {
  type GitCall,
  gitCallLimits,
  type GitResponse,
  gitResultSchemas,
} from '../../src/protocol/agent/git.ts';
import { within } from '../deadline.ts';
import { gitLimits } from './limits.ts';
import { prepareCommit } from './prepare.ts';
import { askRemote, type CallContext, type RemoteResult } from './remote.ts';
import { Sandbox } from './sandbox.ts';
import { RequestSlots } from './slots.ts';

interface GitWorkerOptions extends Pick<CallContext, 'directory' | 'mustIsolate'> {
  readonly archives: Pick<ArchiveClient, 'upload'>;
  readonly log: Log;
}

export class GitWorker {
  readonly #options: GitWorkerOptions;
  /** Separate, so that a large repository does not delay the polls. */
  readonly #preparations = limitConcurrency(gitLimits.preparationsMax);
  readonly #requests = new RequestSlots();
  #sandbox: Sandbox | undefined;

  constructor(options: GitWorkerOptions) {
    this.#options = options;
  }

  /** Resolves after the processes and files of the call are gone. */
  async perform(call: GitCall, session: AbortSignal): Promise<GitResponse> {
    const ms = gitCallLimits.timeoutMs[call.type];
    const problem = new Error(`${call.remote.url} timed out after ${ms / 1_000} s`);
    try {
      return responseTo(call, await within(session, ms, problem, (signal) => this.#run(call, signal)));
    } catch (error) {
      return responseTo(call, { kind: 'failed', message: messageOf(error) });
    }
  }

  async #run(call: GitCall, signal: AbortSignal): Promise<RemoteResult> {
    this.#sandbox ??= await Sandbox.open(this.#options);
    const context = { ...this.#options, sandbox: this.#sandbox, signal };
    if (call.type === 'git.prepare') return this.#preparations(() => prepareCommit(call, context));
    return this.#requests.run(`${call.type} ${call.remote.url}`, () => askRemote(call, context));
  }
}

/** Throws for a result over which the leader would close the session. */
function responseTo({ type }: GitCall, raw: RemoteResult): GitResponse {
  const result = 'message' in raw ? { ...raw, message: printable(raw.message) } : raw;
  if (Buffer.byteLength(JSON.stringify(result)) > gitLimits.resultBytesMax)
    throw new Error('the result is too large');
  return { result: gitResultSchemas[type].parse(result) };
}

/** Servers and repositories write parts of messages, which end up in terminals. */
const printable = (text: string): string =>
  text.slice(0, gitCallLimits.messageCharsMax).replaceAll(/(?!\n)[\p{Cc}\p{Cs}]/gu, ' ');
