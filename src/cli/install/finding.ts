// The input and result types of the checks of `orion doctor`.

import { messageOf } from '../../lib/errors.ts';
import type { InstalledMachine } from './machine.ts';
import type { Neighbour } from './neighbours.ts';
import type { System } from './system.ts';

export interface Result {
  /** `warning`: it works, but not for ever, or not well. */
  readonly state: 'good' | 'warning' | 'wrong';
  readonly found: string;
  /** A hint, for every state but `good`. */
  readonly remedy?: string;
}

export interface Finding extends Result {
  readonly check: string;
}

export interface Examined {
  /** Undefined: nothing is set up here yet. */
  readonly machine: InstalledMachine | undefined;
  readonly directory: string;
  readonly neighbours: readonly Neighbour[];
  readonly system: System;
}

export type Check<T> = (subject: T) => Promise<Result> | Result;

export const good = (found: string): Result => ({ state: 'good', found });
export const warning = (found: string, remedy: string): Result => ({ state: 'warning', found, remedy });
export const wrong = (found: string, remedy: string): Result => ({ state: 'wrong', found, remedy });

/** A check that throws is `wrong`, with `hint`. */
export async function runChecks<T>(
  checks: Readonly<Record<string, Check<T>>>,
  subject: T,
  hint: string,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [name, check] of Object.entries(checks)) {
    try {
      findings.push({ check: name, ...(await check(subject)) });
    } catch (error) {
      findings.push({ check: name, ...wrong(messageOf(error), hint) });
    }
  }
  return findings;
}
