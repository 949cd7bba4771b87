// Queues in the state: against a simple model, across restarts, and at their bounds.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { queueLimits } from '../../src/features/queues/limits.ts';
import { messageStates, type QueueStep, type StepOutcome } from '../../src/model/jobs/queue-records.ts';
import { State } from '../../src/server/state/state.ts';
import { hashOfRows, Lab, rowsOf } from './lab.ts';

function apply(lab: Lab, steps: readonly QueueStep[]): readonly StepOutcome[] | undefined {
  const result = lab.run({ kind: 'queue.batch', steps });
  return result.kind === 'done' ? result.outcomes : undefined;
}

const pushing = (queue: string, ids: readonly string[], more: object = {}): QueueStep => ({
  kind: 'push',
  queue,
  messages: ids.map((id) => ({ id, json: '1', priority: 0, retries: 1, delaySeconds: 0, ...more })),
});

const ids = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at));

/** Loads the rows in reverse, since no index may depend on their order. */
function restarted({ state }: Lab, rows = rowsOf(state)): Lab {
  const { appliedIndex: applied, clusterId } = state;
  return new Lab(
    new State({ applied, clusterId, rows: new Map([...rows].toReversed()), hash: state.hash() }),
  );
}

/** One queue as a plain list, sorted after each push. */
class Model {
  messages: { id: string; priority: number; attempts: number; state: string; receipt?: string }[] = [];
  readonly #pushed = new Set<string>();

  apply(step: QueueStep): void {
    const held = this.messages.find(
      (one) => 'receipt' in step && one.state === 'hidden' && one.receipt === step.receipt,
    );
    if (step.kind === 'push') {
      const { id, priority } = step.messages[0]!;
      if (!this.#pushed.has(id)) this.messages.push({ id, priority, attempts: 0, state: 'ready' });
      this.#pushed.add(id);
      this.messages.sort((a, b) => b.priority - a.priority);
    } else if (step.kind === 'take') {
      const first = this.messages.find(({ state }) => state === 'ready');
      if (first && !held)
        Object.assign(first, { state: 'hidden', receipt: step.receipt, attempts: first.attempts + 1 });
    } else if (step.kind === 'release' && held?.id === step.id) {
      held.state = held.attempts > 1 ? 'dead' : 'ready';
    } else if (step.kind === 'delete') {
      this.messages = this.messages.filter(({ id }) => id !== step.id);
    }
  }
}

test('any steps in any batches agree with the model, also after a restart from the flushed rows', () => {
  const queue = 'mail';
  const draw = fc.tuple(fc.nat(3), fc.nat(3), fc.constantFrom('a', 'b'), fc.nat(2));
  const batches = fc.array(fc.tuple(fc.array(draw), fc.boolean()), { minLength: 20 });
  const stepsFor = (id: string, receipt: string, priority: number): readonly QueueStep[] => [
    pushing(queue, [id], { priority }),
    { kind: 'take', queue, receipt, hideSeconds: 1 },
    { kind: 'release', queue, id, receipt, delaySeconds: 0, reason: '' },
    { kind: 'delete', queue, id },
  ];
  fc.assert(
    fc.property(batches, (all) => {
      let lab = new Lab();
      const model = new Model();
      const disk = rowsOf(lab.state);
      for (const [at, [draws, restarts]] of all.entries()) {
        // Few ids are in use at a time, so that steps meet. They move on, because an id is pushed only once.
        const steps = draws.map(
          ([kind, id, ...rest]) => stepsFor(String(id + Math.floor(at / 3)), ...rest)[kind]!,
        );
        apply(lab, steps);
        for (const one of steps) model.apply(one);
        for (const [key, row] of lab.state.takeDirty()) {
          if (row === undefined) disk.delete(key);
          else disk.set(key, row);
        }
        const hash = hashOfRows(disk);
        expect(lab.state.hash()).toBe(hash);
        if (restarts) lab = restarted(lab, disk);
        expect(
          messageStates.map((state) =>
            lab.state.queues.messages(queue, state).map((one) => [one.id, one.attempts]),
          ),
        ).toEqual(
          messageStates.map((state) =>
            model.messages.filter((one) => one.state === state).map((one) => [one.id, one.attempts]),
          ),
        );
      }
    }),
    { numRuns: 40 },
  );
});

test('the expiry of an old timer leaves an extended message hidden', () => {
  const lab = new Lab();
  const delivery = { queue: 'mail', id: '0', receipt: 'a', hideSeconds: 1 };
  apply(lab, [pushing('mail', ['0']), { kind: 'take', ...delivery }]);
  const started = lab.state.appliedIndex;
  expect(
    apply(lab, [
      { kind: 'extend', ...delivery },
      { kind: 'expire', queue: 'mail', id: '0', started },
    ]),
  ).toEqual(['done', 'skipped']);
});

test('one entry deletes any messages in any order, and leaves the others in order', () => {
  const all = ids(20);
  fc.assert(
    fc.property(fc.shuffledSubarray(all), (gone) => {
      const lab = new Lab();
      apply(lab, [pushing('mail', all)]);
      apply(
        lab,
        gone.map((id) => ({ kind: 'delete', queue: 'mail', id })),
      );
      const left = lab.state.queues.messages('mail', 'ready').map(({ id }) => id);
      expect(left).toEqual(all.filter((id) => !gone.includes(id)));
    }),
  );
});

test('the state forgets the oldest deletions beyond its bound, also after a restart', () => {
  const first = new Lab();
  const remove = (id: string): QueueStep => ({ kind: 'delete', queue: 'mail', id });
  const all = ids(queueLimits.tombstonesMax);
  apply(first, [pushing('mail', [...all, 'a', 'b']), ...all.map(remove)]);
  const lab = restarted(first);
  apply(lab, [remove('a'), pushing('mail', ['0', '1', '2', 'a']), remove('b'), remove('0')]);
  apply(lab, [pushing('mail', ['0', '1', '2', '3', 'a', 'b'])]);
  expect(lab.state.queues.messages('mail', 'ready').map(({ id }) => id)).toEqual(['1', '2']);
  expect([...lab.state.rows()].filter(({ kind }) => kind === 'Message')).toHaveLength(all.length + 2);
});

test('a full queue refuses a whole push, and the other steps of the batch go on', () => {
  const json = `"${'x'.repeat(queueLimits.messageBytesMax - 2)}"`;
  const full = ids(queueLimits.queueMax.bytes / json.length);
  const outcomes = apply(new Lab(), [
    pushing('a', [...full, 'more'], { json }),
    pushing('a', full, { json }),
    pushing('b', ids(queueLimits.queueMax.messages + 1)),
    pushing('b', full, { json }),
    pushing('c', ['0']),
    { kind: 'delete', queue: 'a', id: '0' },
    pushing('c', ['0']),
  ]);
  expect(outcomes).toEqual(['queueFull', 'done', 'queueFull', 'done', 'clusterFull', 'done', 'done']);
});

test('an emptied queue makes room for another', () => {
  const lab = new Lab();
  apply(
    lab,
    ids(queueLimits.queuesMax).map((queue) => pushing(queue, ['0'])),
  );
  const more = pushing('more', ['0']);
  const repeated = pushing('0', ['0']);
  expect(apply(lab, [more, { kind: 'delete', queue: '0', id: '0' }, more, repeated])).toEqual([
    'clusterFull',
    'done',
    'done',
    'done',
  ]);
});
