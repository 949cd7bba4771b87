// Asks the nodes on which release 0.5.0 has adopted apps whether their original containers run again. Only a change enters the log.
//
// O1. An original is known by the name of its project, or by its own, and not by its id: a manager may have recreated it.
// O2. A stopped app has no originals. The user may have ejected it, or returned it to Compose.
// O3. Neither has an app whose originals its agent removes (agent/runtimes/containers/names.ts).

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { runningOriginals } from '../../model/scheduling/node.ts';
import { adoptedLabel } from '../../model/volumes/conversion.ts';
import type { RunningOriginal } from '../../protocol/agent/originals.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { homeOf } from '../../server/dispatcher/compose-row.ts';
import type { View } from '../../server/state/view.ts';
import type { OriginalCommand } from './schema.ts';

const pollMs = 10_000;

interface Options {
  readonly view: View;
  /** Resolves with undefined if the agent does not respond. */
  readonly ask: (node: string, apps: string[]) => Promise<readonly RunningOriginal[] | undefined>;
  readonly propose: (term: number, command: OriginalCommand) => Promise<unknown>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

export class OriginalController extends LeaderLoop {
  readonly #options: Options;
  #dueMs = 0;

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, nowMs } = this.#options;
    if (nowMs() < this.#dueMs) return undefined;
    this.#dueMs = nowMs() + pollMs;
    const adopted = groupBy(
      [...view.services.values()].filter(({ spec }) => spec.stopped !== true), // O2
      ({ metadata }) => metadata.labels[adoptedLabel],
    );
    const checks = [...view.nodes.values()].flatMap((node) => {
      const { name } = node.metadata;
      const apps = [...groupBy(adopted.get(name) ?? [], appNameOf)]
        .filter(([, members]) => homeOf(members, view) === undefined) // O3
        .map(([app]) => app);
      const recorded = runningOriginals(node);
      return apps.length === 0 && recorded === undefined ? [] : () => this.#check(term, name, apps, recorded);
    });
    return checks.length === 0 ? undefined : () => Promise.all(checks.map((one) => this.attempt(one)));
  }

  async #check(term: number, node: string, apps: string[], recorded: string | undefined): Promise<void> {
    const { ask, propose } = this.#options;
    const running = apps.length === 0 ? [] : await ask(node, apps);
    if (running === undefined) return;
    const message = running.length === 0 ? undefined : warningOf(running);
    if (message !== recorded)
      await propose(term, { kind: 'node.originals', fence: { term }, node, ...(message && { message }) });
  }
}

const warningOf = (running: readonly RunningOriginal[]): string =>
  `original containers run again, and write to data that orion has taken over or replaced: ${running
    .map(({ container, app }) => `${container} of app/${app}`)
    .join(', ')}. Stop them, and turn off what has started them, such as Portainer or a systemd unit`;
