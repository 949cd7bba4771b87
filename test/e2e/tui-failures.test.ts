// The screen while peers die, stand still, and are cut off: it says how old it is, and is live again without a restart.

import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';
import type { Peer } from './peer.ts';
import { mainFile } from './program.ts';
import { canDraw, Pane } from './tmux.ts';

describe.skipIf(!canDraw)('the screen', () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.start({ peers: 3, agents: 1 });
  });

  afterEach(async () => {
    for (const peer of cluster.peers) if (peer.running) peer.resume();
    for (const peer of cluster.peers) if (!peer.running) peer.start();
    await cluster.ready();
  });
  afterAll(() => cluster.stop());

  /**
   * Opens a screen on a node's description, and gives `role` to the peer that serves it. The test cannot choose that peer: the
   * client takes the first one that responds.
   */
  const openAt = async (role: 'leader' | 'follower'): Promise<[Pane, Peer]> => {
    const pane = new Pane({
      command: `node ${mainFile} tui --peers ${cluster.peers.map(({ api }) => api).join(',')}; exec cat`,
      env: { XDG_STATE_HOME: join(cluster.directory, 'state') },
    });
    onTestFinished(() => pane.stop());
    const live = /via (peer-\d) ● live/;
    const peer = cluster.peer(present(live.exec(await pane.shows(live))?.[1], 'a peer'));
    if (((await cluster.leader()) === peer) !== (role === 'leader')) {
      const body = role === 'leader' ? { to: peer.id } : {};
      expect((await request(`${peer.api}/api/cluster/transfer`, { method: 'POST', body })).status).toBe(200);
    }
    await pane.shows(`leader ${(await cluster.leader()).id}`);
    pane.keys('3', 'd');
    await pane.shows('Describe node/node-1');
    return [pane, peer];
  };

  const others = (peer: Peer): readonly Peer[] => cluster.peers.filter((one) => one !== peer);

  test('goes on with another peer and its place when the leader that it hears is killed', async () => {
    const [screen, leader] = await openAt('leader');
    await leader.kill();
    await screen.shows(new RegExp(`switched to peer-\\d; ${leader.id} is unreachable`));
    await screen.shows(new RegExp(`leader (?!${leader.id})peer-\\d · 2/3 voters`));
    await screen.shows(`Cannot lose another machine: ${leader.id} is down`);
    await screen.shows(/via peer-\d ● live/);
    expect(screen.text()).toContain('Describe node/node-1');
  });

  test('calls itself stale while the leader that it hears stands still, and then hears another one', async () => {
    const [screen, leader] = await openAt('leader');
    leader.pause();
    expect(await screen.shows('STALE')).toMatch(/STALE \d+ s: no data from peer-\d/);
    await screen.shows(new RegExp(`via (?!${leader.id})peer-\\d ● live`));
    await screen.hides('STALE');
    expect(screen.text()).toContain('Describe node/node-1');
  });

  test('a follower that stands still is left, too; one that nobody hears is seen in the table of peers', async () => {
    const [screen, follower] = await openAt('follower');
    follower.pause();
    await screen.shows(new RegExp(`via (?!${follower.id})peer-\\d ● live`));
    screen.keys('4');
    await screen.shows(new RegExp(`${follower.id} .* \\d+(\\.\\d)? s `));
    screen.keys('0');
    await screen.shows(`The peer ${follower.id} does not respond`);
  });

  test('of a minority it says that nothing can be written, and is live again with the majority', async () => {
    const [screen, peer] = await openAt('follower');
    for (const other of others(peer)) other.pause();
    await screen.shows(/NO LEADER: peer-\d cannot reach one|STALE \d+ s/);
    await screen.shows(/NO LEADER: peer-\d cannot reach one/);
    for (const other of others(peer)) other.resume();
    await screen.shows(/via peer-\d ● live/);
    await screen.hides('NO LEADER');
    expect(screen.text()).toContain('Describe node/node-1');
  });

  test('with all peers dead it counts, names whom it tries, and is live again once they are', async () => {
    const [screen] = await openAt('leader');
    await Promise.all(cluster.peers.map((peer) => peer.kill()));
    expect(await screen.shows('STALE')).toMatch(/STALE \d+ s, trying peer-\d/);
    screen.keys('Escape');
    await screen.shows(/node-1 +ready/);
    for (const peer of cluster.peers) peer.start();
    await screen.shows(/via peer-\d ● live/);
    await screen.hides('STALE');
  });

  test('the first screen does not wait for a peer that never answers', async () => {
    const leader = await cluster.leader();
    leader.pause();
    const pane = new Pane({
      command: `node ${mainFile} tui --peers ${leader.api}; exec cat`,
      env: { XDG_STATE_HOME: join(cluster.directory, 'other') },
    });
    onTestFinished(() => pane.stop());
    await pane.shows('waiting for the first response from a peer');
    await pane.shows(/NOT CONNECTED \d+ s, trying 127\.0\.0\.1:/);
    leader.resume();
    await pane.shows(/via peer-\d ● live/);
  });
});
