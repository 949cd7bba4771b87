// An own proxy reaches only the containers of its node, so the apps behind it return there.

import { describe, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { keptPortsKey } from '../../src/model/network/network-rows.ts';
import { hostsSetting } from '../../src/model/network/setting-names.ts';
import { adoptedLabel } from '../../src/model/volumes/conversion.ts';
import { planRebalance } from '../../src/server/control/scheduler/rebalance.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { AppWorld } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { mount } from './data-world.ts';
import { finish } from './finish.ts';
import { OperationWorld } from './operation-world.ts';

const proxyOn = (node: string): CommandBody => ({
  kind: 'setting.put',
  name: hostsSetting,
  data: JSON.stringify({ [node]: { proxies: [{ app: 'traefik', serves: ['shop'] }] } }),
});

describe('an app with a volume', () => {
  async function failOver(world: OperationWorld, to: string): Promise<void> {
    const { metadata, status } = present(world.lab.state.table('volume').get('data'), 'it exists');
    const { name, uid, createdAt: time } = metadata;
    const { node = '', epoch } = status;
    await world.pullPlug(node);
    const volumes = [{ name, uid, epoch, copy: { uid, epoch, number: 1, time } }];
    expect(world.run({ kind: 'volume.failover', to, volumes, isOwnerOutdated: false }).kind).toBe('done');
    await world.settle();
  }

  async function started(proxyNode = 'n1'): Promise<OperationWorld> {
    const world = await OperationWorld.with({ db: mounting('data') }, { together: true });
    world.run(proxyOn(proxyNode));
    return world;
  }

  async function failedOver(proxyNode?: string): Promise<OperationWorld> {
    const world = await started(proxyNode);
    await failOver(world, 'n2');
    await world.pass(30);
    expect([world.where(), world.volume().operation]).toEqual([['db@n2'], undefined]);
    return world;
  }

  async function completeMove(world: OperationWorld): Promise<void> {
    await world.complete();
    await world.complete();
    await world.settle();
  }

  test('returns after a failover, once the node is up', async () => {
    const world = await failedOver();
    world.connect('n1');
    await world.pass(15);
    await completeMove(world);
    expect([world.where(), world.volume().displacedFrom]).toEqual([['db@n1'], undefined]);
  });

  test('waits longer for a node that has failed again', async () => {
    const world = await failedOver();
    world.connect('n1');
    await world.pass(15);
    await completeMove(world);
    const report = present(world.states.current.get('n1'), 'it has reported');
    world.states.onDisconnected('n1');
    await failOver(world, 'n2');
    world.connect('n1');
    world.states.onReport('n1', report);
    await world.pass(15);
    expect(world.volume().operation).toBeUndefined();
    await world.pass(10);
    expect(world.volume().operation?.to).toBe('n1');
  });

  test('returns to the first node after two failovers', async () => {
    const world = await failedOver();
    await failOver(world, 'n3');
    for (const node of ['n1', 'n2']) world.connect(node);
    await world.pass(15);
    expect(world.volume().operation?.to).toBe('n1');
  });

  test('returns after a drain, once the node is uncordoned', async () => {
    const world = await started();
    world.run({ kind: 'node.drain', name: 'n1' });
    await world.pass(1);
    await completeMove(world);
    await world.pass(30);
    expect([world.where(), world.volume().operation]).toEqual([['db@n2'], undefined]);
    world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });
    await world.pass(1);
    await completeMove(world);
    expect(world.where()).toEqual(['db@n1']);
  });

  test('keeps running if the move fails, and tries again later', async () => {
    const world = await failedOver();
    world.connect('n1');
    await world.pass(15);
    world.report({ error: 'the disk is full' });
    await world.pass(2);
    expect([world.where(), world.volume().operation]).toEqual([['db@n2'], undefined]);
    await world.pass(20);
    expect(world.volume().operation?.to).toBe('n1');
  });

  test.for<[string, string, (world: OperationWorld) => Promise<unknown>]>([
    ['its proxy is not on that node', 'n3', async () => {}],
    ['it is stopped', 'n1', async (world) => world.run({ kind: 'service.stop', name: 'db' })],
    ['a user has moved it since', 'n1', (world) => world.move('n3').then(() => completeMove(world))],
  ])('stays if %s', async ([, proxyNode, act]) => {
    const world = await failedOver(proxyNode);
    await act(world);
    await world.settle();
    world.connect('n1');
    await world.pass(60);
    expect(world.volume().operation).toBeUndefined();
  });
});

describe('an app without data', () => {
  async function moved(): Promise<AppWorld> {
    const world = new AppWorld();
    world.run(proxyOn('n3'));
    await world.deployApp({ api: {}, web: {} });
    expect(world.where()).toEqual(['api@n3', 'web@n3']);
    await world.pullPlug('n3');
    expect(world.where()).toEqual(['api@n1', 'web@n1']);
    return world;
  }

  async function reconnect(world: AppWorld): Promise<void> {
    world.connect('n3');
    for (let second = 0; second < 10; second += 1) await world.tick(1_000);
    await world.settle();
  }

  test('returns once the node is up', async () => {
    const world = await moved();
    await reconnect(world);
    expect(world.where()).toEqual(['api@n3', 'web@n3']);
  });

  test('stays where a user has moved it', async () => {
    const world = await moved();
    await reconnect(world);
    await world.submit({ kind: 'service.move', name: 'web', index: 0, node: 'n2' });
    await reconnect(world);
    expect(world.where()).toEqual(['api@n2', 'web@n2']);
  });

  test.for([
    ['n3', true],
    ['n1', false],
  ] as const)(
    'adopted on %s, it has the proxy and the port that n3 has for that name: %s',
    async ([node, isOwn]) => {
      const world = new AppWorld();
      const host = { proxies: [{ app: 'traefik', serves: ['shop'] }], ports: [{ app: 'shop', port: 8080 }] };
      world.run({ kind: 'setting.put', name: hostsSetting, data: JSON.stringify({ n3: host }) });
      const ports = [{ name: 'tcp', target: 80, publish: 8080 }];
      await world.deployApp({ web: { labels: { [adoptedLabel]: node }, ports } });
      await reconnect(world);
      expect(world.where()).toEqual([`web@${node}`]);
      const target = { service: 'web', port: 'tcp' };
      expect(networkRow(keptPortsKey, world.lab.state)).toEqual({
        ports: [{ node: 'n3', protocol: 'tcp', port: 8080, ...(isOwn && { target }) }],
      });
    },
  );

  test('is not rebalanced away', async () => {
    const world = new AppWorld();
    for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
    await world.deployApp({ api: {}, web: {} });
    await world.deployApp({ notes: { mounts: [mount] } }, { name: 'notes' });
    world.run({ kind: 'node.schedule', name: 'n2', schedulable: true });
    const plan = () => finish(planRebalance(world.lab.state, { liveNodes: undefined, wallMs: 0 }));
    expect(plan()).toMatchObject([{ app: 'shop' }]);
    world.run(proxyOn('n1'));
    expect(plan()).toEqual([]);
  });

  test('keeps running, and takes a new version, while that node cannot prepare it', async () => {
    const world = await moved();
    world.nodeFault = ({ spec }) =>
      spec.node === 'n3' ? { reason: 'IMAGE_FAILED', message: 'no such image' } : undefined;
    await reconnect(world);
    expect(world.where()).toEqual(['api@n1', 'web@n1']);
    await world.deployApp({ api: {}, web: { image: 'app:2' } });
    expect(world.running('web').map(({ spec }) => [spec.node, spec.workload.image])).toEqual([
      ['n1', 'app:2'],
    ]);
  });
});
