import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { daemonVariables } from '../../src/cli/install/terminal.ts';

test.each(['peer', 'agent'] as const)('in the foreground, the %s has the variables of its unit', (id) => {
  const unit = readFileSync(new URL(`../../examples/systemd/orion-${id}.service`, import.meta.url), 'utf8');
  const variables = Object.entries(daemonVariables(id, {})).map((pair) => pair.join('='));
  expect(variables).toEqual(unit.match(/(?<=^Environment="?)(?!ORION_)\w[^"\n]*/gm));
});

test("the user's own variables override them", () => {
  expect(daemonVariables('peer', { MALLOC_ARENA_MAX: '4', NODE_OPTIONS: '--v8-pool-size=2' })).toEqual({
    MALLOC_ARENA_MAX: '4',
    NODE_OPTIONS: '--v8-pool-size=1 --v8-pool-size=2',
  });
});
