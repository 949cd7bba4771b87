// An nftables table that `nft flush ruleset` leaves alone, as the reload of a firewall runs it.
//
// Since Linux 5.13, a table can belong to a process. No other one can change it, and it ends with its owner. The owner is `nft -i`,
// which reads commands from a FIFO. It outlives the agent, and the next agent continues with it.
//
// `nft list ruleset` prints this table, too, and that text cannot be loaded while a table of that name has an owner. So the name changes
// with each boot, and whenever the user saves the firewall.

import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import { until } from '../../../src/lib/until.ts';
import { removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { run } from '../../../src/platform/process/run.ts';
import { bootTag } from '../../boot.ts';
import { agentLimits } from '../../limits.ts';
import { outputOf, toolOptions } from '../tools.ts';

/** The files that distributions load at a boot or a reload, and the directories that those include. */
const savedRulesets = [
  '/etc/nftables.conf',
  '/etc/nftables.nft',
  '/etc/sysconfig/nftables.conf',
  '/etc/nftables',
  '/etc/nftables.d',
];

const statOf = (path: string): fs.Stats | undefined => fs.statSync(path, { throwIfNoEntry: false });

/** Changes whenever the file, or a file in the directory, is saved. */
function versionOf(path: string): string {
  const files =
    statOf(path)?.isDirectory() === true ? fs.readdirSync(path).map((name) => join(path, name)) : [path];
  return String(files.map(statOf).map((stats) => [stats?.mtimeMs, stats?.size]));
}

export class HeldTable {
  readonly #stem: string;
  readonly #directory: string;
  readonly #onRenamed: () => void;
  readonly #saved: readonly string[];
  #watchers: readonly fs.FSWatcher[] = [];
  #loadedName: string | undefined;

  /** `directory`: private. It must not have been cleared while an owner runs. After `onRenamed`, the table needs another `load`. */
  constructor(stem: string, directory: string, onRenamed: () => void, saved = savedRulesets) {
    this.#stem = stem;
    this.#directory = directory;
    this.#onRenamed = onRenamed;
    this.#saved = saved;
  }

  get name(): string {
    const versions = this.#saved.map(versionOf);
    return `${this.#stem}_${hash128(`${bootTag()} ${String(versions)}`).slice(0, 8)}`;
  }

  /** Since the last `load` began. */
  get isRenamed(): boolean {
    return this.name !== this.#loadedName;
  }

  /** Replaces the table in one transaction. Rejects with a message for the user. */
  async load(body: string): Promise<void> {
    this.#watch();
    const [{ name }, script, output] = [this, this.#pathOf('rules'), this.#pathOf('output')];
    this.#loadedName = name;
    const stamp = `v${hash128(body).slice(0, 16)}`;
    if (await hasChain(name, stamp)) return;
    fs.mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    const former =
      (await outputOf('nft', 'list', 'tables')).match(new RegExp(`${this.#stem}\\w*`, 'g')) ?? [];
    const deletions = former.map((one) => `delete table inet ${one}\n`).join('');
    fs.writeFileSync(script, `${deletions}table inet ${name} { flags owner\n${body}\nchain ${stamp} {}\n}\n`);
    fs.writeFileSync(output, '');
    if (!this.#send('')) await this.#startOwner();
    this.#send('include "./rules"\n');
    // The owner confirms nothing, but reports an error.
    const readError = (): string | undefined => /Error: (.*)/.exec(readOr(output))?.[1];
    const outcome = await until(async () => (await hasChain(name, stamp)) || readError(), {
      timeoutMs: agentLimits.namesCommandMs,
      everyMs: 20,
    });
    if (outcome !== true) throw new Error(`nft failed: ${outcome ?? 'it does not respond'}`);
  }

  remove(): void {
    this.close();
    this.#send('quit\n');
    removeTreeSync(this.#directory);
  }

  /** The table stays. */
  close(): void {
    for (const watcher of this.#watchers) watcher.close();
    this.#watchers = [];
  }

  #watch(): void {
    this.close();
    this.#watchers = this.#saved.flatMap((path) => {
      try {
        return fs.watch(path, { persistent: false }, () => this.#onRenamed()).on('error', () => {});
      } catch {
        return []; // The periodic check notices a new file.
      }
    });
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

export const hasChain = (table: string, chain: string): Promise<boolean> =>
  outputOf('nft', 'list', 'chain', 'inet', table, chain).then(
    (text) => text !== '',
    () => false,
  );
