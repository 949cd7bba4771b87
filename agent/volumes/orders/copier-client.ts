// The agent's client of the copier process. It caches the state that the copier last reported, and serves the
// copier's calls, such as those that pause services. Readers use `borrow` to access this node's copies.

import { randomUUID } from 'node:crypto';
import { dirname } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import { Notes } from '../copier/notes.ts';
import { readRecord } from '../copier/records.ts';
import type { Pause } from '../copier/writers.ts';
import { unlessUnreadable } from '../directories.ts';
import { VolumeLayout } from '../layout.ts';
import type { Pausing } from '../pausing/pausing.ts';
import type { AgentCalls, CopierState } from '../replication/calls.ts';
import type { Work } from '../replication/jobs.ts';
import { CopierProcess, type CopierProcessOptions } from './copier-process.ts';
import type { HeldGeneration, LoanTerms } from './extension.ts';

interface CopierClientOptions extends Omit<CopierProcessOptions, 'handlers' | 'onExit'> {
  readonly pausing: Pick<Pausing, 'writersOf' | 'resumeAll'>;
  readonly onChange: () => void;
  /**
   * Takes the place of `onChange` after a report of regular copies. `names`: the volumes that have a new
   * generation.
   */
  readonly onCopied: (names: readonly string[]) => void;
}

type Reader = (held: readonly HeldGeneration[], signal: AbortSignal) => Promise<void>;

export class CopierClient {
  readonly process: CopierProcess;
  /** Undefined until a copier has reported or exited. */
  state: CopierState | undefined;
  /** Why the last copier died, until the next one has reported. */
  problem: string | undefined;
  readonly #options: CopierClientOptions;
  readonly #pauses = new Map<string, Pause>();
  readonly #readers = new Map<string, Reader>();

  constructor(options: CopierClientOptions) {
    this.#options = options;
    this.process = new CopierProcess({
      ...options,
      handlers: this.#handlers(),
      onExit: (problem) => this.#onExit(problem),
    });
  }

  /** Runs `read` with this node's copies; `CopierCalls` has the terms. */
  async borrow<Result>(
    terms: 'hold' | 'take',
    volumes: readonly VolumeId[],
    work: (Work & LoanTerms) | undefined,
    read: (held: readonly HeldGeneration[], signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const id = randomUUID();
    let reading: Promise<Result> | undefined;
    this.#readers.set(id, async (held, signal) => void (await (reading = read(held, signal))));
    try {
      const loan = { id, volumes, isExclusive: work?.isExclusive === true, reader: work?.reader };
      await this.process.call(terms, loan, work);
      return await present(reading, 'the copier calls the reader before it returns');
    } finally {
      this.#readers.delete(id);
      await reading?.catch(() => {});
    }
  }

  /**
   * Restarts the copier and drops its reported state, because the directories that it describes have changed.
   */
  forget(): void {
    this.process.restart();
    this.state = undefined;
    this.problem = undefined;
  }

  #handlers(): AgentCalls {
    const { pausing, log } = this.#options;
    return {
      state: (state) => this.#onState(state),
      log: ({ fields, message }) => log(fields, message),
      read: ({ id, held }, { signal }) => present(this.#readers.get(id), 'a hold has a reader')(held, signal),
      mappedInodes: async (volumes) => [...(await pausing.writersOf(volumes).mappedInodes())].map(String),
      openInodes: async (volume) => [...(await pausing.writersOf([volume]).openInodes(volume))].map(String),
      pause: async ({ volumes, maxMs }, { signal }) => {
        const pause = await pausing.writersOf(volumes).pause(maxMs);
        const id = randomUUID();
        if (signal.aborted) await pause.resume();
        else this.#pauses.set(id, pause);
        return id;
      },
      resume: async (id) => {
        const pause = this.#pauses.get(id);
        this.#pauses.delete(id);
        return (await pause?.resume()) ?? { isWhole: false, milliseconds: 0 };
      },
    };
  }

  /**
   * Caches a report. The copier saves only occasionally that a copy is still current, so a restarted one may
   * report an earlier time for the same generation. The cached time is then kept.
   */
  #onState(state: CopierState): void {
    const copies = state.copies.map((copy) => {
      const known = this.state?.copies.find(({ uid }) => uid === copy.uid);
      const isSame = known !== undefined && compareGenerations(known.generation, copy.generation) === 0;
      if (!isSame || copy.uptimeMs !== undefined) return copy;
      return known.uptimeMs !== undefined || known.generation.time > copy.generation.time ? known : copy;
    });
    const last = this.problem === undefined ? this.state : undefined;
    this.state = { ...state, copies };
    this.problem = undefined;
    if (last === undefined || stablePartOf(last) !== stablePartOf(state)) return this.#options.onChange();
    const sent = state.directories.filter(
      ({ pause }, at) => pause?.time !== last.directories[at]?.pause?.time,
    );
    const received = copies.filter(
      ({ generation }, at) => generation.number !== last.copies[at]?.generation.number,
    );
    this.#options.onCopied([...sent, ...received].map(({ name }) => name));
  }

  #onExit(problem: string | undefined): void {
    this.#pauses.clear();
    this.#options.pausing.resumeAll();
    const { copies = recordedCopies(this.#options), directories = [], notices = [] } = this.state ?? {};
    this.state = copies && { copies, directories, progress: [], warnings: [], notices };
    this.problem = problem;
    this.#options.onChange();
  }
}

/** The part of a state that regular copies leave as it is. */
const stablePartOf = ({
  copies,
  directories,
  progress: _progress,
  compared: _compared,
  ...rest
}: CopierState): string =>
  JSON.stringify([
    rest,
    copies.map(({ uid, generation }) => [uid, generation.epoch]),
    directories.map(({ uid, epoch, sizeBytes }) => [uid, epoch, sizeBytes === undefined]),
  ]);

/**
 * Reads the copies from disk, after a copier has died before its first report. Without them, a failover would
 * not consider this node.
 */
function recordedCopies({ directory, disks }: CopierClientOptions): CopierState['copies'] | undefined {
  const layout = new VolumeLayout(directory, undefined, disks);
  try {
    const notes = new Notes(layout.pathOf('copies'));
    return layout.entriesOf('copies').flatMap((uid) => {
      const stored = unlessUnreadable(() => readRecord(dirname(layout.pathOf('copies', uid)), uid));
      if (stored === undefined) return [];
      const { name, whole } = notes.dated(stored);
      return whole === undefined ? [] : { name, uid, generation: whole.generation };
    });
  } catch {
    return undefined; // Out of memory or descriptors. The next exit tries again.
  }
}
