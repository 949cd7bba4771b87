// What a generated life needs of a homelab. ../sim/life/ simulates one, and real/ starts one with Podman and restic.

import type { HistoryEntry } from '../../src/model/volumes/history-schema.ts';
import type { Outcome } from '../cli/terminal.ts';
import type { Data, Page, Version } from './app.ts';

/** Runs commands as root on a machine. */
export interface Shell {
  orion(machine: string, words: readonly string[], limitMs: number): Promise<Outcome>;
  /** Appends a row to the app's data in a directory of the machine. Returns whether that has succeeded. */
  append(machine: string, directory: string, row: number): Promise<boolean>;
  /** Runs `docker compose` in `directory`. */
  compose(machine: string, directory: string, words: readonly string[]): Promise<Outcome>;
}

/** A secure cluster with the backup target `nas`. Each of three machines votes; of fewer, only the first. */
export interface Homelab {
  readonly machines: readonly string[];
  /** Host and port of its registry. */
  readonly registry: string;
  /** A directory for the user's files. */
  readonly directory: string;
  /** The directory in which all machines mount a share. */
  readonly share: string;
  /** A machine that no fault may strike, so that leaks in its processes add up. */
  readonly spared?: string | undefined;
  /** Absent: its machines have no engine, and no files of a peer. */
  readonly shell?: Shell;

  /** Runs the CLI, and presses Ctrl-C if it has not ended after `limitMs`. */
  orion(words: readonly string[], limitMs: number): Promise<Outcome>;
  /** Reads a path below `/api/`. Undefined unless that succeeds. */
  get<T>(path: string): Promise<T | undefined>;
  /** Pushes an image to the registry. */
  publish(repository: string, tag: string, version: Version): Promise<void>;

  /** Asks the app through its published port, on `machine` or any. Undefined if it does not respond. */
  page(machine?: string): Promise<Page | undefined>;
  /** Returns whether the app has acknowledged the row. */
  write(row: number, machine?: string): Promise<boolean>;
  /** The app's data in an entry of the history of `volume`, or in that volume. Undefined if it cannot be read now. */
  read(entry: HistoryEntry | 'live', volume: string): Promise<Data | undefined>;
  readShare(): Promise<Data | undefined>;
  /** The machines on which the app's web server runs, whatever the cluster knows. */
  runningOn(): Promise<readonly string[]>;

  pullPlug(machine: string): Promise<void>;
  plugIn(machine: string): Promise<void>;
  /** The cluster hears nothing of its agent during `meanwhile`, and its containers go on. */
  hangAgent(machine: string, meanwhile: () => Promise<void>): Promise<void>;
  /** Kills the leader's process, and starts it again. */
  killLeader(): Promise<void>;
  /** Replaces all machines by empty ones with the same names, and restores the newest backup of the state. */
  replaceMachines(): Promise<void>;
}

/** Starts a homelab, calls `use`, and removes the homelab. */
export type Driver = (machines: number, use: (homelab: Homelab) => Promise<void>) => Promise<void>;
