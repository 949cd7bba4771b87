// The state that the terminal UI keeps between starts: the view, sort orders and command history.

import type { ViewId } from './view-ids.ts';

export interface Sort {
  /** Title of the column. */
  readonly column: string;
  readonly descending: boolean;
}

export interface Memory {
  readonly view: ViewId;
  readonly sorts: Readonly<Record<string, Sort>>;
  /** Command lines, oldest first. */
  readonly commands: readonly string[];
  readonly wrap: boolean;
}

/** Lines of history that are kept. */
export const commandsMax = 100;

export const emptyMemory: Memory = { view: 'pulse', sorts: {}, commands: [], wrap: false };
