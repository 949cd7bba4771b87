// Markup and terminal escapes in data reach the screen as text.

import { expect, test } from 'vitest';
import { Driver } from './driver.ts';
import { markedObjects, markup, obeyed, tags } from './markup.ts';

function marked(): Driver {
  const driver = Driver.live({ width: 200, height: 60 });
  driver.take({ kind: 'reset', items: markedObjects, resourceVersion: '18234' });
  return driver;
}

test.each(['services', 'assignments', 'nodes', 'settings', 'events', 'pulse', 'xray'])(
  '%s, and its details',
  (view) => {
    const driver = marked();
    const screens = [[], ['d'], ['y'], ['w']].map((keys) => {
      driver.type(`:${view}`);
      driver.press(...keys);
      return driver.text();
    });
    expect(screens.join('\n')).toContain(tags);
    expect(screens.join('\n')).not.toMatch(obeyed);
  },
);

test('logs', () => {
  const driver = marked();
  driver.press('1', 'l');
  const lines = [{ index: 0, time: '2026-03-01T11:00:00.000Z', line: `said ${markup}` }];
  driver.take({ kind: 'log.lines', stream: 1, lines });
  expect(driver.text()).toContain(`said ${tags}`);
  expect(driver.text()).not.toMatch(obeyed);
});
