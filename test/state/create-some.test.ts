// One entry that places several replicas.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying, hashOfRows, Lab, rowsOf } from './lab.ts';

type Wish = readonly [index: number, node: string];

function labWith(overrides: Partial<ServiceSpec> = {}): Lab {
  const lab = new Lab();
  for (const node of ['a', 'b', 'c']) lab.register(node);
  lab.run(applying('shop', { web: { replicas: 12, ...overrides } }));
  return lab;
}

function creationOfSome(lab: Lab, wishes: readonly Wish[]): CommandBody {
  const { index: _index, node: _node, ...planned } = lab.creation('web', 0, '');
  const replicas = wishes.map(([index, node]) => ({ index, node }));
  return { ...planned, kind: 'assignment.createSome', replicas };
}

const outcomeIn = ({ state }: Lab): unknown => ({
  replicas: state.assignmentsOfService('web').map(({ spec: { fence: _fence, ...spec } }) => spec),
  allocated: Array.from(state.nodes.values(), ({ status }) => status.allocated),
  observed: state.services.get('web')?.status.observedGeneration,
});

test('it does what one entry for each replica would do, and is refused if all of those would be', () => {
  const specs = fc.constantFrom<Partial<ServiceSpec>>(
    {},
    { resources: { cpu: 1.5, memory: 0 } },
    { ports: [{ name: 'http', port: 80 }] },
    { placement: { labels: {}, strategy: 'spread', apart: true } },
    { rollout: { strategy: 'recreate' } },
  );
  const wish = fc.tuple(fc.nat(12), fc.constantFrom('a', 'b', 'c', 'a', 'b', 'c', 'gone'));
  const lists = fc.uniqueArray(wish, { selector: ([index]) => index, minLength: 1, maxLength: 5 });
  const verdicts = new Set<string>();
  fc.assert(
    fc.property(specs, lists, (spec, wishes) => {
      const [together, singly] = [labWith(spec), labWith(spec)];
      for (const lab of [together, singly]) lab.place('web', 2, 'a');
      const taken = wishes.filter(([index, node]) => !singly.refusal(singly.creation('web', index, node)));
      verdicts.add(taken.length === 0 ? 'none' : taken.length < wishes.length ? 'some' : 'all');
      expect(together.refusal(creationOfSome(together, wishes))).toBe(taken.length > 0 ? undefined : 'STALE');
      expect(outcomeIn(together)).toEqual(outcomeIn(singly));
      expect(together.state.hash()).toBe(hashOfRows(rowsOf(together.state)));
    }),
    { numRuns: 300 },
  );
  expect(verdicts.size).toBe(3);
});

test('each replica has a higher fence than those before it, in the same entry too', () => {
  const lab = labWith();
  lab.place('web', 0, 'a');
  lab.run(
    creationOfSome(lab, [
      [1, 'b'],
      [2, 'b'],
      [3, 'c'],
    ]),
  );
  lab.place('web', 4, 'a');
  const fences = lab.state.assignmentsOfService('web').map(({ spec }) => spec.fence ?? 0);
  expect(fences).toEqual([...new Set(fences)].sort((a, b) => a - b));
  expect(fences).toHaveLength(5);
});

test('an index that comes twice never gives two replicas', () => {
  const lab = labWith();
  expect(
    lab.refusal(
      creationOfSome(lab, [
        [1, 'a'],
        [1, 'b'],
      ]),
    ),
  ).toBe('INTERNAL');
  expect(lab.state.assignments.size).toBe(0);
});
