// Merges the logs of all members of an app by time.
//
// M1. A member's next line is read only after its last one was yielded, so a slow reader holds one line of each.
// M2. While following, a silent member delays the lines of the others only briefly.

import type { OrionClient } from '../../../client/index.ts';
import type { LogsOptions } from '../../../client/logs.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import {
  type AppMember,
  type AppMembers,
  appNameOf,
  membersOf,
  serviceNameOfMember,
} from '../../../model/apps.ts';
import type { LogLine } from '../../../protocol/agent/logs.ts';
import { observe } from '../inspect/observe.ts';

/** Each member takes one of the leader's `limits.logStreamsMax` streams. */
const membersMax = 100;
/** How long lines wait for the first line of another member, and for a later one (M2). */
const firstLineMs = 1_000;
const nextLineMs = 100;

/** `source`: a service, or `job/NAME`. */
type MemberLine = LogLine & { readonly source: string };

interface Reporting {
  readonly say: (text: string) => void;
  /** The caller may not read the log of this member. The others continue. */
  readonly onForbidden: (source: string, error: OrionError) => void;
}

/** With `follow`, it also yields the lines of members that are added later, and never ends. */
export async function* appLogs(
  client: OrionClient,
  app: AppMembers,
  options: LogsOptions,
  { say, onForbidden }: Reporting,
): AsyncGenerator<MemberLine, void, undefined> {
  const done = new AbortController();
  const { signal } = done;
  const merge = new Merge(options.follow === true);
  // Jobs get no requests, and their log always has the earlier runs.
  const hasJobs = options.access !== true && options.previous !== true;
  const opened = new Set<string>();
  async function* linesOf(source: string, tail: number | undefined): AsyncGenerator<MemberLine, void> {
    try {
      for await (const line of client.logs(source, { ...options, tail, signal })) yield { source, ...line };
    } catch (error) {
      if (isOrionError(error, 'FORBIDDEN')) onForbidden(source, error);
      else if (!isOrionError(error, 'NOT_FOUND')) throw error; // The member was deleted.
    }
  }
  const open = (members: readonly AppMember[], tail: number | undefined): void => {
    for (const one of members.filter(({ kind }) => kind === 'Service' || hasJobs)) {
      const source = serviceNameOfMember(one);
      if (merge.has(source) || opened.has(one.metadata.uid)) continue;
      if (merge.size === membersMax)
        throw new OrionError('USAGE', `app/${app.name} has over ${membersMax} members: name one of them`);
      opened.add(one.metadata.uid);
      merge.add(source, linesOf(source, tail));
    }
  };
  const openLater = async (): Promise<void> => {
    for await (const objects of observe(client, ['Service', 'Job'], { signal, say })) {
      const members = [...objects.of('Service'), ...objects.of('Job')];
      open(
        members.filter((one) => appNameOf(one) === app.name),
        limits.logTailLinesMax,
      );
    }
  };
  try {
    open(membersOf(app), options.tail);
    if (options.follow === true) openLater().catch((error: unknown) => merge.fail(error));
    yield* merge.lines();
  } finally {
    done.abort();
  }
}

interface Stream {
  readonly lines: AsyncIterator<MemberLine, void>;
  /** Undefined while it is being read. */
  head: MemberLine | undefined;
  /** Until then, the other streams wait for its head. */
  awaitedUntilMs: number;
}

class Merge {
  readonly #follows: boolean;
  readonly #streams = new Map<string, Stream>();
  #failure: { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(follows: boolean) {
    this.#follows = follows;
  }

  get size(): number {
    return this.#streams.size;
  }

  has(source: string): boolean {
    return this.#streams.has(source);
  }

  add(source: string, lines: Stream['lines']): void {
    const stream = { lines, head: undefined, awaitedUntilMs: 0 };
    this.#streams.set(source, stream);
    void this.#read(source, stream, firstLineMs);
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake?.();
  }

  async *lines(): AsyncGenerator<MemberLine, void, undefined> {
    while (this.#failure === undefined) {
      if (!this.#follows && this.#streams.size === 0) return;
      let first: Stream | undefined;
      let untilMs = 0;
      for (const stream of this.#streams.values()) {
        if (stream.head === undefined) untilMs = Math.max(untilMs, stream.awaitedUntilMs);
        else if (first?.head === undefined || stream.head.time < first.head.time) first = stream;
      }
      const waitMs = untilMs - performance.now();
      if (first?.head === undefined) await this.#changed(Infinity);
      else if (waitMs > 0) await this.#changed(waitMs);
      else {
        const line = first.head;
        void this.#read(line.source, first, nextLineMs); // M1
        yield line;
      }
    }
    throw this.#failure.error;
  }

  async #read(source: string, stream: Stream, patienceMs: number): Promise<void> {
    stream.head = undefined;
    stream.awaitedUntilMs = this.#follows ? performance.now() + patienceMs : Infinity;
    try {
      const next = await stream.lines.next();
      if (next.done === true) this.#streams.delete(source);
      else stream.head = next.value;
      this.#wake?.();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Resolves when a read has ended, or after `timeoutMs`. */
  async #changed(timeoutMs: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      if (timeoutMs < Infinity) timer = setTimeout(resolve, timeoutMs);
    });
    clearTimeout(timer);
  }
}
