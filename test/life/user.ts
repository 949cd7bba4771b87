// The user's hands and eyes: the commands that they type, the file that they edit, and what they can look up.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Node, Volume } from '../../src/model/objects.ts';
import type { HistoryEntry, VolumeHistory } from '../../src/model/volumes/history-schema.ts';
import { composeFile, type Conduct, type Data, dataVolume, manifestFile, type Version } from './app.ts';
import type { Diary } from './diary.ts';
import type { Homelab } from './homelab.ts';

/** How long the user waits for a command. */
const commandMs = 600_000;
const pollMs = 1_000;

export type Rule =
  | 'writes'
  | 'version'
  | 'record'
  | 'downgrade'
  | 'way back'
  | 'serves'
  | 'effect'
  | 'survives';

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

  async orion(line: string): Promise<Reply> {
    this.print(`$ orion ${line}`);
    const beganMs = performance.now();
    const { exitCode, stdout, stderr } = await this.homelab.orion(line.split(' '), commandMs);
    const text = stderr + stdout;
    this.print(`${text}[${exitCode}]`.replaceAll(/^/gm, '    '));
    if (performance.now() - beganMs >= commandMs && this.diary.off === undefined)
      throw new Broken('effect', `\`orion ${line}\` neither ends nor fails`);
    await this.#overlap?.earlier;
    return { ok: exitCode === 0, text };
  }

  /** Saves the diary's file, and starts it. */
  start(flags = ''): Promise<Reply> {
    const { directory, registry } = this.homelab;
    const isCompose = this.setup.format === 'compose';
    const path = join(directory, isCompose ? 'compose.yaml' : 'orion.yaml');
    writeFileSync(path, (isCompose ? composeFile : manifestFile)(registry, this.diary.file));
    return this.orion(`${isCompose ? 'start' : 'apply -f'} ${path} --wait --timeout 90s ${flags}`.trim());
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

  async volume(): Promise<Volume['status'] | undefined> {
    return (await this.homelab.get<Volume>(`volumes/${dataVolume}`))?.status;
  }

  /** The names of the nodes that are cordoned or drained. */
  async cordoned(): Promise<readonly string[]> {
    const { items = [] } = (await this.homelab.get<{ items: Node[] }>('nodes')) ?? {};
    return items.filter(({ spec }) => spec.schedulable === false).map(({ metadata }) => metadata.name);
  }

  /** The kept data and backups that can be read now, newest first. Copies do not count, since the next one replaces them. */
  async history(): Promise<readonly Stored[]> {
    const { entries = [] } = (await this.homelab.get<VolumeHistory>(`volumes/${dataVolume}/history`)) ?? {};
    const stored: Stored[] = [];
    for (const entry of entries) {
      const isReadable = entry.kind === 'backup' || (entry.kind === 'kept' && entry.node !== this.diary.off);
      const data = isReadable ? await this.homelab.read(entry) : undefined;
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
