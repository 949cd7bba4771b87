// An nftables table that `nft flush ruleset` leaves alone, as the reload of a firewall runs it.
//
// Since Linux 5.13, a table can belong to a process. No other one can change it, and it ends with its owner. The owner is `nft -i`,
// which reads commands from a FIFO. It outlives the agent, and the next agent continues with it.

import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { until } from '../../../src/lib/until.ts';
import { removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { run } from '../../../src/platform/process/run.ts';
import { agentLimits } from '../../limits.ts';
import { outputOf, toolOptions } from '../tools.ts';

export class HeldTable {
  readonly name: string;
  readonly #directory: string;

  /** `directory`: private. It must not have been cleared while an owner runs. */
  constructor(name: string, directory: string) {
    this.name = name;
    this.#directory = directory;
  }

  /** Starts no program. */
  get hasOwner(): boolean {
    return this.#send('');
  }

  /** Replaces the table in one transaction. Rejects with a message for the user. */
  async load(body: string): Promise<void> {
    const [table, script, output] = [
      `table inet ${this.name}`,
      this.#pathOf('rules'),
      this.#pathOf('output'),
    ];
    const stamp = `v${hash128(body).slice(0, 16)}`;
    if (await this.#hasChain(stamp)) return;
    fs.mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    fs.writeFileSync(
      script,
      `${table} { flags owner; }\ndelete ${table}\n${table} { flags owner\n${body}\nchain ${stamp} {}\n}\n`,
    );
    fs.writeFileSync(output, '');
    if (!this.hasOwner) await this.#startOwner();
    this.#send('include "./rules"\n');
    // The owner confirms nothing, but reports an error.
    const readError = (): string | undefined => /Error: (.*)/.exec(readOr(output))?.[1];
    const outcome = await until(async () => (await this.#hasChain(stamp)) || readError(), {
      timeoutMs: agentLimits.namesCommandMs,
      everyMs: 20,
    });
    if (outcome !== true) throw new Error(`nft failed: ${outcome ?? 'it does not respond'}`);
  }

  remove(): void {
    this.#send('quit\n');
    removeTreeSync(this.#directory);
  }

  #hasChain(chain: string): Promise<boolean> {
    return outputOf('nft', 'list', 'chain', 'inet', this.name, chain).then(
      (text) => text !== '',
      () => false,
    );
  }

  /** It also has the FIFO open for writing, so its input never ends. */
  async #startOwner(): Promise<void> {
    const fifo = this.#pathOf('commands');
    if (!fs.existsSync(fifo)) await run(['mkfifo', '-m', '600', fifo], toolOptions());
    const [input, output] = [fs.openSync(fifo, 'r+'), fs.openSync(this.#pathOf('output'), 'a')];
    try {
      const env = { ...toolOptions().env, HOME: '/dev/null' }; // It would write a history there when it ends.
      spawn('nft', ['-i'], { cwd: this.#directory, env, stdio: [input, output, output], detached: true })
        .on('error', () => {}) // `load` times out.
        .unref();
    } finally {
      for (const descriptor of [input, output]) fs.closeSync(descriptor);
    }
  }

  /** False without an owner. */
  #send(text: string): boolean {
    try {
      const fifo = fs.openSync(this.#pathOf('commands'), fs.constants.O_WRONLY | fs.constants.O_NONBLOCK);
      try {
        if (text !== '') fs.writeSync(fifo, text);
      } finally {
        fs.closeSync(fifo);
      }
      return true;
    } catch (error) {
      if (isErrno(error, 'ENOENT', 'ENXIO')) return false;
      throw error;
    }
  }

  #pathOf(name: string): string {
    return join(this.#directory, name);
  }
}
