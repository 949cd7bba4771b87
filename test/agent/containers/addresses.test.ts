// Which address a container gets, and where the addresses of a service lead. test/apps/networks.test.ts has the real engines.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Redirects } from '../../../agent/network/redirects/redirects.ts';
import { type Condition, redirectionOf, rulesFor } from '../../../agent/network/redirects/rules.ts';
import { AddressBook } from '../../../agent/runtimes/containers/address-book.ts';
import { Addresses, claimantFor } from '../../../agent/runtimes/containers/addresses.ts';
import { isRouted } from '../../../agent/runtimes/containers/subnets.ts';
import { identify } from '../../../agent/runtimes/process/process-table.ts';
import { present } from '../../../src/lib/assert.ts';
import type { AskedSite } from '../../../src/model/services/site-schema.ts';
import { Engine } from '../../../src/platform/engine/engine.ts';
import { temporaryDirectory } from '../rig.ts';

/** A network with five addresses. A container is named like its assignment: SERVICE-INDEX-SUFFIX. */
class Network {
  readonly path = join(temporaryDirectory(), 'addresses.json');
  book = new AddressBook(this.path);
  readonly containers = new Set<string>();
  readonly foreign = new Set<string>();

  constructor(isOwn = true) {
    this.book.open({ name: 'net', subnet: '10.0.0.0/29', gateway: '10.0.0.1', isOwn });
  }

  /** Returns the last byte of its address. */
  start(name: string, former?: AskedSite['former']): string | undefined {
    const [service = '', index] = name.split('-');
    this.containers.add(name);
    const claimant = claimantFor(
      name,
      { assignmentId: name, service, index: Number(index), site: { subnets: [], former } },
      false,
    );
    return this.book
      .claim('net', claimant, { containers: this.containers, addresses: this.foreign })
      ?.address.at(-1);
  }

  redirection(running: Readonly<Record<string, Condition>>): ReturnType<typeof redirectionOf> {
    return redirectionOf(present(this.book.find('net'), 'it is open'), new Map(Object.entries(running)));
  }
}

test('a replica keeps its address, also for the next agent, and a job has one only while it runs', () => {
  const network = new Network();
  expect(network.start('api-0-a')).toBe('6');
  network.containers.clear();
  network.book = new AddressBook(network.path);
  expect(network.start('job/dump-0-a')).toBe('5');
  network.containers.clear();
  expect(['web-0-a', 'api-1-a', 'api-0-b', 'api-0-b'].map((name) => network.start(name))).toEqual([
    '5',
    '4',
    '6',
    '6',
  ]);
});

test('a replica gets its address of other nodes, in any order of starts', () => {
  const network = new Network();
  const reserved = ['10.0.0.6', '10.0.0.2', '10.9.0.5'];
  const start = (name: string, ...own: string[]): unknown => network.start(name, { own, reserved });
  expect(start('new-0-a')).toBe('5');
  expect([start('db-0-a', '10.9.0.5', '10.0.0.2'), start('web-0-a', '10.0.0.6')]).toEqual(['2', '6']);
  expect(start('web-0-b', '10.0.0.6')).toBe('4');
});

test('overlapping containers of a replica use two addresses, and a later one gets the most recent', () => {
  const network = new Network();
  expect(['api-0-a', 'api-0-b', 'api-0-a'].map((name) => network.start(name))).toEqual(['6', '5', '6']);
  network.containers.delete('api-0-b');
  expect(network.start('api-0-c')).toBe('5');
  network.containers.clear();
  expect(network.start('api-0-d')).toBe('5');
});

test('an address is given away only when no other is left, and never while it is in use', () => {
  const network = new Network();
  network.foreign.add('10.0.0.5');
  expect(['a-0-a', 'b-0-a', 'c-0-a'].map((name) => network.start(name))).toEqual(['6', '4', '3']);
  network.containers.delete('b-0-a');
  expect(['d-0-a', 'e-0-a', 'f-0-a'].map((name) => network.start(name))).toEqual(['2', '4', undefined]);
});

test('the successor of a container that the engine has numbered gets its address and its MAC address', () => {
  const { book } = new Network();
  const claimant = (name: string): ReturnType<typeof claimantFor> =>
    claimantFor(name, { assignmentId: name, service: 'api', index: 0 }, false);
  const old = { address: '10.0.0.2', mac: 'aa:bb:cc:dd:ee:ff' };
  book.adopt('net', { ...old, ...claimant('old') });
  expect(book.claim('net', claimant('new'), { containers: new Set(), addresses: new Set() })).toMatchObject(
    old,
  );
});

test.each<[Record<string, Condition>, boolean, string]>([
  [{ 'api-0-a': 'ready', 'api-0-b': 'ready' }, true, ''],
  [{ 'api-0-a': 'ready', 'api-0-b': 'unready' }, true, '10.0.0.5,10.0.0.6'],
  [{ 'api-0-a': 'stopping', 'api-0-b': 'ready' }, false, '10.0.0.6,10.0.0.5'],
  [{ 'api-0-a': 'unready', 'api-0-b': 'unready' }, true, ''],
  [{ 'api-0-b': 'unready' }, true, '10.0.0.6,10.0.0.5'],
  [{ 'api-0-b': 'ready' }, false, ''],
  [{}, true, ''],
])('with %j on a network that is its own (%s), the redirects are "%s"', (running, isOwn, expected) => {
  const network = new Network(isOwn);
  for (const name of ['api-0-a', 'api-0-b']) network.start(name);
  expect(
    network
      .redirection(running)
      .services.flatMap(({ targets }) => Array.from(targets))
      .join(),
  ).toBe(expected);
});

test('rules are needed only with a second address, and leave calls within a service alone', () => {
  const network = new Network();
  const running = { 'api-0-a': 'ready', 'api-0-b': 'unready', 'web-0-a': 'ready' } as const;
  const rulesOf = (name: string): ReturnType<typeof rulesFor> =>
    rulesFor(name, [network.redirection(running)], false);
  for (const name of ['api-0-a', 'web-0-a']) network.start(name);
  expect(rulesOf('web-0-a')).toBeUndefined();
  network.start('api-0-b');
  expect(rulesOf('web-0-a')?.script).toContain('10.0.0.4 : 10.0.0.6');
  expect(rulesOf('api-0-a')?.script).not.toContain('10.0.0.4');
  expect(Object.keys(running).filter((name) => rulesOf(name)?.forwards)).toEqual(['api-0-b']);
});

test.each(['[{"na', '{}', '[null]', '[{"name":"net"}]'])('the damaged file %s counts as empty', (text) => {
  const { path } = new Network();
  writeFileSync(path, text);
  expect(new AddressBook(path).networks).toEqual([]);
});

test('a container is created without an address if its network cannot be read', async () => {
  const addresses = new Addresses(new Engine(() => undefined), {
    agentId: 'a',
    directory: temporaryDirectory(),
  });
  const claimant = claimantFor('api', { assignmentId: 'api', service: 'api', index: 0 }, false);
  expect(await addresses.lease('net', claimant, async (address) => address ?? 'any')).toBe('any');
});

test.each([
  ['10.89.0.0/24', true],
  ['172.18.0.0/16', true],
  ['172.19.0.0/16', false],
  ['172.20.0.0/24', true],
])('%s overlaps a route: %s', (subnet, expected) => {
  const routes = ['0.0.0.0/0', '128.0.0.0/1', '10.0.0.0/8', '172.18.5.0/24', '172.20.0.9'];
  expect(isRouted(subnet, routes)).toBe(expected);
});

test.runIf(process.platform === 'linux')(
  "a container that has entered the node's network gets no rules",
  async () => {
    const directory = temporaryDirectory();
    writeFileSync(join(directory, 'nsenter'), '#!/bin/sh\n: > "$0.called"\n', { mode: 0o755 });
    vi.stubEnv('PATH', directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    const network = new Network();
    for (const name of ['api-0-a', 'api-0-b', 'web-0-a']) network.start(name);
    const assigned = { assignmentId: 'web-0-a', workload: { runtime: 'container', app: 'shop' } };
    const addresses: Pick<Addresses, 'book' | 'onChange'> = { book: network.book, onChange: undefined };
    const redirects = new Redirects({
      runtimes: { container: { addresses } },
      supervisor: () => ({ running: [{ assigned, process: identify(process.pid) }], statuses: [] }),
      log: () => expect.fail('nothing has failed'),
    } as unknown as ConstructorParameters<typeof Redirects>[0]);
    redirects.start();
    await addresses.onChange?.();
    redirects.close();
    expect(existsSync(join(directory, 'nsenter.called'))).toBe(false);
  },
);
