// Responds to the leader's requests about targets and repositories. They change no backup, and take no lock.

import { messageOf } from '../../src/lib/errors.ts';
import type { AgentDown, AgentUp } from '../../src/protocol/agent/agent.ts';
import { checkMs, snapshotsMax } from '../../src/protocol/agent/backup-orders.ts';
import type { LeaderClock } from '../volumes/clocks.ts';
import { openMs, within } from './deadline.ts';
import { sightTarget } from './identity.ts';
import { listSnapshots, openRepository } from './repository.ts';

type Request<Type> = Extract<AgentDown, { type: Type }>;

const errorOf = (error: unknown): string => messageOf(error).slice(0, 4_096);

export class BackupQueries {
  readonly #node: { readonly directory: string; readonly clock: LeaderClock };
  #session = new AbortController();

  /** `directory`: the agent's. */
  constructor(directory: string, clock: LeaderClock) {
    this.#node = { directory, clock };
  }

  async list({ requestId, repository }: Request<'backups.list'>): Promise<AgentUp> {
    const response = { type: 'backups.listed', requestId } as const;
    try {
      const listed = await within(
        this.#session.signal,
        openMs,
        'the repository could not be opened in time',
        async (signal) => listSnapshots(await openRepository(this.#node, repository, signal), signal),
      );
      const snapshots = (listed ?? [])
        .slice(0, snapshotsMax)
        .map(({ snapshot, time, uid, isSuccessor }) => ({ snapshot, time, uid, isSuccessor }));
      return { ...response, snapshots };
    } catch (error) {
      return { ...response, snapshots: [], error: errorOf(error) };
    }
  }

  async sight({ requestId, place, create }: Request<'backups.sight'>): Promise<AgentUp> {
    return {
      type: 'backups.sighted',
      requestId,
      sighting: await sightTarget(this.#node.directory, place, create),
    };
  }

  /** Backups go on meanwhile, and the leader holds back their retention. */
  async check({ requestId, repository, subset }: Request<'backups.check'>): Promise<AgentUp> {
    const response = { type: 'backups.checked', requestId } as const;
    const data = subset === undefined ? '--read-data' : `--read-data-subset=${subset.part}/${subset.parts}`;
    try {
      await within(this.#session.signal, checkMs, 'it did not end in time', async (signal) => {
        const open = await openRepository(this.#node, repository, signal);
        await listSnapshots(open, signal);
        await open.restic(['check', '--quiet', '--no-lock', data], { signal });
      });
      return response;
    } catch (error) {
      return { ...response, error: errorOf(error) };
    }
  }

  /** The next leader knows nothing of a check, and might remove what that reads. */
  onSessionEnd(): void {
    this.#session.abort(new Error('the session has ended'));
    this.#session = new AbortController();
  }
}
