// A range of published ports is one entry: its rules, its conflicts, and the feature level that it needs.

import { expect, test } from 'vitest';
import { levelNeededBy } from '../../src/model/command-level.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { firstFree, folded } from '../../src/model/network/port-ranges.ts';
import { writtenPorts } from '../../src/model/network/published-ports.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { assertLevel } from '../../src/server/peer/refusals.ts';
import { like } from '../wording.ts';
import { Lab } from './lab.ts';
import { asked, responseTo, service } from './written.ts';

const media = { name: 'media', target: 10_000, publish: 10_000, count: 10_001, protocol: 'udp' };

const turn = (port: object = {}, fields: object = {}, name = 'turn'): CommandBody =>
  asked(
    name,
    JSON.stringify({ services: [{ name, image: 'turn:1', ports: [{ ...media, ...port }], ...fields }] }),
  );

test('a range is stored as one entry, and its length makes no revision', () => {
  const lab = new Lab();
  lab.run(turn({ count: 100 }));
  lab.run(turn());
  const { spec, status } = lab.service('turn');
  expect(spec.publish).toEqual({ media: { port: 10_000, count: 10_001, protocol: 'udp' } });
  expect([writtenPorts(spec), status.revision]).toEqual([[media], 1]);
});

test.each<[object, object, string]>([
  [{ publish: undefined }, {}, 'set both'],
  [{ target: undefined }, {}, 'set both'],
  [{ count: 1 }, {}, '2'],
  [{ publish: 60_000 }, {}, 'at most 5536'],
  [{ target: 60_000 }, {}, 'at most 5536'],
  [{ port: 9_000 }, {}, 'remove port'],
  [{ protocol: 'tcp', proxyProtocol: true }, {}, 'remove proxyProtocol'],
  [{ address: '127.0.0.1' }, {}, 'remove address'],
  [{ address: '::' }, {}, 'remove address'],
  [{}, { replicas: 2 }, 'one replica'],
  [{}, { everyNode: true }, 'one replica'],
  [{}, { scale: { min: 0, max: 1 } }, 'one replica'],
  [{}, { container: { network: 'host' } }, 'its own network'],
  [{}, { image: undefined, command: 'turn', path: '/srv' }, 'its own network'],
])('a range with %j in a service with %j is refused', (port, fields, hint) => {
  const issue = { path: 'spec.services[0].ports[0].count', message: expect.stringContaining(hint) };
  expect(() => turn(port, fields)).toThrow(
    expect.objectContaining({ issues: expect.arrayContaining([expect.objectContaining(issue)]) }),
  );
});

test.each<[object, number | undefined]>([
  [{ publish: 20_000, count: undefined }, 20_000],
  [{ publish: 20_001, count: undefined }, undefined],
  [{ publish: 9_000, count: 1_001 }, 10_000],
  [{ publish: 9_000, count: 1_000 }, undefined],
  [{ publish: 5_000, count: 30_000 }, 10_000],
  [{ publish: undefined, count: undefined, port: 15_000 }, 15_000],
  [{ protocol: 'tcp' }, undefined],
])('beside a range, %j collides at %s, whichever comes first', (port, shared) => {
  const commands = [turn(), turn(port, {}, 'other')] as const;
  for (const [first, second] of [commands, [commands[1], commands[0]] as const]) {
    const lab = new Lab();
    lab.run(first);
    expect(responseTo(lab, second)).toEqual(
      shared === undefined
        ? [expect.arrayContaining(['created'])]
        : ['INVALID', like(`… ${shared} (UDP): …`)],
    );
  }
});

test('a range cannot have the ports of routes', () => {
  const lab = new Lab();
  lab.run(asked('shop', `{ services: [${service('web', '[{ name: http }]')}], routes: [{ service: web }] }`));
  expect(responseTo(lab, turn({ protocol: 'tcp', publish: 50, count: 100 }))).toEqual([
    'INVALID',
    like('… routes on port 80 …'),
  ]);
});

test('a service with a range is not scaled beyond one replica', () => {
  const lab = new Lab();
  lab.run(turn());
  expect(lab.run({ kind: 'service.scale', name: 'turn', replicas: 2 })).toMatchObject({ code: 'CONFLICT' });
  lab.run({ kind: 'service.scale', name: 'turn', replicas: 0 });
  expect(lab.service('turn').spec.replicas).toBe(0);
});

test.each<[string, object, object | undefined]>([
  ['keeps the range', { count: 2 }, { port: 10_000, count: 10_001 }],
  ['closes a range that the earlier container cannot serve', { target: 60_000, count: 2 }, undefined],
])('an undo %s', (_, earlier, published) => {
  const lab = new Lab();
  lab.run(turn({ ...earlier, protocol: 'tcp' }, { image: 'turn:0' }));
  lab.run(turn({ protocol: 'tcp' }));
  lab.run({ kind: 'service.undo', name: 'turn' });
  const { image, publish } = lab.service('turn').spec;
  expect([image, publish?.['media']]).toEqual(['turn:0', published]);
});

test('a range is proposed only at level 6, and the refusal names the peers to upgrade', () => {
  expect(levelNeededBy(turn({ count: undefined }))).toBeUndefined();
  const need = levelNeededBy(turn()) ?? { level: 0, feature: '' };
  const peers = [
    { id: 'pi-1', level: 6 },
    { id: 'pi-2', level: 5 },
  ] as unknown as ClusterView['peers'];
  expect(() => assertLevel(need, { level: { active: 5, supported: 6 }, peers })).toThrow(
    'A range of ports needs feature level 6, and the cluster is at 5: upgrade orion on pi-2.',
  );
  assertLevel(need, { level: { active: 6, supported: 6 }, peers });
});

const run = (first: number, length: number): { port: number }[] =>
  Array.from({ length }, (_, at) => ({ port: first + at }));

test('only runs of more than 16 ports are folded, in any order', () => {
  const ports = [...run(100, 16), ...run(200, 17).toReversed(), { port: 218 }];
  expect(folded(ports, () => '')).toEqual([...run(100, 16), { port: 200, count: 17 }, { port: 218 }]);
});

test.each([
  [{ port: 9_000 }, [{ port: 9_000, count: 10 }, { port: 9_010 }], 9_011],
  [{ port: 9_000, count: 5 }, [{ port: 9_004 }], 9_005],
  [{ port: 18_000 }, [{ port: 10_000, count: 10_001 }], 8_000],
  [{ port: 10_001, count: 10_001 }, [{ port: 10_000, count: 10_001 }], 20_001],
  [{ port: 9_000 }, [{ port: 1, count: 65_535 }], undefined],
])('the first free ports for %j beside %j begin at %s', (wanted, taken, first) => {
  expect(firstFree(wanted, taken)).toBe(first);
});
