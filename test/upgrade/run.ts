// A cluster that begins under an older release, and becomes one of the previous release and then of this build, box by box and under
// load, with one step back in between. It then gains a peer, and one loses its state: neither may apply the first entries of the log.
//
// U1. Writers and watchers work through the client library the whole time, half of them with that of the release: no write fails,
//     none is lost, and no watcher misses one.
// U2. After each step all peers hold the same state, whatever build they run, and every replica is the same process as before.

import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { oldestLevel, supportedLevel } from '../../src/model/level.ts';
import type { Setting } from '../../src/model/objects.ts';
import { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import type { Peer } from '../e2e/peer.ts';
import type { Program } from '../e2e/program.ts';
import { Watcher } from '../e2e/services.ts';
import { type Build, currentBuild, olderRelease, previousRelease } from '../released/build.ts';
import { OldPrograms } from './old-programs.ts';
import { statesAtOneIndex } from './states.ts';
import { SettingsWatcher, Writers } from './writers.ts';

/** Writes that must be acknowledged after each step, before the next one. */
const writesBetween = 200;

/** Answers requests, and says so. */
const talkingScript = `
import http from 'node:http';
console.log('hello from', process.pid);
http.createServer((request, response) => response.end(String(process.pid))).listen(Number(process.env.PORT), '127.0.0.1');
`;

interface Builds {
  readonly older: Build;
  /** The previous release. */
  readonly released: Build;
}

interface UpgradeReport {
  readonly writes: number;
  /** Between two acknowledged writes, of all writers together. */
  readonly longestGapMs: number;
}

/** `tell` gets a line for each test: `passed: WHAT`, `failed: WHAT` or `skipped: WHAT`. */
export async function runUpgrade(builds: Builds, tell: (line: string) => void): Promise<UpgradeReport> {
  const cluster = await Cluster.start({ peers: 3, agents: 2, mainFile: builds.older.mainFile });
  try {
    return await new Upgrade(cluster, builds, tell).run();
  } finally {
    await cluster.stop();
  }
}

class Upgrade {
  readonly #cluster: Cluster;
  readonly #older: Build;
  readonly #released: Build;
  readonly #old: OldPrograms;
  readonly #tell: (line: string) => void;
  /** Of the current test. */
  readonly #failures: string[] = [];
  #manifest = '';
  #pids: readonly number[] = [];

  constructor(cluster: Cluster, { older, released }: Builds, tell: (line: string) => void) {
    this.#older = older;
    this.#cluster = cluster;
    this.#released = released;
    this.#old = new OldPrograms(released, cluster);
    this.#tell = tell;
  }

  async run(): Promise<UpgradeReport> {
    const cluster = this.#cluster;
    await this.#startServices();
    const peers = cluster.peerUrls();
    const { OrionClient: ReleasedClient } = await this.#released.client();
    const clients = [ReleasedClient, OrionClient, ReleasedClient, OrionClient].map(
      (Client) => new Client({ peers }),
    );
    const watchers = [
      new SettingsWatcher('a watcher of the release', new ReleasedClient({ peers })),
      new SettingsWatcher('a watcher of this build', new OrionClient({ peers })),
    ];
    await cluster.until('all watch', () => watchers.every(({ position }) => position !== undefined));
    const [replica] = await cluster.running('web');
    const users = new Watcher(`http://127.0.0.1:${present(replica?.status.ports['http'], 'it has a port')}`);
    const writers = new Writers(clients);

    try {
      await this.#upgrade(writers);
    } catch (error) {
      this.#failures.push(messageOf(error));
      this.#endTest('the upgrade continues');
    }
    await writers.stop();
    const served = await users.stop();
    const last = Math.max(...writers.acknowledged.keys());
    await cluster.until('all watchers have received the last write', () =>
      watchers.every(({ position = 0 }) => position >= last),
    );
    for (const watcher of watchers) await watcher.stop();
    this.#expect('writes', writers.failures);
    this.#endTest('no write failed');
    for (const peer of cluster.peers) {
      const { body } = await request<{ items: Setting[] }>(`${peer.api}/api/settings`);
      this.#expect(peer.id, writers.judge(body.items));
    }
    this.#endTest('each peer holds every acknowledged write');
    for (const watcher of watchers) this.#expect('watch', watcher.judge(writers.acknowledged));
    this.#endTest('every write was received once, in order');
    this.#expect('requests', served.failures);
    this.#endTest('a service served every request');
    return {
      writes: writers.acknowledged.size,
      longestGapMs: Math.round(writers.longestGapMs),
    };
  }

  async #startServices(): Promise<void> {
    const cluster = this.#cluster;
    this.#manifest = join(cluster.directory, 'orion.yaml');
    const ports = ['http'];
    const manifest = cluster.manifest('shop', [
      { name: 'web', script: talkingScript, replicas: 4, ports, env: { GREETING: '${settings.greeting}' } },
      { name: 'spare', script: talkingScript, ports, files: [{ setting: 'greeting', path: 'greeting.txt' }] },
    ]);
    writeFileSync(this.#manifest, JSON.stringify(manifest));
    const older = new OldPrograms(this.#older, cluster);
    await older.run('setting', 'set', 'greeting', 'grüß dich');
    await older.run('apply', '-f', this.#manifest);
    await cluster.untilRuns('spare', 1);
    await cluster.untilRuns('web', 4);
    this.#pids = cluster.servicePids();
  }

  async #upgrade(writers: Writers): Promise<void> {
    const cluster = this.#cluster;
    const [one, other] = cluster.agents as [Program, Program];
    await this.#step(`${olderRelease}, before the upgrades`, writers, () => Promise.resolve());
    await this.#step(`this build refuses a directory of ${olderRelease}`, writers, async () => {
      const [peer] = (await cluster.followers()) as [Peer];
      await this.#expectRefusal(peer, currentBuild, `Upgrade the cluster to orion ${previousRelease} first`);
    });
    await this.#step(`all run ${previousRelease}`, writers, async () => {
      await this.#run([...cluster.peers, one, other], this.#released);
      await this.#expectLevel(oldestLevel);
    });
    const leader = await cluster.leader();
    const [first, second] = (await cluster.followers()) as [Peer, Peer];
    await this.#step(`${first.id} and ${one.id} are upgraded`, writers, () =>
      this.#run([first, one], currentBuild),
    );
    await this.#step(`${first.id} leads peers of the release`, writers, () => this.#lead(first));
    await this.#step('the command line of the release, while both builds run', writers, () =>
      this.#useOldPrograms(),
    );
    await this.#step(`${first.id} and ${one.id} go back to the release`, writers, () =>
      this.#run([first, one], this.#released, 'SIGKILL'),
    );
    await this.#step(`${first.id} and ${one.id} are upgraded again`, writers, () =>
      this.#run([first, one], currentBuild),
    );
    await this.#lead(leader);
    await this.#step(`${second.id} and ${other.id} are upgraded`, writers, () =>
      this.#run([second, other], currentBuild),
    );
    await this.#expectLevel(oldestLevel);
    await this.#step(`${leader.id}, which leads, is upgraded`, writers, () =>
      this.#run([leader], currentBuild),
    );
    await this.#expectLevel(supportedLevel);
    await this.#step(`the release does not start on the directory of ${second.id}`, writers, () =>
      this.#expectRefusal(second, this.#released, 'this version of orion knows formats up to'),
    );
    await this.#step('the command line of the release, after the upgrade', writers, () =>
      this.#useOldPrograms(),
    );
    await this.#step(`a peer and an agent of ${olderRelease} are refused`, writers, () =>
      this.#refuseOlder(),
    );
    await this.#step('a new peer joins', writers, () => this.#addPeer());
    await this.#step(`${first.id} loses its state directory`, writers, async () => {
      await first.kill('SIGKILL');
      rmSync(join(first.dataDir, 'state'), { recursive: true });
      first.start();
      await cluster.ready();
    });
  }

  /** Does `act`, and holds the cluster to what must be so after each step. */
  async #step(name: string, writers: Writers, act: () => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    await act();
    const goal = writers.acknowledged.size + writesBetween;
    await this.#cluster.until('writes go on', () => writers.acknowledged.size >= goal);
    const states = await writers.whilePaused(() => statesAtOneIndex(this.#cluster));
    const hashes = states.map(({ hash }) => hash);
    this.#expect('all states are the same', new Set(hashes).size === 1 ? [] : hashes);
    await this.#cluster.until(
      'nothing runs twice',
      () => this.#cluster.servicePids().length <= this.#pids.length,
    );
    const pids = new Set(this.#cluster.servicePids());
    const changed = this.#pids.filter((pid) => !pids.has(pid));
    this.#expect(
      'replicas are the same processes',
      changed.map((pid) => `${pid} is gone`),
    );
    for (const peer of this.#cluster.peers) {
      const { alarms } = await this.#cluster.clusterView(peer);
      this.#expect(
        `${peer.id} raises no alarm`,
        alarms.map(({ message }) => message),
      );
    }
    this.#endTest(`${name} (${((performance.now() - startedMs) / 1_000).toFixed(1)} s)`);
  }

  /** Ends the programs of a box one after the other, and starts each again, on its own directory, with `build`. */
  async #run(
    box: readonly Program[],
    { mainFile }: Build,
    signal: NodeJS.Signals = 'SIGTERM',
  ): Promise<void> {
    for (const program of box) {
      await program.kill(signal);
      program.mainFile = mainFile;
      const logged = program.log().length;
      program.start();
      // Its node still counts as ready for some seconds.
      if (this.#cluster.agents.includes(program))
        await this.#cluster.until(`${program.id} is back`, () =>
          program.log().includes('session opened', logged),
        );
      await this.#cluster.ready();
    }
  }

  /** Every peer tells that the cluster works at `level`, or soon will. */
  async #expectLevel(level: number): Promise<void> {
    for (const peer of this.#cluster.peers) {
      await this.#cluster.until(`${peer.id} is at level ${level}`, async () => {
        const view = await this.#cluster.clusterView(peer);
        if (view.level?.active === level) return true;
        throw new Error(`its level is ${view.level?.active}`);
      });
    }
  }

  /** `build` does not start on the directory of `peer`, says `cause`, and leaves it to the build that wrote it. */
  async #expectRefusal(peer: Peer, build: Build, cause: string): Promise<void> {
    await peer.kill('SIGTERM');
    const { mainFile } = peer;
    peer.mainFile = build.mainFile;
    const told = peer.log().length;
    peer.start();
    const end = await peer.exited;
    const log = peer.log().slice(told);
    this.#expect('it ends with an error', end === 'exit code 1' ? [] : [end]);
    this.#expect('it names the cause', log.includes(cause) ? [] : [log]);
    await this.#run([peer], { ...build, mainFile });
    const damaged = readdirSync(peer.dataDir, { recursive: true, encoding: 'utf8' }).filter((name) =>
      /\.(damaged|replaced)$/.test(name),
    );
    this.#expect('the directory is whole', damaged);
  }

  async #refuseOlder(): Promise<void> {
    const cluster = this.#cluster;
    const programs = [await cluster.addPeer(), cluster.addAgent()];
    // They never become members.
    cluster.peers.pop();
    cluster.agents.pop();
    const [peer, agent] = programs as [Peer, Program];
    try {
      for (const program of programs) {
        program.mainFile = this.#older.mainFile;
        program.start();
      }
      await cluster.until('the agent says why', () =>
        agent.log().includes(`needs ${previousRelease} or later`),
      );
      await cluster.until('the peer waits', async () => (await request(`${peer.api}/readyz`)).status === 503);
      const refusal = await this.#add(peer).then(() => 'it was added', messageOf);
      this.#expect('the peer is refused', refusal.includes(previousRelease) ? [] : [refusal]);
      const nodes = (await cluster.list('nodes')).map(({ metadata }) => metadata.name);
      this.#expect(
        'the agent has no node',
        nodes.filter((name) => name === agent.id),
      );
    } finally {
      for (const program of programs) await program.kill('SIGKILL');
      rmSync(peer.dataDir, { recursive: true, force: true });
    }
  }

  #add({ id, api, raft }: Peer): Promise<string> {
    return new OldPrograms(currentBuild, this.#cluster).run(
      'cluster',
      'add',
      id,
      '--api',
      api,
      '--raft',
      raft,
      '--yes',
    );
  }

  async #addPeer(): Promise<void> {
    const peer = await this.#cluster.addPeer();
    peer.start();
    await this.#cluster.until('it waits', async () => (await request(`${peer.api}/readyz`)).status === 503);
    await this.#add(peer);
    await this.#cluster.ready();
  }

  async #lead(peer: Peer): Promise<void> {
    await this.#cluster.until(`${peer.id} leads`, async () => {
      if ((await this.#cluster.leader()) === peer) return true;
      await request(`${peer.api}/api/cluster/transfer`, { method: 'POST', body: { to: peer.id } });
      return false;
    });
  }

  async #useOldPrograms(): Promise<void> {
    const old = this.#old;
    const watching = old.follow('get', 'services', '-w', '-o', 'json');
    const expectOutput = async (part: string, ...args: readonly string[]): Promise<void> => {
      const output = await old.run(...args).catch(messageOf);
      this.#expect(`orion ${args.join(' ')} says ${part}`, output.includes(part) ? [] : [output]);
    };
    await expectOutput('web', 'get', 'services');
    await expectOutput('service/web unchanged\nservice/spare unchanged', 'apply', '-f', this.#manifest);
    await expectOutput('2', 'scale', 'spare', '2');
    await this.#cluster.untilRuns('spare', 2);
    await expectOutput('1', 'scale', 'spare', '1');
    await this.#cluster.untilRuns('spare', 1);
    await expectOutput('hello from', 'logs', 'web');
    await expectOutput('motd', 'setting', 'set', 'motd', 'good day');
    await expectOutput('good day', 'setting', 'get', 'motd');
    await expectOutput('peer-1', 'cluster', 'status');
    await watching.untilLines('the watch reports the service that was scaled', (lines) =>
      lines.some((line) => line.includes('spare')),
    );
    await watching.interrupt();
    const lacks = await old.screenLacks(['web', 'spare']);
    if (lacks === undefined) this.#tell('skipped: the terminal UI of the release: tmux is not installed');
    else this.#expect('the terminal UI of the release shows the services', lacks);
  }

  #expect(what: string, failures: readonly string[]): void {
    if (failures.length > 0) this.#failures.push(`${what}: ${failures.slice(0, 5).join('; ')}`);
  }

  #endTest(title: string): void {
    const failures = this.#failures.splice(0);
    this.#tell(failures.length === 0 ? `passed: ${title}` : `failed: ${title}: ${failures.join('; ')}`);
  }
}
