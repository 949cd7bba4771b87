// `orion rebalance`: moves one replica at a time until nodes are even.
//
// R1. Each move is planned on the current state, so concurrent changes are safe.
// R2. A move is complete when the old replica is gone. If its replacement fails or disappears, the command
//     stops.
// R3. Data moves only as the user has seen and confirmed it, so that part is not planned again.
//
// It does not use the controller (src/features/rebalance/), which needs the role admin and level 6, and would outlast a killed command.
//
// With `--with-data`, a holder keeps its copy until the new one is complete, and privileged apps move only for an admin.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf } from '../../../lib/errors.ts';
import type { ObjectKind } from '../../../model/kinds.ts';
import type { Volume } from '../../../model/objects.ts';
import type { DataMove, PlannedMove, RebalanceResponse } from '../../../protocol/api/rebalance.ts';
import { hasMoved } from '../../../views/explain/move-progress.ts';
import { activityText } from '../../../views/explain/volume-text.ts';
import { printable } from '../../../views/text.ts';
import { confirm } from '../../confirm.ts';
import { exitFailed, exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { LiveLines } from '../../output/live-lines.ts';
import { observe } from '../inspect/observe.ts';
import { dataMovedText, dataMoveText, makeDataMove } from './data-moves.ts';

export class RebalanceCommand extends OutputCommand {
  static override paths = [['rebalance']];
  static override usage = {
    category: 'Apps',
    description: 'Distribute replicas evenly over nodes.',
    details:
      'Moves one replica at a time; its replacement starts first. After Ctrl-C, the cluster completes the current move. Services with `everyNode`, `restart: never`, `strategy: recreate`, a scheduling plugin or a placement strategy other than `spread` stay where they are. An app without data moves as a whole, and stops first. With --with-data, apps with volumes and their copies then move, one at a time, after you have confirmed the plan. An app whose directories were converted on a machine returns there, and is never moved away.',
    examples: [
      ['Preview the moves', '$0 rebalance --dry-run'],
      ['After a node has come back', '$0 rebalance'],
      ['Also move apps with volumes', '$0 rebalance --with-data'],
    ] as [string, string][],
  };

  dryRun = Option.Boolean('--dry-run', false, { description: 'Show the moves, and move nothing' });
  withData = Option.Boolean('--with-data', false, {
    description: 'Also move apps with volumes, and their copies',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const plan = await client.planRebalance();
    if (this.dryRun) return this.#report(plan);
    if (this.withData && plan.dataMoves !== undefined) {
      await this.readVolumeNames();
      for (const line of [...plan.moves.map(moveText), ...plan.dataMoves.map(dataMoveText)])
        this.say(`plan: ${line}`);
      if (!this.yes) await confirm(this.context, 'Each app that moves stops, and starts on its new node');
    }
    await interruptible(async ({ signal }) => {
      const moves = await this.#moveAll(client, plan.moves[0], signal);
      const moved = this.withData && {
        dataMoves: await this.#moveData(client, plan.dataMoves ?? [], signal),
      }; // R3
      if (signal.aborted) {
        this.exitCode = exitInterrupted;
        this.say('interrupted; the cluster completes the current move. Run this again for the rest.');
      }
      await this.#report({ ...plan, moves, ...moved }, plan);
    });
  }

  async #report(result: RebalanceResponse, plan = result): Promise<void> {
    const { moves, dataMoves = [], staying = [] } = result;
    const [made, offered] = this.withData ? [dataMoves, []] : [[], dataMoves];
    const isEven = plan.moves.length === 0 && (plan.dataMoves ?? plan.staying) === undefined;
    const madeText = this.dryRun ? dataMoveText : dataMovedText;
    const outcome = isEven ? ['nodes are even'] : [...moves.map(moveText), ...made.map(madeText)];
    const lines = [
      ...outcome.map((line) => (this.dryRun ? `${line} (dry run)` : line)),
      ...(offered.length === 0
        ? []
        : ['apps with volumes stay; `orion rebalance --with-data` would do this:']),
      ...offered.map((one) => `  ${dataMoveText(one)}`),
      ...staying.map(
        ({ volume, reason }) =>
          `${objectName('volume', volume)} stays, even with --with-data: ${printable(reason)}`,
      ),
    ];
    await this.show(result, {
      table: () => lines.map((line) => `${line}\n`).join(''),
      names: () => [
        ...moves.map(({ assignment }) => objectName('assignment', assignment)),
        ...made.map(({ volume }) => objectName('volume', volume)),
      ],
    });
  }

  async #moveAll(
    client: OrionClient,
    first: PlannedMove | undefined,
    signal: AbortSignal,
  ): Promise<readonly PlannedMove[]> {
    const done: PlannedMove[] = [];
    for (let next = first; next !== undefined && !signal.aborted;) {
      this.say(`${moveText(next)} ...`);
      await client.move(next.service, next.index, next.to);
      await this.#untilMoved(client, next, signal);
      done.push(next);
      if (!signal.aborted) [next] = (await client.planRebalance()).moves; // R1
    }
    return done;
  }

  /** Returns the completed moves. One that the user's role forbids is skipped, and any other failure ends the command. */
  async #moveData(
    client: OrionClient,
    moves: readonly DataMove[],
    signal: AbortSignal,
  ): Promise<readonly DataMove[]> {
    const lines = new LiveLines(this.context.stderr, undefined, { isQuiet: true });
    const say = (text: string): void => lines.note(this.named(text));
    const done: DataMove[] = [];
    for (const move of moves) {
      if (signal.aborted) break;
      const step = { key: move.volume, text: this.named(`${dataMoveText(move)} ...`) };
      const onProgress = (volume: Volume): void => lines.show([{ ...step, detail: activityText(volume) }]);
      lines.show([step]);
      try {
        await makeDataMove(client, move, { signal, say, onProgress });
        done.push(move);
      } catch (error) {
        if (signal.aborted) break;
        if (!isOrionError(error, 'FORBIDDEN')) throw error;
        say(`skipped: ${messageOf(error)}`);
        this.exitCode = exitFailed;
      } finally {
        lines.show([]);
      }
    }
    return done;
  }

  /** Waits until the old replica is gone. Throws if its replacement fails or disappears (R2). */
  async #untilMoved(client: OrionClient, move: PlannedMove, signal: AbortSignal): Promise<void> {
    const say = (text: string): void => this.say(text);
    const kinds: readonly ObjectKind[] = move.app === undefined ? ['Assignment'] : ['Assignment', 'Service'];
    for await (const objects of observe(client, kinds, { signal, say }))
      if (hasMoved(move, objects.of('Service'), objects.of('Assignment'))) return;
  }
}

const moveText = ({ service, index, from, to, app }: PlannedMove): string =>
  app === undefined
    ? `${objectName('service', service)}: replica ${index} from ${from} to ${to}`
    : `app ${app}: all replicas stop on ${from}, and start on ${to}`;
