// A scratch copy of the state, in which a plan makes its changes. The code that decides then reads the result like any other view.

import { OrionError } from '../../lib/errors.ts';
import type { ApplyResult, Command } from '../../model/command.ts';
import { commandSchemaVersion } from '../../model/command.ts';
import type { Overlay } from './overlay.ts';
import { keyOf, type Row } from './row.ts';
import { emptyStateHash } from './state-hash.ts';
import { State } from './state.ts';
import type { View } from './view.ts';

/** No plan reads the history or the queues, which are most of a large state. */
const leftOut: ReadonlySet<Row['kind']> = new Set(['Changes', 'Operations', 'Message']);

/** It only carries a change to `State.apply`. */
const carrier: Command = {
  kind: 'event.record',
  events: [],
  fence: { term: 0 },
  schema: commandSchemaVersion,
  requestId: '',
};

export class Sandbox {
  readonly #state = new State({ applied: 0, clusterId: '', rows: new Map(), hash: emptyStateHash });
  readonly #timeMs: number;

  private constructor(timeMs: number) {
    this.#timeMs = timeMs;
  }

  /** Copies `state` as it is at the first step. */
  static *of(state: State, timeMs: number): Generator<void, Sandbox> {
    const sandbox = new Sandbox(timeMs);
    const rows = new Map(
      [...state.rows()].filter(({ kind }) => !leftOut.has(kind)).map((row) => [keyOf(row), row]),
    );
    yield* sandbox.#state.replace({
      applied: state.appliedIndex,
      clusterId: state.clusterId,
      rows,
      hash: emptyStateHash,
    });
    return sandbox;
  }

  get view(): View {
    return this.#state;
  }

  /** Applies `change` like a command, with all that is derived after one. Throws its refusal. */
  apply(change: (overlay: Overlay) => ApplyResult): void {
    const entry = { index: this.#state.appliedIndex + 1, term: 0, time: this.#timeMs };
    const { result } = this.#state.apply(
      { ...entry, payload: { kind: 'command', command: carrier } },
      change,
    );
    if (result?.kind === 'refused') throw new OrionError(result.code, result.message);
  }
}
