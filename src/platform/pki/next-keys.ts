// Keys that await their certificate while the cluster is being secured. They are persisted, because the cluster may have sealed
// its secret for them before a restart.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../fs/durable-file.ts';
import { type MachineKeys, newMachineKeys } from './certify.ts';

export class NextKeys {
  readonly #path: string;
  #keys: MachineKeys | undefined;

  /** `directory`: the data directory of a peer or an agent; it exists. */
  constructor(directory: string) {
    this.#path = join(directory, 'next-keys.json');
    this.#keys = read(this.#path);
  }

  get current(): MachineKeys | undefined {
    return this.#keys;
  }

  /** The current ones, or new ones, which are durable when it returns. */
  make(): MachineKeys {
    if (this.#keys !== undefined) return this.#keys;
    const keys = newMachineKeys();
    writeDurably(this.#path, `${JSON.stringify(keys)}\n`);
    this.#keys = keys;
    return keys;
  }

  /** Call once the credentials contain the keys. */
  forget(): void {
    rmSync(this.#path, { force: true });
    this.#keys = undefined;
  }
}

/** Also undefined for a damaged file: new keys work as well. */
function read(path: string): MachineKeys | undefined {
  try {
    const { publicKey, privateKey, box } = JSON.parse(readFileSync(path, 'utf8')) as Partial<MachineKeys>;
    const isWhole = [publicKey, privateKey, box?.publicKey, box?.privateKey].every(
      (one) => typeof one === 'string',
    );
    return isWhole ? ({ publicKey, privateKey, box } as MachineKeys) : undefined;
  } catch {
    return undefined;
  }
}
