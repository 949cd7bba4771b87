// Images on this node: each is fetched once for all replicas that wait for it, with its progress in their logs.

import type { Readable } from 'node:stream';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { mebibytes } from '../../src/protocol/quantity.ts';
import type { Assigned } from '../../src/protocol/agent.ts';
import type { SecretOpening } from '../secrets/opening.ts';
import { type Engine, EngineGone, isStatus } from './engine.ts';
import { parseImageName } from './image-name.ts';
import { callWithSecrets } from './secret-call.ts';

/** What the engine says of an image. */
export interface ImageFacts {
  readonly Config?: {
    readonly WorkingDir?: string;
    readonly Entrypoint?: readonly string[] | null;
    readonly Cmd?: readonly string[] | null;
  } | null;
}

/** A replica that waits for its image. */
export interface Waiting {
  readonly assigned: Assigned;
  readonly isWanted: () => boolean;
  /** Tells the readers of its log. */
  readonly note: (text: string) => void;
  /** The engine has reported something about the pull. */
  readonly onProgress: () => void;
}

interface Pull {
  readonly waiting: Set<Waiting>;
  /** Resolves with why it failed. */
  readonly done: Promise<string | undefined>;
  readonly cancel: AbortController;
}

/** One line of the engine's answer. */
interface Progress {
  readonly id?: string;
  readonly error?: string;
  readonly progressDetail?: { readonly current?: number; readonly total?: number };
}

/** Between two looks whether somebody still waits, in milliseconds. */
const wantedMs = 200;

export class Images {
  readonly #engine: Engine;
  readonly #secrets: SecretOpening;
  readonly #pulls = new Map<string, Pull>();

  constructor(engine: Engine, secrets: SecretOpening) {
    this.#engine = engine;
    this.#secrets = secrets;
  }

  /** Undefined if the node does not have it. Throws EngineError or EngineGone. */
  async find(image: string): Promise<ImageFacts | undefined> {
    try {
      return await this.#engine.ask<ImageFacts>({ path: `/images/${encodeURIComponent(image)}/json` });
    } catch (error) {
      if (isStatus(error, 404)) return undefined;
      throw error;
    }
  }

  /** Brings the image of a replica to this node, as its `pull` says. Answers why that failed, in a sentence. */
  async obtain(replica: Waiting): Promise<string | undefined> {
    const { image = '', container } = replica.assigned.workload;
    const isHere = (await this.find(image)) !== undefined;
    if (container?.pull === 'never') {
      return isHere ? undefined : `this node does not have the image ${image}, and container.pull is never`;
    }
    if (isHere && container?.pull !== 'always') return undefined;
    const failure = await this.#join(replica, image);
    if (failure === undefined || !isHere || !replica.isWanted()) return failure;
    replica.note(`${failure}; it starts with the one that this node has`);
    return undefined;
  }

  async #join(replica: Waiting, image: string): Promise<string | undefined> {
    const { container, usedSecrets } = replica.assigned.workload;
    const { credentials = '' } = container ?? {};
    const key = JSON.stringify([image, credentials, usedSecrets?.versions[credentials]]);
    const pull = this.#pulls.get(key) ?? this.#begin(key, replica.assigned, image);
    replica.note(`${pull.waiting.size === 0 ? 'fetches' : 'waits for'} the image ${image}`);
    pull.waiting.add(replica);
    let look: NodeJS.Timeout | undefined;
    const unwanted = new Promise<string>((resolve) => {
      look = setInterval(() => {
        if (!replica.isWanted()) resolve(`the image ${image} is not needed any more`);
      }, wantedMs);
    });
    try {
      return await Promise.race([pull.done, unwanted]);
    } finally {
      clearInterval(look);
      pull.waiting.delete(replica);
      if (pull.waiting.size === 0) pull.cancel.abort();
    }
  }

  #begin(key: string, assigned: Assigned, image: string): Pull {
    const waiting = new Set<Waiting>();
    const cancel = new AbortController();
    const note = (text: string): void => {
      for (const one of waiting) one.note(text);
    };
    const onProgress = (): void => {
      for (const one of waiting) one.onProgress();
    };
    const done = this.#pull({ assigned, image, note, onProgress, signal: cancel.signal });
    const pull = { waiting, done, cancel };
    this.#pulls.set(key, pull);
    const forget = (): void => void (this.#pulls.get(key) === pull && this.#pulls.delete(key));
    cancel.signal.addEventListener('abort', forget);
    void done.then(forget);
    return pull;
  }

  async #pull(pull: {
    readonly assigned: Assigned;
    readonly image: string;
    readonly note: (text: string) => void;
    readonly onProgress: () => void;
    readonly signal: AbortSignal;
  }): Promise<string | undefined> {
    const { assigned, image, note, onProgress, signal } = pull;
    const since = performance.now();
    try {
      const answer = await this.#ask(assigned, image, signal);
      const failure = await followPull(answer, onProgress, (text) =>
        note(`fetches the image ${image}: ${text}`),
      );
      if (failure !== undefined) return explain(failure, assigned, image);
      note(`has the image ${image} after ${Math.ceil((performance.now() - since) / 1_000)} s`);
      return undefined;
    } catch (error) {
      return error instanceof EngineGone ? error.message : explain(messageOf(error), assigned, image);
    }
  }

  #ask(assigned: Assigned, image: string, signal: AbortSignal): Promise<Readable> {
    const { name, version } = parseImageName(image);
    const path = `/images/create?fromImage=${encodeURIComponent(name)}&tag=${encodeURIComponent(version)}`;
    const credentials = assigned.workload.container?.credentials;
    const opening = credentials === undefined ? undefined : this.#secrets.writeRequest(assigned);
    if (credentials === undefined || opening === undefined) {
      return this.#engine.open({ method: 'POST', path, signal, timeoutMs: limits.imageAnswerMs });
    }
    return callWithSecrets({ kind: 'pull', socket: this.#engine.socket, opening, path, credentials }, signal);
  }
}

/** Reads the engine's answer to its end. Resolves with the error in it. */
async function followPull(
  answer: Readable,
  onProgress: () => void,
  note: (text: string) => void,
): Promise<string | undefined> {
  const layers = new Map<string, { readonly current: number; readonly total: number }>();
  let toldMs = performance.now();
  let rest = '';
  let failure: string | undefined;
  const take = (line: string): void => {
    if (line.trim() === '') return;
    const { id = '', error, progressDetail } = JSON.parse(line) as Progress;
    failure ??= error;
    const { current = 0, total = 0 } = progressDetail ?? {};
    if (total > 0) layers.set(id, { current, total });
    if (layers.size === 0 || performance.now() - toldMs < limits.imageNoteMs) return;
    toldMs = performance.now();
    const sum = (of: 'current' | 'total'): number =>
      [...layers.values()].reduce((bytes, layer) => bytes + layer[of], 0);
    note(`${mebibytes(sum('current'))} of ${mebibytes(sum('total'))}`);
  };
  for await (const piece of answer) {
    onProgress();
    const lines = (rest + String(piece)).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) take(line);
  }
  take(rest);
  return failure;
}

/** From the words of engines and registries to the remedy. */
function explain(message: string, { workload }: Assigned, image: string): string {
  const credentials = workload.container?.credentials;
  const is = (pattern: RegExp): boolean => pattern.test(message);
  if (is(/no space left|disk quota/i)) {
    return `there is no room on this node for the image ${image}: remove what is not needed, as with \`docker image prune\``;
  }
  if (is(/unauthorized|authentication required|access to the resource is denied|denied:|forbidden/i)) {
    return credentials === undefined
      ? `the registry does not give out the image ${image}: check its name, or name a secret with USER:PASSWORD in container.credentials`
      : `the registry refuses the secret ${credentials} for the image ${image}: ${message}`;
  }
  if (is(/manifest unknown|not found|name unknown|no such image|does not exist/i)) {
    return `there is no image ${image}: check its name and its tag (${message})`;
  }
  return `the image ${image} cannot be fetched: ${message}`;
}
