// What keys and commands do to the cluster, what they ask before, and command mode.

import { describe, expect, test } from 'vitest';
import { emptyMemory } from '../../src/views/model/memory.ts';
import { write } from '../../src/views/model/questions.ts';
import { parseMemory } from '../../tui/memory-file.ts';
import { demoStats } from './demo-cluster.ts';
import { demoPlanner } from './demo-cluster.ts';
import { node } from './demo.ts';
import { Driver, requestsOf } from './driver.ts';

describe('writes', () => {
  test('scaling up is done at once, scaling down is asked', () => {
    const driver = Driver.live();
    driver.press('1');
    expect(requestsOf(driver.press('S', 'backspace', '6', 'enter'))).toEqual([['scale', 'api', 6]]);
    expect(requestsOf(driver.press('S', 'backspace', '1', 'enter'))).toEqual([]);
    expect(driver.row('service/api')).toContain('4 to 1 replica; 3 processes will stop');
    expect(requestsOf(driver.press('x', 'enter', 'space'))).toEqual([]);
    expect(requestsOf(driver.press('y'))).toEqual([['scale', 'api', 1]]);
  });

  test.each([
    ['n', []],
    ['escape', []],
    ['y', [['delete', 'services', 'web']]],
  ])('deletion answered with %s writes %j', (response, writes) => {
    const driver = Driver.live();
    driver.press('1', 'G', 'ctrl-d');
    expect(driver.row('service/web')).toContain('3 running replicas will stop');
    expect(requestsOf(driver.press(response))).toEqual(writes);
  });

  test('act on every marked row, and the marks go', () => {
    const driver = Driver.live();
    driver.press('1', 'space', 'down', 'space');
    expect(driver.row('Services')).toContain('2 marked');
    driver.press('R');
    expect(requestsOf(driver.press('y'))).toEqual([
      ['restart', 'api'],
      ['restart', 'mail'],
    ]);
    expect(driver.row('Services')).not.toContain('marked');
  });

  test('services are stopped after a question, and started at once', () => {
    const driver = Driver.live();
    expect(requestsOf(driver.press('1', 'O'))).toEqual([]);
    expect(driver.row('service/api')).toContain('will stop until it is started');
    expect(requestsOf(driver.press('y'))).toEqual([['stop', 'api']]);
    expect(requestsOf(driver.type(':start api'))).toEqual([['start', 'api']]);
  });

  test('a rollout is held, let go on and promoted at once, and aborted after a question', () => {
    const driver = Driver.live();
    driver.press('1');
    const on = (action: string) => [['rollout', 'api', action]];
    expect(requestsOf(driver.press('H'))).toEqual(on('pause'));
    expect(requestsOf(driver.type(':resume api'))).toEqual(on('resume'));
    expect(requestsOf(driver.press('P'))).toEqual(on('promote'));
    expect(requestsOf(driver.press('A'))).toEqual([]);
    expect(driver.row('service/api: revision 7')).toContain('is rolled back to the last complete one');
    expect(requestsOf(driver.press('y'))).toEqual(on('abort'));
  });

  test('nodes are cordoned and labelled at once, and drained after a question', async () => {
    const driver = Driver.live();
    driver.press('3');
    expect(requestsOf(driver.press('C'))).toEqual([['cordon', 'pi-1']]);
    expect(requestsOf(driver.type(':uncordon pi-1'))).toEqual([['uncordon', 'pi-1']]);
    const labels = { disk: 'ssd', zone: null };
    expect(requestsOf(driver.type(':label pi-1 disk=ssd zone-'))).toEqual([['label', 'pi-1', labels]]);
    expect(requestsOf(driver.type(':label pi-1 disk'))).toEqual([]);
    expect(requestsOf(driver.press('D'))).toEqual([]);
    expect(requestsOf(driver.press('y'))).toEqual([]);
    await driver.answer(demoPlanner);
    expect(driver.row('web/0')).toContain('probably pi-3');
    expect(requestsOf(driver.press('y'))).toEqual([['drain', 'pi-1', {}]]);
  });

  test('a drain says what fits no other node, and with a time what that means', async () => {
    const driver = Driver.live();
    driver.press('3');
    driver.type(':drain pi-1 10m');
    await driver.answer(demoPlanner);
    expect(driver.row('Replicas that are left')).toContain('after 10m will be stopped');
    expect(driver.row('mail/0')).toContain('stays: no other node has the label');
    expect(requestsOf(driver.press('y'))).toEqual([['drain', 'pi-1', { deadlineSeconds: 600 }]]);
    driver.type(':drain pi-1 soon');
    expect(driver.row('the deadline')).toContain('"soon"');
  });

  test('a drain that the quorum refuses needs a second confirmation, which forces it', async () => {
    const driver = Driver.live();
    driver.type(':drain pi-1');
    await driver.answer({
      planDrain: async () => [{ node: 'pi-1', quorum: 'The quorum needs pi-1', departures: [] }],
    });
    expect(requestsOf(driver.press('y', 'f'))).toEqual([]);
    expect(driver.text()).toContain('The quorum needs pi-1');
    expect(requestsOf(driver.press('y'))).toEqual([['drain', 'pi-1', { force: true }]]);
  });

  test('a drain without a plan promises nothing, and can be confirmed', async () => {
    const driver = Driver.live();
    driver.type(':drain pi-1');
    await driver.answer({ planDrain: () => Promise.reject(new Error('no such route')) });
    expect(driver.row('no plan')).toContain('no such route');
    expect(requestsOf(driver.press('y'))).toEqual([['drain', 'pi-1', {}]]);
  });

  test('labels that people gave are typed over', () => {
    const driver = Driver.live();
    const labelled = { ...node('pi-1'), spec: { labels: { disk: 'ssd', rack: 'a' } } };
    const changes = [{ type: 'MODIFIED', object: labelled } as const];
    driver.take({ kind: 'changes', changes, resourceVersion: '19000' });
    driver.press('3', 'e');
    expect(driver.row('Labels of pi-1')).toContain('disk=ssd rack=a');
    expect(requestsOf(driver.press('backspace', 'b', 'enter'))).toEqual([['label', 'pi-1', { rack: 'b' }]]);
    driver.press('e', ...Array.from({ length: 7 }, () => 'backspace'));
    expect(requestsOf(driver.press('enter'))).toEqual([['label', 'pi-1', { rack: null }]]);
    driver.press('e');
    expect(requestsOf(driver.press('enter'))).toEqual([]);
  });

  test('what touches the quorum shows what may be lost before and after', () => {
    const driver = Driver.live();
    driver.press('4', 'ctrl-d');
    expect(driver.row('voters 3')).toContain('voters 3 to 2, can lose 1 before, 0 after');
    expect(requestsOf(driver.press('y'))).toEqual([['removePeer', 'pi-1']]);
    driver.press('T');
    expect(driver.row('hands leadership')).toContain('pi-2 hands leadership to pi-1');
    expect(driver.row('voters 3')).toContain('can lose 1 before, 1 after');
    expect(requestsOf(driver.press('y'))).toEqual([['transferLeadership', 'pi-1']]);
  });

  test('a voter that is missing is told before another one is taken away', () => {
    const driver = Driver.live();
    driver.take({ kind: 'stats', stats: demoStats(0, { quorum: { need: 2, have: 2, voters: 3 } }) });
    driver.press('4', 'ctrl-d');
    expect(driver.row('unreachable')).toContain('1 voter of 3');
  });

  test('only a node that is down can be deleted', () => {
    const driver = Driver.live();
    driver.press('3', 'ctrl-d');
    expect(driver.row('is not down')).toContain('node/pi-1');
    driver.take({
      kind: 'changes',
      changes: [{ type: 'MODIFIED', object: node('pi-5', { state: 'down' }) }],
      resourceVersion: '19000',
    });
    driver.press('G', 'ctrl-d');
    expect(requestsOf(driver.press('y'))).toEqual([['delete', 'nodes', 'pi-5']]);
  });

  test('undo sends nothing for a service that has only been restarted', async () => {
    const driver = Driver.live();
    driver.press('1', 'U');
    const items = [{ revision: 7, repeats: 6 }, { revision: 6 }];
    await driver.answer({ revisions: async () => ({ items }) });
    expect(driver.text()).toContain('api runs the oldest version');
    expect(requestsOf(driver.press('y'))).toEqual([]);
  });

  test('undo goes to the selected revision, and not to the current one', async () => {
    const driver = Driver.live();
    driver.press('1', 'v', 'U');
    expect(driver.row('current one')).toContain('revision 7');
    driver.press('down', 'U');
    await driver.answer({ revisions: async () => ({ items: [{ revision: 7 }, { revision: 6 }] }) });
    expect(requestsOf(driver.press('y'))).toEqual([['undo', 'api', { revision: 6 }]]);
  });

  test('none are made with --read-only, by key or by command', () => {
    const driver = Driver.live({ readOnly: true });
    driver.press('1');
    for (const key of ['e', 'S', 'R', 'U', 'ctrl-d']) expect(driver.press(key)).toEqual([]);
    driver.type(':scale web 9');
    expect(driver.row('read-only')).toBeDefined();
    driver.press('4', 'T', 'y', 'ctrl-d', 'y');
    expect(requestsOf(driver.effects)).toEqual([]);
    driver.type(':replicas');
    driver.press('s');
    expect(driver.effects.some((one) => one.kind === 'edit' || one.kind === 'shell')).toBe(false);
  });

  test('what came of one is said', () => {
    const driver = Driver.live();
    driver.take({
      kind: 'written',
      write: write('scale service/web to 5', (client) => client.scale('web', 5)),
      outcome: 'accepted',
    });
    expect(driver.row('accepted')).toContain('scale service/web to 5: accepted');
    driver.take({ kind: 'failed', what: 'transfer leadership', error: 'pi-3 is too far behind' });
    expect(driver.row('too far behind')).toContain('transfer leadership: ');
    driver.pass(10_000);
    expect(driver.text()).not.toContain('too far behind');
  });
});

describe('commands', () => {
  test.each([
    ['svc', 'Services'],
    ['no', 'Nodes'],
    ['ev', 'Events'],
    ['why mail', 'Why service/mail'],
    ['plan --lose pi-3', 'Plan without node/pi-3 [2]'],
    ['plan', 'usage: :plan NODE'],
    ['describe node/pi-3', 'Describe node/pi-3'],
    ['yaml mail/0', 'YAML assignment/mail-0-r3'],
    ['revisions api', 'Revisions service/api'],
    ['logs web/1', 'Logs service/web'],
    ['services -l tier=front', '[1 of 4] /-l tier=front'],
    ['nonsense', 'there is no command "nonsense"'],
    ['why nobody', 'there is no nobody'],
    ['logs', 'usage: :logs SERVICE'],
  ])(':%s leads to %s', (text, shown) => {
    const driver = Driver.live();
    driver.type(`:${text}`);
    expect(driver.text()).toContain(shown);
  });

  test('Tab completes what is suggested, by the words of that command', () => {
    const driver = Driver.live();
    driver.press(':', 's', 'c', 'tab');
    expect(driver.canvas().texts().at(-1)).toBe(':scale');
    driver.press('space', 'w', 'tab');
    expect(driver.canvas().texts().at(-1)).toBe(':scale web');
    expect(requestsOf(driver.press('space', '9', 'enter'))).toEqual([['scale', 'web', 9]]);
  });

  test('up and down bring back old ones, which are remembered', () => {
    const driver = Driver.live({ memory: { ...emptyMemory, commands: ['nodes'] } });
    driver.type(':svc');
    driver.press(':', 'up', 'up');
    expect(driver.canvas().texts().at(-1)).toBe(':nodes');
    driver.press('down');
    expect(driver.canvas().texts().at(-1)).toBe(':svc');
    const remembered = driver.effects.flatMap((one) => (one.kind === 'remember' ? [one.memory] : [])).at(-1);
    expect(remembered?.commands).toEqual(['nodes', 'svc']);
    expect(remembered?.view).toBe('services');
    expect(parseMemory(JSON.stringify(remembered))).toEqual(remembered);
  });

  test('a memory that is damaged is forgotten, not feared', () => {
    expect(parseMemory('{"view":"cellar","sorts":[],"commands":[1,"a"],"wrap":"yes"}')).toEqual({
      ...emptyMemory,
      commands: ['a'],
    });
    expect(parseMemory('{')).toEqual(emptyMemory);
  });
});
