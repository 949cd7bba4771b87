// Discovery without a network: who speaks when, and what is ignored.

import { expect, test } from 'vitest';
import {
  type AnnouncedPeer,
  encodeAnnouncement,
  parseAnnouncement,
} from '../../src/platform/discovery/announcement.ts';
import { Discovery } from '../../src/platform/discovery/discovery.ts';
import { discoveryLimits } from '../../src/platform/discovery/limits.ts';
import type { ChannelEvents, OpenChannel } from '../../src/platform/discovery/multicast.ts';
import { FakeClock } from '../lib/fake-clock.ts';

const peerOf = (id: string): AnnouncedPeer => ({ id, api: `http://${id}:6060`, raft: `${id}:7060` });

/** Everybody hears everybody, at once. */
class Air {
  readonly said: Uint8Array[] = [];
  readonly #listeners = new Set<ChannelEvents>();

  get listeners(): number {
    return this.#listeners.size;
  }

  readonly open: OpenChannel = (events) => {
    this.#listeners.add(events);
    return {
      use: () => false,
      send: (bytes) => this.say(bytes),
      close: () => void this.#listeners.delete(events),
    };
  };

  say(bytes: Uint8Array): void {
    this.said.push(bytes);
    for (const { onMessage } of this.#listeners) onMessage(bytes);
  }
}

interface Program {
  isSearching: boolean;
  readonly found: readonly AnnouncedPeer[];
}

/** A peer, or without `self` an agent. */
function run(air: Air, clock: FakeClock, self?: AnnouncedPeer, cluster = 'home'): Program {
  const found: AnnouncedPeer[] = [];
  const program = { isSearching: false, found };
  const discovery = new Discovery({
    clusterId: () => cluster,
    interfaces: () => ['198.18.0.1', 'fd00::1'],
    self: () => self,
    isSearching: () => program.isSearching,
    onFound: (peer) => void found.push(peer),
    clock,
    report: () => undefined,
    open: air.open,
  });
  discovery.start();
  return program;
}

test('connected peers are silent, and answer an agent that misses them', () => {
  const [air, clock] = [new Air(), new FakeClock()];
  for (const id of ['a', 'b']) run(air, clock, peerOf(id));
  run(air, clock, peerOf('c'), 'another cluster');
  const agent = run(air, clock);
  clock.advance(600_000);
  expect([air.said.length, air.listeners]).toEqual([0, 3]); // nor does the agent listen
  agent.isSearching = true;
  clock.advance(discoveryLimits.discoveryPauseMs);
  expect(agent.found.map(({ api }) => api).toSorted()).toEqual(['http://a:6060', 'http://b:6060']);
  agent.isSearching = false;
  clock.advance(discoveryLimits.discoveryPauseMaxMs);
  expect(air.listeners).toBe(3);
});

test('two peers that miss each other find each other, and ask less and less often for one that is off', () => {
  const [air, clock] = [new Air(), new FakeClock()];
  const [a, b] = ['a', 'b'].map((id) => run(air, clock, peerOf(id))) as [Program, Program];
  a.isSearching = b.isSearching = true;
  clock.advance(discoveryLimits.discoveryPauseMs);
  expect([a.found[0], b.found[0]]).toEqual([peerOf('b'), peerOf('a')]);
  clock.advance(3_600_000);
  const before = air.said.length;
  clock.advance(3_600_000);
  expect(air.said.length - before).toBeLessThanOrEqual((4 * 3_600_000) / discoveryLimits.discoveryPauseMaxMs);
});

test('a flood of questions gets few answers, and rubbish none', () => {
  const [air, clock] = [new Air(), new FakeClock()];
  const a = run(air, clock, peerOf('a'));
  const ask = encodeAnnouncement({ cluster: 'home', asks: true }) ?? new Uint8Array();
  for (let i = 0; i < 5_000; i += 1) air.say(ask);
  expect(air.said.length).toBe(5_001);
  clock.advance(discoveryLimits.discoveryPauseMs);
  for (const rubbish of [
    '',
    'null',
    '[]',
    '{"orion":1}',
    '{"orion":2,"cluster":"home","asks":true}',
    '\u0000',
  ])
    air.say(Buffer.from(rubbish));
  air.say(new Uint8Array(60_000));
  expect([air.said.length, a.found]).toEqual([5_008, []]);
});

test.each([
  { id: 'a', api: 'file:///etc/passwd', raft: 'a:1' },
  { id: 'a', api: 'http://a/path', raft: 'a:1' },
  { id: 7, api: 'http://a:1', raft: 'a:1' },
  { id: 'a', api: 'http://a:1' },
  'a',
])('a peer that is none is no announcement: %o', (peer) => {
  const text = JSON.stringify({ orion: 1, cluster: 'home', asks: true, peer });
  expect(parseAnnouncement(Buffer.from(text))).toBeUndefined();
});
