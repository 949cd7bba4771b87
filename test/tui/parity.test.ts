// The terminal UI and the dashboard know the same about an app, and can do the same to it.
//
// A new action or fact needs a request or a field of an object. Neither UI may use those itself, so it goes into src/views/apps, and
// both UIs must use all that they share.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { appActions } from '../../src/views/apps/actions.ts';
import { appKeyAliases, appMenuKey, appViewKeys } from '../../tui/model/apps/bindings.ts';
import { openHomelab } from './demo-apps.ts';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const filesIn = (directory: string): readonly string[] =>
  readdirSync(join(root, directory)).flatMap((name) => (/\.tsx?$/.test(name) ? `${directory}/${name}` : []));

const uis = {
  dashboard: [...filesIn('web/apps'), 'web/data/data.tsx', 'web/data/timeline.tsx'],
  terminal: [...filesIn('tui/model/apps'), 'tui/reading.ts'],
};

const shared = [
  ...['actions', 'facts', 'history', 'restore', 'undo', 'update'].map((name) => `src/views/apps/${name}.ts`),
  'src/importing/protect-running.ts',
];

const uses = (files: readonly string[], name: string): boolean =>
  files.some((file) => new RegExp(`\\b${name}\\b`).test(read(file)));

test('each UI uses every shared action and fact that the other one does', () => {
  const names = shared.flatMap((file) =>
    Array.from(read(file).matchAll(/^export (?:const|(?:async )?function) (\w+)/gm), ([, name = '']) => name),
  );
  const onlyIn = (one: keyof typeof uis, other: keyof typeof uis): readonly string[] =>
    names.filter((name) => uses(uis[one], name) && !uses(uis[other], name));
  expect(names).toContain('survivalOf');
  expect(onlyIn('terminal', 'dashboard')).toEqual([]);
  expect(onlyIn('dashboard', 'terminal')).toEqual(['dataOfVolume']); // It is for the page of a volume.
});

test('neither UI makes a request about an app, or reads its objects, by itself', () => {
  const own = Object.values(uis)
    .flat()
    .flatMap((file) =>
      Array.from(
        read(file).matchAll(
          /\b(?:client|own)\.\w+\(|\bwrite\(|(?<![\w-])(?:status|spec)\.\w+|\.(?:status|spec)\b[^.]/g,
        ),
        ([text]) => `${file}: ${text}`,
      ),
    );
  // The dashboard's button that schedules backups belongs to the setup of the cluster, and a role to the user.
  expect(own).toEqual(['web/data/data.tsx: spec.backup', 'tui/reading.ts: client.whoami(']);
});

test('the dashboard has a button for each action that its heading leaves out', () => {
  const [, list = ''] = /const inPanels = new Set\(\[(.*)\]\)/.exec(read('web/apps/commands.tsx')) ?? [];
  const code = uis.dashboard.map(read).join('\n');
  const lacking = Array.from(list.matchAll(/'(\w+)'/g), ([, name]) => name).filter(
    (name) => !code.includes(`appCommand('${name}'`),
  );
  expect(lacking).toEqual(['restore']); // Each moment of the timeline has its own, from `restoresOf`.
});

test('no two keys on an app collide, and none takes a key of all tables', () => {
  const actions = appActions.filter(({ name }) => name !== 'start'); // It shares the key of `stop`.
  const keys = [...actions, ...appViewKeys].map(({ key }) => key);
  keys.push(appMenuKey, ...Object.keys(appKeyAliases), ...'0123456789:/?<>jkgGoq'.split(''));
  expect(keys).toEqual([...new Set(keys)]);
});

test.each(appActions)(
  'the terminal UI responds to the key of $name, and lists it in its help',
  async (action) => {
    const driver = await openHomelab({ width: 110 });
    const before = driver.text();
    expect(driver.press(action.key).length > 0 || driver.text() !== before).toBe(true);
    driver.press('escape', '?');
    expect(driver.text()).toContain(action.description);
  },
);
