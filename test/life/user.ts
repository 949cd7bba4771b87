// The user's hands and eyes: the commands that they type, the file that they edit, and what they can look up.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import type { Node, Volume } from '../../src/model/objects.ts';
import type { HistoryEntry, VolumeHistory } from '../../src/model/volumes/history-schema.ts';
import type { Status } from '../../src/views/explain/status.ts';
import {
  composeFile,
  type Conduct,
  type Data,
  dataVolumeOf,
  manifestFile,
  type Storage,
  type Version,
} from './app.ts';
import type { Diary } from './diary.ts';
import type { Homelab, Shell } from './homelab.ts';

/** How long the user waits for a command. */
const commandMs = 600_000;
const pollMs = 1_000;
/** How many hints the user follows in a row. */
export const hintsMax = 3;
/** Longer than a lease and an automatic failover. */
export const failoverSeconds = 240;

export type Rule =
  | 'writes'
  | 'empty'
  | 'twice'
  | 'version'
  | 'record'
  | 'downgrade'
  | 'way back'
  | 'serves'
  | 'effect'
  | 'survives'
  | 'status';

/** The product has broken a rule of rules.ts. */
export class Broken extends Error {
  readonly rule: Rule;

  constructor(rule: Rule, message: string) {
    super(`${rule}: ${message}`);
    this.rule = rule;
  }
}

/** What is fixed for one life. */
export interface Setup {
  readonly machines: number;
  /** `latest`: each version takes over that tag. */
  readonly tags: 'numbered' | 'latest';
  readonly format: 'compose' | 'manifest';
  readonly storage: Storage;
  readonly hasDatabase: boolean;
  readonly hasBackups: boolean;
}

export interface Reply {
  readonly ok: boolean;
  readonly text: string;
}

interface Stored {
  readonly entry: HistoryEntry;
  readonly data: Data;
}

interface UserOptions {
  readonly homelab: Homelab;
  readonly setup: Setup;
  readonly diary: Diary;
  readonly print: (line: string) => void;
  /** In a step with two actions at once. The second gets its replies after `earlier`, so that it writes the diary last. */
  readonly overlap?: { readonly earlier?: Promise<unknown> };
}

export class User {
  readonly homelab: Homelab;
  readonly setup: Setup;
  readonly diary: Diary;
  readonly print: (line: string) => void;
  readonly #overlap: UserOptions['overlap'];

  constructor({ homelab, setup, diary, print, overlap }: UserOptions) {
    this.homelab = homelab;
    this.setup = setup;
    this.diary = diary;
    this.print = print;
    this.#overlap = overlap;
  }

  /** No other action runs, and all machines are on. */
  get isUndisturbed(): boolean {
    return this.#overlap === undefined && this.diary.off === undefined;
  }

  /** The same user, for one of two actions that overlap. */
  overlapping(earlier?: Promise<unknown>): User {
    const { homelab, setup, diary, print } = this;
    return new User({ homelab, setup, diary, print, overlap: earlier === undefined ? {} : { earlier } });
  }

  /** `machine`: where it runs as root. Default: on the user's laptop. */
  async orion(line: string, machine?: string): Promise<Reply> {
    this.print(`${machine ?? ''}$ orion ${line}`);
    const [beganMs, words] = [performance.now(), line.split(' ')];
    const { exitCode, stdout, stderr } = await (machine === undefined
      ? this.homelab.orion(words, commandMs)
      : this.#shell.orion(machine, words, commandMs));
    const text = stderr + stdout;
    this.print(`${text}[${exitCode}]`.replaceAll(/^/gm, '    '));
    if (performance.now() - beganMs >= commandMs && this.diary.off === undefined)
      throw new Broken('effect', `\`orion ${line}\` neither ends nor fails`);
    await this.#overlap?.earlier;
    return { ok: exitCode === 0, text };
  }

  async compose(line: string, machine: string, directory: string): Promise<Reply> {
    this.print(`${machine}$ docker compose ${line}`);
    const { exitCode, stdout, stderr } = await this.#shell.compose(machine, directory, line.split(' '));
    return { ok: exitCode === 0, text: stderr + stdout };
  }

  get #shell(): Shell {
    return present(this.homelab.shell, 'the machines have a shell');
  }

  /** Undefined if no peer responds. */
  async status(): Promise<Status | undefined> {
    const { exitCode, stdout } = await this.homelab.orion(['status', '-o', 'json'], commandMs);
    const status = stdout === '' ? undefined : (JSON.parse(stdout) as Status);
    const summaries = status?.problems.map(({ summary }) => `\n    ${summary}`) ?? [];
    this.print(`$ orion status${summaries.join('')}\n    [${exitCode}]`);
    if ((exitCode === 0) !== (status?.ok === true))
      throw new Broken('status', `\`orion status\` exits with status ${exitCode} after: ${stdout}`);
    return status;
  }

  /** Saves the diary's file, and starts it. */
  start(): Promise<Reply> {
    const { directory } = this.homelab;
    const isCompose = this.setup.format === 'compose';
    const path = join(directory, isCompose ? 'compose.yaml' : 'orion.yaml');
    writeFileSync(path, (isCompose ? composeFile : manifestFile)(this.homelab, this.diary.file));
    return this.orion(`${isCompose ? 'start' : 'apply -f'} ${path} --wait --timeout 90s`);
  }

  tagOf(version: number): string {
    return this.setup.tags === 'latest' ? 'latest' : `${version}.0.0`;
  }

  /** The app's authors release their next version. */
  async release(conduct: Conduct): Promise<Version> {
    const version = { number: this.diary.released.length + 1, conduct };
    this.diary.released.push(version);
    await this.homelab.publish('notes', this.tagOf(version.number), version);
    this.print(`version ${version.number} (${conduct}) is released`);
    return version;
  }

  get dataVolume(): string {
    return dataVolumeOf(this.setup.storage);
  }

  /** orion neither copies nor keeps a share, so it has no history. */
  get hasVolume(): boolean {
    return this.setup.storage !== 'share';
  }

  async volume(): Promise<Volume['status'] | undefined> {
    return this.hasVolume
      ? (await this.homelab.get<Volume>(`volumes/${this.dataVolume}`))?.status
      : undefined;
  }

  /** Undefined if it cannot be read now. */
  liveData(): Promise<Data | undefined> {
    return this.hasVolume ? this.homelab.read('live', this.dataVolume) : this.homelab.readShare();
  }

  /** The machine that has the app's volume, or else runs it. */
  async home(): Promise<string | undefined> {
    return this.hasVolume ? (await this.volume())?.node : (await this.homelab.runningOn())[0];
  }

  /**
   * Types a command. If that is refused with hints, the user follows the first one that begins alike and has `option`, or else the last
   * such one. Returns the last command with its reply.
   */
  async following(line: string, option: string): Promise<Reply & { readonly line: string }> {
    const verb = line.split(' ').slice(0, 2).join(' ');
    let typed = { ...(await this.orion(line)), line };
    for (let count = 0; count < hintsMax && !typed.ok && typed.text.includes('error:'); count += 1) {
      const hints = hintsIn(typed.text).filter((one) => one.startsWith(verb) && one !== typed.line);
      const asksForOption = typed.text.includes(option) && !typed.line.includes(option);
      const hint =
        hints.find((one) => one.includes(option)) ??
        hints.at(-1) ??
        (asksForOption ? `${typed.line} ${option}` : undefined);
      if (hint === undefined) break;
      const waiting =
        hint.startsWith('rollout undo') && !hint.includes('--with-data') ? ' --wait --timeout 90s' : '';
      typed = { ...(await this.orion(hint + (hint.includes('--wait') ? '' : waiting))), line: hint };
    }
    return typed;
  }

  /** The names of the nodes that are cordoned, drained or witnesses. */
  async cordoned(): Promise<readonly string[]> {
    const { items = [] } = (await this.homelab.get<{ items: Node[] }>('nodes')) ?? {};
    return items
      .filter(({ spec }) => spec.schedulable === false || spec.witness)
      .map(({ metadata }) => metadata.name);
  }

  /** The kept data and backups that can be read now, newest first. Copies do not count, since the next one replaces them. */
  async history(): Promise<readonly Stored[]> {
    const { dataVolume, hasVolume } = this;
    if (!hasVolume) return [];
    const { entries = [] } = (await this.homelab.get<VolumeHistory>(`volumes/${dataVolume}/history`)) ?? {};
    const stored: Stored[] = [];
    for (const entry of entries) {
      const isReadable = entry.kind === 'backup' || (entry.kind === 'kept' && entry.node !== this.diary.off);
      const data = isReadable ? await this.homelab.read(entry, dataVolume) : undefined;
      if (data !== undefined) stored.push({ entry, data });
    }
    return stored;
  }
}

/** Returns whether `holds` has become true in time. */
export async function within(seconds: number, holds: () => Promise<boolean>): Promise<boolean> {
  const beganMs = performance.now();
  while (!(await holds())) {
    const waitedMs = performance.now() - beganMs;
    if (waitedMs >= seconds * 1_000) return false;
    await sleep(Math.max(pollMs, waitedMs / 4));
  }
  return true;
}

/** The commands that `text` names and that change something, as the user would type them in a script. */
export function hintsIn(text: string): readonly string[] {
  const lines = [...text.matchAll(/`orion ([^`]+)`|(?:^ *|: )orion ([^\n;,(]+)/gm)].map(([, quoted, plain]) =>
    (quoted ?? plain ?? '').replaceAll(/\s+/g, ' ').trim(),
  );
  const onlyReads = /^(get|describe|logs|why|events|plan|top|\w+ (history|status))\b/;
  const asks = /^(rollout undo|volume (restore|failover)|update)\b(?!.*--yes)/;
  return lines
    .filter((line) => !onlyReads.test(line) && !/\b[A-Z]{2,}\b/.test(line))
    .map((line) => (asks.test(line) ? `${line} --yes` : line));
}

/** From the output of `orion cluster invite`. */
export const tokenIn = (text: string): string => present(/\S+(?=\s*$)/.exec(text)?.[0], 'it prints a token');
