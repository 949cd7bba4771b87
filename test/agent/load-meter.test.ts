// The CPU load of a node, from a fake /proc/stat.

import * as os from 'node:os';
import { expect, test } from 'vitest';
import { createLoadMeter } from '../../agent/fingerprint/node-facts.ts';

/** Each core has the ticks of user, nice, system, idle, iowait and irq. The line with their sum must not count as a core. */
const statOf = (...cores: readonly string[]): string =>
  ['cpu  9 9 9 9 9 9 0 0 0 0', ...cores.map((ticks, at) => `cpu${at} ${ticks} 0 0 0 0`), 'intr 7 7'].join(
    '\n',
  );

test('it reports the cores in use since boot, and then since the previous call', () => {
  let stat = statOf('50 0 0 50 0 0', '0 0 0 100 0 0');
  const measure = createLoadMeter(() => stat);
  expect(measure().cpu).toBe(0.5);
  stat = statOf('60 20 30 50 0 40', '25 0 0 175 0 0');
  expect(measure().cpu).toBe(1.25);
  expect(measure().cpu, 'no tick has passed').toBe(1.25);
  stat = statOf('60 20 30 100 50 40', '25 0 0 275 0 0');
  expect(measure().cpu, 'waiting for a disk is no load').toBe(0);
});

test('it counts cores with numbers of two digits', () => {
  expect(createLoadMeter(() => statOf(...Array<string>(12).fill('1 0 0 1 0 0')))().cpu).toBe(6);
});

test('without /proc, it uses the times that Node reports', () => {
  const { cpu } = createLoadMeter(() => '')();
  expect(cpu).toBeGreaterThan(0);
  expect(cpu).toBeLessThanOrEqual(os.cpus().length);
});
