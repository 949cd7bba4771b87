// The apps in the terminal UI: their table, their actions, and who may use them.

import { describe, expect, test } from 'vitest';
import { emptyMemory } from '../../src/views/model/memory.ts';
import { backupMoment, demoLeader, openHomelab } from './demo-apps.ts';
import { demoPlanner } from './demo-cluster.ts';
import { node } from './demo.ts';
import { Driver, requestsOf } from './driver.ts';

async function onApp(name: string, options: Parameters<typeof openHomelab>[0] = {}): Promise<Driver> {
  const driver = await openHomelab({ width: 120, ...options });
  driver.type(`/^${name}`);
  return driver;
}

const names = (driver: Driver): readonly string[] =>
  Array.from(driver.text().matchAll(/^.[▸▾] (\w+)/gm), ([, name = '']) => name);

describe('the first view', () => {
  test('is the apps if there are any, unless the user has left another view', async () => {
    expect((await openHomelab()).text()).toContain('Apps [4]');
    expect((await openHomelab({ memory: { ...emptyMemory, view: 'nodes' } })).text()).toContain('Nodes [3]');
    const empty = new Driver();
    empty.take({ kind: 'reset', items: [node('pi-1')], resourceVersion: '1' });
    expect(empty.text()).toContain('Pulse');
  });

  test.each([80, 45])(
    'in %i columns begins with the dead machine among 40 apps, and then its app',
    async (width) => {
      const driver = await openHomelab({ width, dead: 'pi-3', more: 36 });
      const [, header, title, cause] = driver.text().split('\n');
      expect(header).toContain('Cannot lose another machine: pi-3 is down');
      expect(title).toContain('Apps [40]');
      expect(cause).toContain('The machine pi-3 is down');
      expect(names(driver)[0]).toBe('wiki');
    },
  );

  test('keeps the cursor on the first row until a key is pressed, and then on its app', async () => {
    const { objects: items } = await openHomelab({ dead: 'pi-3' });
    const stopped = async (...keys: readonly string[]): Promise<unknown> => {
      const driver = await openHomelab();
      driver.press(...keys);
      driver.take({ kind: 'reset', items, resourceVersion: '18234' });
      driver.canvas();
      return requestsOf(driver.press('O', 'y'));
    };
    expect(await stopped()).toEqual([['stopApp', 'wiki']]);
    expect(await stopped('g')).toEqual([['stopApp', 'dns']]);
  });

  test('unfolds all services of an app that the filter has found', async () => {
    const driver = await onApp('photos ready', { width: 80 });
    driver.press('enter');
    expect(driver.text()).toMatch(/photos-db +ready[^]*photos-web +ready/);
  });

  test('sums the usage of the services of an app, and sorts by it', async () => {
    const driver = await openHomelab();
    expect(driver.row('photos')).toMatch(/ready +0\.2 +304Mi +yes +40s +9h +yes/);
    expect(driver.row('media')).toMatch(/no +none +none/);
    driver.type(':sort mem desc');
    expect(names(driver)).toEqual(['photos', 'media', 'dns', 'wiki']);
  });
});

describe('an action', () => {
  test.each([
    ['R y', ['restartApp', 'photos']],
    ['r y', ['restartApp', 'photos']],
    ['x R y', ['restartApp', 'photos']],
    ['O y', ['stopApp', 'photos']],
    ['ctrl-d y', ['deleteApp', 'photos']],
    ['b', ['app/photos backup', expect.anything()]],
  ])('%s makes its request with its last key', async (keys, request) => {
    const driver = await onApp('photos');
    const requests = keys.split(' ').map((key) => requestsOf(driver.press(key)));
    expect(requests.flat()).toEqual([request]);
    expect(requests.at(-1)).toHaveLength(1);
  });

  test('moves an app to a node of the plan', async () => {
    const driver = await onApp('photos');
    driver.press('M');
    await driver.answer(demoPlanner);
    expect(requestsOf(driver.press('1', 'y'))).toEqual([['volume/photos-db move', 'pi-3']]);
  });

  test('on an unfolded service concerns only that service', async () => {
    expect(requestsOf((await onApp('photos')).press('enter', 'down', 'R', 'y'))).toEqual([
      ['restart', 'photos-db'],
    ]);
  });

  test('applies to all marked apps, or to none', async () => {
    const driver = await openHomelab();
    expect(requestsOf(driver.press('space', 'down', 'space', 'b'))).toEqual([]);
    expect(driver.text()).toContain('backup dns: it has no volumes');
    expect(requestsOf(driver.press('O', 'y'))).toEqual([
      ['stopApp', 'dns'],
      ['stopApp', 'photos'],
    ]);
  });

  test('is also a command, which prefers a service of the same name', async () => {
    const driver = await openHomelab();
    driver.type(':restart photos');
    expect(requestsOf(driver.press('y'))).toEqual([['restartApp', 'photos']]);
    driver.type(':restart photos-db');
    expect(requestsOf(driver.press('y'))).toEqual([['restart', 'photos-db']]);
    driver.type(':update fotos');
    expect(driver.text()).toContain('there is no app fotos');
  });

  test('keeps its app when another one takes the cursor during the confirmation', async () => {
    const driver = await openHomelab();
    driver.press('G', 'O');
    const wiki = driver.objects.filter(({ metadata }) => metadata.owner === 'wiki');
    driver.take({
      kind: 'changes',
      changes: wiki.map((object) => ({ type: 'DELETED', object })),
      resourceVersion: '18234',
    });
    expect(driver.text()).toContain('Apps [3]');
    expect(requestsOf(driver.press('up', 'y'))).toEqual([['stopApp', 'wiki']]);
  });

  test.each([
    [{ role: 'readonly' }, 'needs the role developer, and you have readonly'],
    [{ readOnly: true }, 'this screen is read-only'],
  ])('is refused with %o, but the timeline opens', async (options, refusal) => {
    const driver = await onApp('photos', options);
    for (const key of ['R', 'O', 'u', 'U', 'M', 'b', 's', 'ctrl-d']) {
      expect(driver.press(key)).toEqual([]);
      expect(driver.text()).toContain(refusal);
    }
    driver.press('B');
    await driver.respond(demoLeader);
    expect(requestsOf(driver.press('enter'))).toEqual([]);
    expect(driver.row('restore')).toContain(refusal);
  });

  test('fails it over to the copy that it has shown', async () => {
    const driver = await openHomelab({ dead: 'pi-3', width: 120 });
    expect(driver.text()).toContain('wiki needs a manual failover');
    expect(requestsOf(driver.press('M', 'F'))).toEqual([]);
    expect(requestsOf(driver.press('y'))).toEqual([
      ['volume/wiki-db failover', expect.objectContaining({ to: 'pi-1' })],
    ]);
  });

  test('opens a shell in the chosen service', async () => {
    expect((await onApp('photos')).press('s', '2')).toEqual([
      { kind: 'shell', service: 'photos-web', replica: 0 },
    ]);
  });
});

describe('an update', () => {
  test('cannot be confirmed before its images are shown, and goes to exactly those', async () => {
    const driver = await onApp('photos');
    expect(requestsOf(driver.press('u', 'y'))).toEqual([]);
    await driver.respond(demoLeader);
    expect(driver.text()).toContain('photos-web: 1.0 → 1.1');
    const images = [{ service: 'photos-web', image: expect.stringContaining(':1.1@sha256:') }];
    expect(requestsOf(driver.press('s', 'y'))).toEqual([['app/photos start', { images, trial: false }]]);
  });

  test('is not offered if an image could not be checked', async () => {
    const driver = await onApp('photos');
    driver.press('u');
    const checked = { ...(await demoLeader.checkUpdates()), problems: ['photos-db: timed out'] };
    await driver.respond({ checkUpdates: async () => checked });
    expect(driver.text()).toContain('Could not check photos-db: timed out');
    expect(requestsOf(driver.press('y'))).toEqual([]);
  });

  test('that was cancelled does not replace a later confirmation', async () => {
    const driver = await onApp('photos');
    driver.press('u', 'n', 'R');
    await driver.respond(demoLeader);
    expect(requestsOf(driver.press('y'))).toEqual([['restartApp', 'photos']]);
  });
});

describe('replacing data', () => {
  function leaderOf({ objects }: Driver): object {
    const items = objects.filter(({ kind }) => kind === 'Service');
    const get = async (_: string, name: string) => items.find(({ metadata }) => metadata.name === name);
    return { ...demoLeader, get, listAll: async () => ({ items }) };
  }

  test('by an undo needs a choice, and then a confirmation that says what is lost', async () => {
    const driver = await onApp('photos');
    driver.press('U');
    await driver.respond(demoLeader);
    expect(requestsOf(driver.press('y', 'enter', '1'))).toEqual([]);
    expect(driver.text()).toMatch(/its data of .* \(24h old\)\. What it has written to photos db/);
    expect(requestsOf(driver.press('y'))).toEqual([['app/photos undo', { revision: 100 }]]);
  });

  test('is also offered by the undo of a service, which keeps its data only by choice', async () => {
    const driver = await openHomelab({ width: 120 });
    driver.type(':undo photos-web');
    await driver.answer(leaderOf(driver));
    expect(requestsOf(driver.press('y', 'enter'))).toEqual([]);
    expect(driver.text()).toContain('The version and its data');
    expect(requestsOf(driver.press('2', 'y'))).toEqual([
      ['undo', 'photos-web', { revision: 1, keepData: true }],
    ]);
  });

  test('is not offered by the undo of a service if the leader cannot restore it', async () => {
    const driver = await openHomelab({ width: 120 });
    driver.type(':undo photos-web');
    const planUndo = (): Promise<never> => Promise.reject(new Error('The data of that time is gone.'));
    await driver.answer({ ...leaderOf(driver), appUpdates: () => ({ planUndo }) });
    expect(driver.text()).toContain('The data of that time is gone.');
    expect(requestsOf(driver.press('y'))).toEqual([['undo', 'photos-web', { revision: 1, keepData: true }]]);
  });

  test('is left out by an undo of only the version, to the revision that is selected in the history', async () => {
    const driver = await onApp('photos');
    driver.press('v');
    await driver.respond(demoLeader);
    driver.press('U');
    await driver.respond(demoLeader);
    expect(requestsOf(driver.press('2', 'y'))).toEqual([
      ['undoApp', 'photos', { revision: 200, keepData: true }],
    ]);
  });

  test('by a restore takes the confirmed backup, although the timeline has changed since', async () => {
    const driver = await onApp('photos');
    driver.press('B');
    await driver.respond(demoLeader);
    expect(requestsOf(driver.press('down', 'enter'))).toEqual([]);
    expect(driver.text()).toMatch(/replaces photos-db with the data of .*33h old/);
    const volumes = driver.objects.filter((one) => one.kind === 'Volume');
    const changes = volumes.map((one) => {
      const object = { ...one, metadata: { ...one.metadata, resourceVersion: '18234' } };
      return { type: 'MODIFIED', object } as const;
    });
    driver.take({ kind: 'changes', changes, resourceVersion: '18234' });
    await driver.respond({
      appVolumes: () => ({ history: async () => ({ moments: [backupMoment('new', 1)], warnings: [] }) }),
    });
    expect(driver.text()).toContain('Data app/photos [1]');
    expect(requestsOf(driver.press('y'))).toEqual([
      ['app/photos restore', { at: '77c01b3d', partial: false }],
    ]);
  });

  test('can be read to its end in a small terminal', async () => {
    const driver = await onApp('photos', { width: 45, height: 10 });
    driver.press('B');
    await driver.respond(demoLeader);
    driver.press('enter');
    expect(driver.text()).toContain('down scrolls');
    driver.press('pagedown', 'pagedown');
    expect(driver.text()).toContain('imports.');
  });
});

test('the logs of an app are merged by time, and filtered by service', async () => {
  const driver = await onApp('photos');
  expect(driver.press('l')).toContainEqual(
    expect.objectContaining({ kind: 'logs.open', service: 'app/photos' }),
  );
  for (const [source, ...seconds] of [['photos-web', 1, 3] as const, ['photos-db', 2] as const]) {
    const lines = seconds.map((at) => ({
      source,
      index: 0,
      time: `2026-03-01T11:59:0${at}.000Z`,
      line: `line ${at}`,
    }));
    driver.take({ kind: 'log.lines', stream: 1, lines });
  }
  const shown = (): unknown => driver.text().match(/\w+\/0 line \d/g);
  expect(shown()).toEqual(['web/0 line 1', 'db/0 line 2', 'web/0 line 3']);
  driver.type('/photos-db');
  expect(driver.text()).not.toContain('photos-web/0');
});
