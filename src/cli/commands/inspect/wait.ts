// `orion wait KIND NAME --for GOAL`: waits until an object meets a condition or is deleted.

import { Option } from 'clipanion';
import type { WatchUpdate } from '../../../client/watch.ts';
import { parseDuration } from '../../../lib/duration.ts';
import { OrionError } from '../../../lib/errors.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { OrionObject } from '../../../model/objects.ts';
import { exitFailed } from '../../exit.ts';
import { objectName, parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { Outages } from '../../output/outages.ts';
import { type Goal, isReached, parseGoal } from './goal.ts';

interface Waited {
  readonly kind: ObjectKind;
  readonly name: string;
  readonly goal: Goal;
  readonly signal: AbortSignal;
}

export class WaitCommand extends OutputCommand {
  static override paths = [['wait']];
  static override usage = {
    category: 'Inspection',
    description: 'Wait until an object meets a condition, or is deleted.',
    details:
      'Exits with status 0 when the condition is met, and with 1 after --timeout, or if the object does not exist. A condition counts only if it describes the current spec.',
    examples: [
      ['Wait until a service is available', '$0 wait service hello --for condition=Available --timeout 30s'],
      ['Wait for the value of a field', '$0 wait service hello --for status.ready=3'],
      ['Wait for a deletion', '$0 wait assignment hello-0-17 --for delete'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });
  goal = Option.String('--for', {
    required: true,
    description: 'condition=TYPE[=STATUS], delete, or FIELD=VALUE as in status.ready=3',
  });
  timeout = Option.String('--timeout', '5m', { description: 'How long to wait: 30s, 5m, 1h' });

  protected override async run(): Promise<void> {
    const { kind, name } = parseTarget(this.kind, this.name);
    if (kind.name === 'Peer')
      throw new OrionError('USAGE', 'cannot wait for a peer: see orion cluster status');
    if (name === undefined) throw new OrionError('USAGE', `name the ${kind.singular} to wait for`);
    const goal = parseGoal(this.goal);
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), parseDuration(this.timeout, '--timeout'));
    try {
      const waited = { kind: kind.name, name, goal, signal: late.signal };
      const last = await this.#untilReached(waited);
      if (late.signal.aborted) {
        this.exitCode = exitFailed;
        return this.say(
          `error: ${objectName(kind.name, name)} did not meet the condition within ${this.timeout}: ${this.goal}`,
        );
      }
      const outcome = goal.kind === 'delete' ? 'deleted' : 'condition met';
      await this.showOutcome(last ?? null, [objectName(kind.name, name)], outcome);
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Returns the object as last seen, once the goal is reached or the signal aborts. Throws NOT_FOUND if it is
   * absent or deleted, unless deletion is the goal.
   */
  async #untilReached({ kind, name, goal, signal }: Waited): Promise<OrionObject | undefined> {
    const client = this.client();
    const { onPeer } = new Outages((text) => this.say(text));
    const fieldSelector = `metadata.name=${name}`;
    const { items, resourceVersion } = await client.listAll(collectionOf(kind), { fieldSelector });
    const found: readonly OrionObject[] = items;
    let object = found[0];
    let last = object;
    if (object === undefined && goal.kind !== 'delete') throw absent(`There is no ${objectName(kind, name)}`);
    if (isReached(goal, object)) return last;
    for await (const update of client.watch({
      kinds: [kind],
      fieldSelector,
      from: resourceVersion,
      signal,
      onPeer,
    })) {
      for (const state of statesIn(update)) {
        object = state;
        last = object ?? last;
        if (isReached(goal, object)) return last;
      }
      if (object === undefined) throw absent(`${objectName(kind, name)} is gone`);
    }
    return last;
  }
}

/** The successive states of the watched object; undefined means deleted. */
function statesIn(update: WatchUpdate): readonly (OrionObject | undefined)[] {
  if (update.type === 'RESET') return [update.items[0]];
  if (update.type !== 'CHANGE') return [];
  return update.changes.map(({ type, object }) => (type === 'DELETED' ? undefined : object));
}

const absent = (what: string): OrionError =>
  new OrionError('NOT_FOUND', `${what}: the condition cannot be met.`);
