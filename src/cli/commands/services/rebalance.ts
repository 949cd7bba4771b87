// `orion rebalance`: moves one replica at a time until nodes are even.
//
// R1. Each move is planned on the current state, so concurrent changes are safe.
// R2. A move is complete when the old replica is gone. If its replacement fails or disappears, the command
//     stops.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import type { ObjectKind } from '../../../model/kinds.ts';
import type { PlannedMove } from '../../../protocol/api/rebalance.ts';
import { assertReplacement, hasAppMoved, isReplacement } from '../../../views/explain/move-progress.ts';
import { exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { observe } from '../inspect/observe.ts';

export class RebalanceCommand extends OutputCommand {
  static override paths = [['rebalance']];
  static override usage = {
    category: 'Services',
    description: 'Distribute replicas evenly over nodes.',
    details:
      'Moves one replica at a time; its replacement starts first. After Ctrl-C, the cluster completes the current move. Services with `everyNode`, `restart: never`, `strategy: recreate`, a scheduling plugin or a placement strategy other than `spread` stay where they are. An app without data moves as a whole, and stops first.',
    examples: [
      ['Preview the moves', '$0 rebalance --dry-run'],
      ['After a node has come back', '$0 rebalance'],
    ] as [string, string][],
  };

  dryRun = Option.Boolean('--dry-run', false, { description: 'Show the moves, and move nothing' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const moves = this.dryRun
      ? (await client.planRebalance()).moves
      : await interruptible(({ signal }) => this.#moveAll(client, signal));
    const note = this.dryRun ? ' (dry run)' : '';
    await this.show(
      { moves },
      {
        table: () =>
          moves.length === 0
            ? `nodes are even${note}\n`
            : moves.map((one) => `${moveText(one)}${note}\n`).join(''),
        names: () => moves.map(({ assignment }) => objectName('assignment', assignment)),
      },
    );
  }

  async #moveAll(client: OrionClient, signal: AbortSignal): Promise<readonly PlannedMove[]> {
    const done: PlannedMove[] = [];
    while (!signal.aborted) {
      const [next] = (await client.planRebalance()).moves; // R1
      if (next === undefined) return done;
      this.say(`${moveText(next)} ...`);
      await client.move(next.service, next.index, next.to);
      await this.#untilMoved(client, next, signal);
      done.push(next);
    }
    this.exitCode = exitInterrupted;
    return done;
  }

  /** Waits until the old replica is gone. Throws if its replacement fails or disappears (R2). */
  async #untilMoved(client: OrionClient, move: PlannedMove, signal: AbortSignal): Promise<void> {
    const say = (text: string): void => this.say(text);
    const kinds: readonly ObjectKind[] = move.app === undefined ? ['Assignment'] : ['Assignment', 'Service'];
    for await (const objects of observe(client, kinds, { signal, say })) {
      if (move.app !== undefined) {
        if (hasAppMoved(move, objects.of('Service'), objects.of('Assignment'))) return;
        continue;
      }
      const replacement = objects.of('Assignment').find((one) => isReplacement(move, one));
      assertReplacement(move, replacement);
      if (objects.get('Assignment', move.assignment) === undefined) return;
    }
  }
}

const moveText = ({ service, index, from, to, app }: PlannedMove): string =>
  app === undefined
    ? `${objectName('service', service)}: replica ${index} from ${from} to ${to}`
    : `app ${app}: all replicas stop on ${from}, and start on ${to}`;
