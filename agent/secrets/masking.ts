// Masks a replica's secrets and passwords in what the agent reports about it. Reports reach the Raft log, events, backups and alerts.
//
// K1. The agent has secrets only in sealed form (opening.ts), so a short process does the masking. One runs at a time, and only for a new text
//     of a replica that has any.
// K2. The reports of a replica keep their order: the leader ignores one that was overtaken. Of more than `waitingMax`, the oldest are dropped.
// K3. Text that cannot be masked is withheld.

import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Log } from '../../src/lib/log.ts';
import { fileNameOfCredentials } from '../../src/platform/pki/credentials.ts';
import { callHelper } from '../../src/platform/process/call-helper.ts';
import { quickTool } from '../../src/platform/process/run.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Ended } from '../hooks/actions.ts';
import { agentLimits } from '../limits.ts';
import type { Status } from '../replicas/status.ts';
import type { NamedSecret, SecretOpening } from './opening.ts';
import { needsMasking, plainPasswordsOf } from './plain-values.ts';
import { publicTextsOf } from './public-texts.ts';

/** For masker-main.ts, which responds with the masked texts, or with null if it cannot open the secrets. */
export interface MaskingRequest {
  /** The file with the agent's key. */
  readonly credentials: string;
  readonly secrets: readonly NamedSecret[];
  /** Those that are not stored as secrets. An agent of the previous release sends none. */
  readonly passwords?: readonly string[];
  readonly texts: readonly string[];
  readonly publicTexts: readonly string[];
}

const waitingMax = 16;
const timeoutMs = 60_000;
/** Replicas whose last message is remembered. */
const rememberedMax = 256;
const withheld = '(withheld, because its secrets could not be masked; see `orion logs`)';

export class Masking {
  readonly #credentials: string;
  readonly #opening: SecretOpening;
  readonly #log: Log;
  /** By assignment. */
  readonly #waiting = new Map<string, Status[]>();
  readonly #last = new Map<string, { readonly message: string; readonly masked: string }>();
  #turn: Promise<unknown> = Promise.resolve();

  /** `directory` is the agent's. */
  constructor(directory: string, opening: SecretOpening, log: Log) {
    this.#opening = opening;
    this.#credentials = join(directory, fileNameOfCredentials);
    this.#log = log;
  }

  /** Calls `send` at once if there is nothing to mask. `assigned` is undefined for a replica that is not on this node. */
  status(status: Status, assigned: Assigned | undefined, send: (status: Status) => void): void {
    const waiting = this.#waiting.get(status.assignmentId);
    if (waiting !== undefined) {
      if (waiting.push(status) > waitingMax) waiting.shift(); // K2
    } else if (status.message === undefined || assigned === undefined || !needsMasking(assigned))
      send(status);
    else void this.#drain([status], assigned, send);
  }

  async hookEnd(end: Ended, assigned: Assigned): Promise<Ended> {
    if (!needsMasking(assigned)) return end;
    const masked = await this.#mask([end.words, end.output], [assigned], limits.hookReportChars);
    // The words are the agent's own, about the manifest's actions.
    const [words = end.words, output = end.output === '' ? '' : withheld] = masked ?? [];
    return { ...end, words, output };
  }

  /** Masks a text that may have the output of a program of `assigned`. */
  async message(message: string, assigned: Assigned): Promise<string> {
    return needsMasking(assigned) ? this.#message(message, assigned) : message;
  }

  /** Masks lines of the log of `assigned`. */
  async output(text: string, assigned: Assigned): Promise<string> {
    if (!needsMasking(assigned) || text === '') return text;
    return (await this.#mask([text], [assigned], Infinity))?.[0] ?? withheld; // K3
  }

  /** Masks lines of several replicas with one process. Undefined if that fails (K3). */
  async lines(
    texts: readonly string[],
    replicas: readonly Assigned[],
  ): Promise<readonly string[] | undefined> {
    return (await this.#mask(texts, replicas, Infinity)) ?? undefined;
  }

  /** Resolves when the statuses so far were sent. */
  async flush(): Promise<void> {
    while (this.#waiting.size > 0) await this.#turn.then(() => new Promise(setImmediate));
  }

  async #drain(waiting: Status[], assigned: Assigned, send: (status: Status) => void): Promise<void> {
    this.#waiting.set(assigned.assignmentId, waiting);
    for (let status = waiting.shift(); status !== undefined; status = waiting.shift()) {
      const { message } = status;
      send(message === undefined ? status : { ...status, message: await this.#message(message, assigned) });
    }
    this.#waiting.delete(assigned.assignmentId);
  }

  async #message(message: string, assigned: Assigned): Promise<string> {
    const last = this.#last.get(assigned.assignmentId);
    if (last?.message === message) return last.masked;
    const texts = await this.#mask([message], [assigned], agentLimits.agentReportChars);
    // K3. Without its secrets, no replica starts and no engine gets them: the first line is then the agent's own, and says so.
    if (texts === null)
      return message.replace(/\n[^]*/, `\n${withheld}`).slice(0, agentLimits.agentReportChars);
    const [masked] = texts ?? [];
    if (masked === undefined) return withheld;
    if (this.#last.size >= rememberedMax) this.#last.clear();
    this.#last.set(assigned.assignmentId, { message, masked });
    return masked;
  }

  /** Null: the secrets cannot be opened. Undefined: the process failed. */
  #mask(
    texts: readonly string[],
    replicas: readonly Assigned[],
    charsMax: number,
  ): Promise<readonly string[] | null | undefined> {
    const sealed = replicas.flatMap(({ assignmentId, secrets = {} }) => [
      ...this.#opening.givenTo(assignmentId),
      ...Object.entries(secrets),
    ]);
    const names = replicas.flatMap(({ workload }) => Object.keys(workload.usedSecrets?.versions ?? {}));
    if (!names.every((name) => sealed.some(([known]) => known === name))) return Promise.resolve(null);
    const request: MaskingRequest = {
      credentials: this.#credentials,
      secrets: sealed,
      passwords: replicas.flatMap(({ workload }) => plainPasswordsOf(workload)),
      texts,
      publicTexts: replicas.flatMap(publicTextsOf),
    };
    const result = this.#turn
      .then(() => runMasker(request))
      .then((masked) => masked?.map((text) => text.slice(0, charsMax)) ?? null)
      .catch((error: unknown) => {
        this.#log({ assignment: replicas[0]?.assignmentId, error: messageOf(error) }, 'cannot mask secrets');
        return undefined;
      });
    this.#turn = result;
    return result;
  }
}

async function runMasker(request: MaskingRequest): Promise<readonly string[] | null> {
  const response = await callHelper('secretMasker', request, { ...quickTool, env: {}, cwd: '/', timeoutMs });
  return JSON.parse(response) as readonly string[] | null;
}
