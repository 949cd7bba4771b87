// What the first peer of a cluster has to tell the state before anything else: its authority when the cluster is founded, or its own new
// key when the cluster is restored from a backup. The command waits in a file beside the data until the peer leads.
//
// D1. The file goes once the state has what the command says.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../fs/durable-file.ts';
import { isOrionError, OrionError, passingCodes } from '../../lib/errors.ts';
import { LeaderSteps } from '../../server/control/leader-steps.ts';
import type { CommandBody } from '../../model/command.ts';
import type { View } from '../../server/state/view.ts';

type FirstCommand = CommandBody & { readonly kind: 'security.found' | 'machine.restore' };

const pathIn = (directory: string): string => join(directory, 'first-command.json');

export const writeFirstCommand = (directory: string, command: FirstCommand): void =>
  writeDurably(pathIn(directory), `${JSON.stringify(command, undefined, 2)}\n`);

/** Throws CONFIG_INVALID for a damaged file. */
function readFirstCommand(directory: string): FirstCommand | undefined {
  const path = pathIn(directory);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    return JSON.parse(text) as FirstCommand;
  } catch (error) {
    const remedy = 'empty the data directory, and begin again with `orion cluster init` or `orion restore`';
    throw new OrionError('CONFIG_INVALID', `${path} is damaged: ${remedy}`, { cause: error });
  }
}

function isApplied(command: FirstCommand, { security }: Pick<View, 'security'>): boolean {
  if (command.kind === 'security.found') return security.cluster !== undefined;
  const { role, name, key } = command.machine;
  return security.credential(role, name)?.key === key;
}

export interface FirstProposalOptions {
  readonly view: Pick<View, 'level' | 'security'>;
  /** Data directory of this peer. */
  readonly directory: string;
  readonly propose: (term: number, body: CommandBody) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

/** Proposes the command on the leader, from the feature level on that knows it. */
export class FirstProposal extends LeaderSteps {
  readonly #options: FirstProposalOptions;
  #command: FirstCommand | undefined;

  /** Throws CONFIG_INVALID for a damaged file. */
  constructor(options: FirstProposalOptions) {
    super();
    this.#options = options;
    this.#command = readFirstCommand(options.directory);
  }

  override tick(): void {
    const { view, directory } = this.#options;
    if (this.#command !== undefined && isApplied(this.#command, view)) {
      rmSync(pathIn(directory), { force: true }); // D1
      this.#command = undefined;
    }
    super.tick();
  }

  protected next(term: number): (() => Promise<void>) | undefined {
    const command = this.#command;
    if (command === undefined || this.#options.view.level < 2) return undefined;
    return () => this.#propose(term, command);
  }

  async #propose(term: number, command: FirstCommand): Promise<void> {
    try {
      await this.#options.propose(term, command);
    } catch (error) {
      if (!isOrionError(error, ...passingCodes)) this.#options.onError(error);
    }
  }
}
