// The setting `git-push-APP`, which has the last commit that a push deployed, and makes pushes to an app take turns.
// Revisions cannot serve for that: a commit may create none.
//
// L1. Every write is conditional, so a push that lost its lock records nothing.
// L2. The holder rewrites the setting regularly. A waiting push takes over once it has seen no change for `expiryMs`, so no
//     clocks are compared.

import { randomUUID } from 'node:crypto';
import type { OrionClient } from '../../client/index.ts';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import type { Setting } from '../../model/objects.ts';
import { type Deployed, type PushRecord, recordNameOf, recordSchema } from '../../project/pushed.ts';
import { findObject } from '../commands/inspect/observe.ts';
import { ownerOf, programsIn } from '../commands/services/start-owner.ts';

const lockTimes = { pollMs: 500, renewMs: 10_000, expiryMs: 30_000 };

function recordIn(setting: Setting | undefined): PushRecord {
  if (setting === undefined) return {};
  try {
    return recordSchema.parse(JSON.parse(setting.spec.data));
  } catch (cause) {
    const message = `setting/${setting.metadata.name} is not the record of a push: delete it, or push to another app`;
    throw new OrionError('CONFLICT', message, { cause });
  }
}

const hasPrograms = async (client: OrionClient, app: string): Promise<boolean> =>
  (await programsIn(client)).some((one) => ownerOf(one) === app);

async function deployedIn(
  client: OrionClient,
  app: string,
  { deployed }: PushRecord,
): Promise<Deployed | undefined> {
  if (deployed?.hasPrograms !== true) return deployed;
  return (await hasPrograms(client, app)) ? deployed : undefined;
}

export const readDeployed = async (client: OrionClient, app: string): Promise<Deployed | undefined> =>
  deployedIn(client, app, recordIn(await findObject(client, 'settings', recordNameOf(app))));

interface LockOptions {
  readonly signal: AbortSignal;
  readonly onWait: () => void;
  readonly times?: typeof lockTimes;
}

export class PushLock {
  readonly #client: OrionClient;
  readonly #name: string;
  #version: string | undefined;
  #deployed: Deployed | undefined;
  #firstFiles: string[] | undefined;
  #writing: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;

  private constructor(client: OrionClient, name: string) {
    this.#client = client;
    this.#name = name;
  }

  /** Waits for other pushes to `app`. */
  static async acquire(client: OrionClient, app: string, options: LockOptions): Promise<PushLock> {
    const { signal, onWait, times = lockTimes } = options;
    const lock = new PushLock(client, recordNameOf(app));
    let changedAtMs = 0;
    for (let attempt = 0; ; attempt += 1) {
      const setting = await findObject(client, 'settings', lock.#name);
      const record = recordIn(setting);
      if (setting?.metadata.resourceVersion !== lock.#version) changedAtMs = performance.now();
      lock.#version = setting?.metadata.resourceVersion;
      if (record.lock === undefined || performance.now() - changedAtMs > times.expiryMs) {
        lock.#deployed = await deployedIn(client, app, record);
        lock.#firstFiles =
          record.firstFiles && (await hasPrograms(client, app)) ? record.firstFiles : undefined;
        if (await lock.#write(randomUUID())) break;
      }
      if (attempt === 0) onWait();
      await sleep(times.pollMs, { signal });
    }
    // If a renewal fails, the next write finds out whether the lock was lost.
    lock.#timer = setInterval(() => void lock.#write(randomUUID()).catch(() => undefined), times.renewMs);
    return lock;
  }

  get deployed(): Deployed | undefined {
    return this.#deployed;
  }

  /** Throws `CONFLICT` if the lock was lost. */
  async record(deployed: Deployed | undefined, chosen: string[] = []): Promise<void> {
    if (deployed !== undefined) this.#firstFiles = undefined;
    else if (chosen.length > 0) this.#firstFiles = chosen;
    this.#deployed = deployed;
    if (await this.#write(randomUUID())) return;
    throw new OrionError('CONFLICT', 'this push has lost its lock, perhaps to another push: push again');
  }

  /** Never rejects: a lock that stays expires. */
  async release(): Promise<void> {
    clearInterval(this.#timer);
    await this.#write(undefined).catch(() => undefined);
  }

  /** L1. Resolves with false if the setting has changed. */
  #write(lock: string | undefined): Promise<boolean> {
    const write = async (): Promise<boolean> => {
      const [deployed, firstFiles] = [this.#deployed, this.#firstFiles];
      const condition = this.#version === undefined ? { ifNoneMatch: true } : { ifMatch: this.#version };
      try {
        if (deployed === undefined && firstFiles === undefined && lock === undefined)
          await this.#client.delete('settings', this.#name, condition);
        else {
          const { metadata } = await this.#client.putSetting(
            this.#name,
            JSON.stringify({ deployed, firstFiles, lock }),
            condition,
          );
          this.#version = metadata.resourceVersion;
        }
        return true;
      } catch (error) {
        if (isOrionError(error, 'PRECONDITION_FAILED')) return false;
        throw error;
      }
    };
    const written = this.#writing.then(write, write);
    this.#writing = written;
    return written;
  }
}
