import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { choose, LeastUsed } from '../../src/server/control/scheduler/ranking.ts';
import { byUse, type Standing } from '../../src/server/control/scheduler/standings.ts';
import { applying, Lab } from '../state/lab.ts';

const node = fc.record({
  milliCpu: fc.nat(2),
  memory: fc.nat(2),
  own: fc.nat(1),
  zone: fc.nat(2),
  milliCpuMax: fc.nat(6),
});
/** Between two choices another service takes room on one node, and one node cannot be used. */
const round = fc.record({ taken: fc.nat(20), barred: fc.nat(20), milliCpu: fc.nat(2) });

test('nodes in the order of their use give the choices of a look at all of them', () => {
  const lab = new Lab();
  lab.run(applying('shop', { web: {} }));
  fc.assert(
    fc.property(fc.array(node, { maxLength: 12 }), fc.array(round, { minLength: 8 }), (nodes, rounds) => {
      const zones = [{ own: 0 }, { own: 0 }, { own: 0 }];
      const places = nodes.map(({ milliCpu, memory, own, zone, milliCpuMax }, position) => {
        const value = zones[zone] as { own: number };
        value.own += own;
        const use = { milliCpu, memory, replicas: own };
        return { candidate: { standing: { position, use } as Standing, use }, own, value, milliCpuMax };
      });
      type Place = (typeof places)[number];
      const fits = ({ candidate, milliCpuMax }: Place): boolean => candidate.use.milliCpu <= milliCpuMax;
      const leastUsed = new LeastUsed({
        byUse: places.map(({ candidate }) => candidate.standing).sort((a, b) => byUse(a.use, b.use)),
        values: zones,
        placeAt: (position) => places[position] as Place,
        fits,
      });
      for (const { taken, barred, milliCpu } of rounds) {
        const isOpen = (place: object): boolean => place !== places[barred];
        const chosen = leastUsed.choose(isOpen);
        expect(chosen).toBe(choose(places.filter(isOpen).filter(fits), lab.service('web'), 0));
        if (chosen === undefined) continue;
        chosen.own += 1;
        chosen.value.own += 1;
        for (const { candidate } of [chosen, places[taken] ?? chosen]) {
          const { use } = candidate;
          candidate.use = { ...use, milliCpu: use.milliCpu + milliCpu, replicas: use.replicas + 1 };
        }
      }
    }),
    { numRuns: 500 },
  );
});
