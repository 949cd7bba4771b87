// Proposes the command that bootstrap or restore left in the data directory, and deletes its file once the state reflects it.

import type { CommandBody } from '../../model/command.ts';
import { type FirstCommand, readFirstCommand, removeFirstCommand } from '../../platform/pki/first-command.ts';
import { LeaderLoop } from '../control/leader-loop.ts';
import type { View } from '../state/view.ts';

function isApplied(command: FirstCommand, { security }: Pick<View, 'security'>): boolean {
  if (command.kind === 'security.found') return security.cluster !== undefined;
  const { role, name, key } = command.machine;
  return security.credential(role, name)?.key === key;
}

export interface FirstProposalOptions {
  readonly view: Pick<View, 'security'>;
  /** Data directory of this peer. */
  readonly directory: string;
  readonly propose: (term: number, body: CommandBody) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

/** Proposes the command on the leader. */
export class FirstProposal extends LeaderLoop {
  readonly #options: FirstProposalOptions;
  #command: FirstCommand | undefined;

  /** Throws CONFIG_INVALID for a damaged file. */
  constructor(options: FirstProposalOptions) {
    super(options.onError);
    this.#options = options;
    this.#command = readFirstCommand(options.directory);
  }

  override tick(): void {
    const { view, directory } = this.#options;
    if (this.#command !== undefined && isApplied(this.#command, view)) {
      removeFirstCommand(directory);
      this.#command = undefined;
    }
    super.tick();
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const command = this.#command;
    if (command === undefined) return undefined;
    return () => this.#options.propose(term, command);
  }
}
