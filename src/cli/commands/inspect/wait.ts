// `orion wait KIND NAME --for GOAL`: waits until an object meets a condition or is deleted.

import { Option } from 'clipanion';
import type { WatchUpdate } from '../../../client/watch.ts';
import { parseDuration } from '../../../lib/duration.ts';
import { OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import { appNamed } from '../../../model/apps.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { OrionObject } from '../../../model/objects.ts';
import { appNameOfTarget, readApp } from '../../apps.ts';
import { exitFailed } from '../../exit.ts';
import { objectName, parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { Outages } from '../../output/outages.ts';
import { findVolume } from '../../volume-argument.ts';
import { type Goal, isReached, parseGoal, textAt } from './goal.ts';
import { observe } from './observe.ts';

const appPollMs = 1_000;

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
      'Exits with status 0 when the condition is met, and with 1 after --timeout, or if the object does not exist. A condition counts only if it describes the current spec. For an app, all its services must meet the condition, and FIELD refers to the response of `GET /api/apps/NAME`.',
    examples: [
      ['Wait until a service is available', '$0 wait service hello --for condition=Available --timeout 30s'],
      ['Wait for the value of a field', '$0 wait service hello --for status.ready=3'],
      ['Wait until an app would survive its machine', '$0 wait app/photos --for status.survives=yes'],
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
    const app = appNameOfTarget(this.kind, this.name);
    if (app !== undefined)
      return this.#within(`app/${app}`, (goal, signal) => this.#untilApp(app, goal, signal));
    const { kind, name } = parseTarget(this.kind, this.name);
    const ofKind = kind.name;
    if (ofKind === 'Peer') throw new OrionError('USAGE', 'cannot wait for a peer: see orion cluster status');
    if (name === undefined) throw new OrionError('USAGE', `name the ${kind.singular} to wait for`);
    const stored = ofKind === 'Volume' ? await findVolume(this.client(), name) : name;
    await this.#within(objectName(ofKind, stored), (goal, signal) =>
      this.#untilReached({ kind: ofKind, name: stored, goal, signal }),
    );
  }

  async #within(
    subject: string,
    wait: (goal: Goal, signal: AbortSignal) => Promise<object | undefined>,
  ): Promise<void> {
    const goal = parseGoal(this.goal);
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), parseDuration(this.timeout, '--timeout'));
    try {
      const last = await wait(goal, late.signal);
      if (late.signal.aborted) {
        this.exitCode = exitFailed;
        return this.say(`error: ${subject} did not meet the condition within ${this.timeout}: ${this.goal}`);
      }
      await this.showOutcome(last ?? null, [subject], goal.kind === 'delete' ? 'deleted' : 'condition met');
    } finally {
      clearTimeout(timer);
    }
  }

  /** An app cannot be watched, so a field is polled. A condition must hold for all its services at once. */
  async #untilApp(name: string, goal: Goal, signal: AbortSignal): Promise<object | undefined> {
    const client = this.client();
    if (goal.kind !== 'delete') await readApp(client, name);
    while (goal.kind === 'field' && !signal.aborted) {
      const app = await client.app(name);
      if (textAt(app, goal.path) === goal.value) return app;
      await sleep(appPollMs, { signal }).catch(() => undefined);
    }
    if (signal.aborted) return undefined;
    for await (const objects of observe(client, ['Service', 'Job'], {
      signal,
      say: (text) => this.say(text),
    })) {
      const app = appNamed(name, [...objects.of('Service'), ...objects.of('Job')]);
      if (app === undefined && goal.kind === 'delete') return undefined;
      if (app === undefined) throw absent(`app/${name} is gone`);
      if (goal.kind === 'delete') continue;
      if (app.services.length === 0) throw absent(`app/${name} has only jobs`);
      if (app.services.every((one) => isReached(goal, one))) return app.services;
    }
    return undefined;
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
