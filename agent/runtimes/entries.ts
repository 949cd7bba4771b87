// How a runtime runs the `entry` of a workload.

import { resolve } from 'node:path';
import type { Workload } from '../../src/model/objects.ts';
import { installText, runtimeText } from '../../src/model/services/runtime-versions.ts';
import type { Interpreter, InterpreterName, Interpreters } from './interpreters.ts';
import { isTypeScript, typeScriptOptions } from './typescript/options.ts';

export interface Entries {
  /** The runtime's own memory overhead in bytes, which `resources.limits` does not count. */
  ownMemory?(workload: Workload): number;
  /** Environment variables for the program of `command`. */
  variables?(workload: Workload): Readonly<Record<string, string>>;
  /** Whether this node has the runtime. */
  isInstalled(): boolean;
  /** Why `workload` cannot run here, with a hint. Undefined if it can. */
  obstacle(workload: Workload): string | undefined;
  /** The command up to the entry, whose path is absolute so that it cannot be mistaken for an option. `options` are for Node. */
  command(workload: Workload, options: readonly string[]): readonly string[];
}

/** The entry is a program itself. */
export const programs: Entries = {
  isInstalled: () => true,
  obstacle: () => undefined,
  command: (workload) => [entryOf(workload)],
};

export class InterpretedEntries implements Entries {
  readonly #interpreters: Interpreters;
  readonly #name: InterpreterName;
  readonly #options: readonly string[];

  /** `options`: in front of each entry. */
  constructor(interpreters: Interpreters, name: InterpreterName, options: readonly string[] = []) {
    this.#interpreters = interpreters;
    this.#name = name;
    this.#options = options;
  }

  isInstalled(): boolean {
    return this.#interpreters.choose(this.#name) !== undefined;
  }

  obstacle(workload: Workload): string | undefined {
    if (workload.runtimeVersion === undefined || this.#chosenFor(workload) !== undefined) return undefined;
    return `this node has no ${runtimeText(workload)}: ${installText(workload)}`;
  }

  command(workload: Workload, options: readonly string[]): readonly string[] {
    const { program = this.#name, version } = this.#chosenFor(workload) ?? {};
    const isTyped = this.#name === 'node' && version !== undefined && isTypeScript(workload.entry ?? '');
    const typed = isTyped ? typeScriptOptions(version) : [];
    return [program, ...this.#options, ...options, ...typed, entryOf(workload)];
  }

  #chosenFor({ runtimeVersion }: Workload): Interpreter | undefined {
    return this.#interpreters.choose(this.#name, runtimeVersion);
  }
}

const entryOf = ({ path, entry = '' }: Workload): string => resolve(path, entry);
