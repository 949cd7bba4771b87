// One seed, one run with apps: they are deployed, and then meet a user's changes and faults of their nodes. When the faults have ended,
// they must serve without help (versions.ts), and after a fix in the newest version. stops.ts checks each stop, and the ledger the data.

import '../bounds.ts';
import { messageOf } from '../../../../src/lib/errors.ts';
import { Prng } from '../../../../src/lib/prng.ts';
import type { RowChange, View } from '../../../../src/server/state/view.ts';
import { drawFrom } from '../../faults.ts';
import { Violation } from '../../observation.ts';
import { Trace } from '../../trace.ts';
import type { VirtualTime } from '../../virtual-time.ts';
import type { SimBox } from '../box.ts';
import { WholeCluster } from '../cluster.ts';
import { soundWholeParts } from '../machine.ts';
import { WholeNemesis } from '../nemesis.ts';
import { drawWholePlan, quiet, type WholePlan } from '../plan.ts';
import { Probes } from '../probes.ts';
import { runUntil, type WholeResult } from '../run.ts';
import { VolumeLedger } from '../volumes/ledger.ts';
import { NodeVolumes } from '../volumes/node-volumes.ts';
import { textOf } from '../workload.ts';
import { AppNemesis } from './nemesis.ts';
import { drawProjects, type Project } from './projects.ts';
import { Stops } from './stops.ts';
import { AppUser } from './user.ts';
import { Versions } from './versions.ts';

const faultsMs = { from: 20_000, to: 70_000 };
/** Longer than the deadlines of a chain of rollouts, and the longest backoff of an agent. */
const livenessMs = 150_000;
/** What must come true has to stay true for this long. */
const steadyMs = 4_000;
const lookMs = 500;

export async function runApps(
  seed: number,
  options: { readonly print?: (line: string) => void } = {},
): Promise<WholeResult> {
  const trace = new Trace(options.print);
  const run = new AppRun(new Prng(seed), trace);
  const { cluster } = run;
  let failure: string | undefined;
  try {
    await run.play();
  } catch (error) {
    const detail = error instanceof Violation ? error.message : ((error as Error).stack ?? messageOf(error));
    failure = `at ${cluster.time.now.toFixed(3)} ms: ${detail}`;
  }
  return { seed, failure, messages: cluster.messages, traceHash: trace.hash, situations: cluster.situations };
}

/** Most runs have one peer, and are several times faster. In the others, leaders change. */
function drawPlan(prng: Prng): WholePlan {
  const plan = { ...quiet(drawWholePlan(prng), prng), clients: 0 };
  const crash = { everyMs: 15_000, lastsMs: { from: 100, to: 3_000 } };
  const raft = { ...plan.raft, tickMs: 50 };
  return { ...plan, raft, tickMs: raft.tickMs, crash, cut: undefined, peers: prng.chance(0.75) ? 1 : 3 };
}

class AppRun {
  readonly cluster: WholeCluster;
  readonly #prng: Prng;
  readonly #plan: WholePlan;
  readonly #projects: readonly Project[];
  readonly #volumes = new Map<string, NodeVolumes>();
  /** The simulation of volumes checks how recent the copy of a failover is. */
  readonly #ledger = new VolumeLedger(
    () => [...this.#volumes.values()].map(({ place }) => place.disk),
    () => 0,
  );
  readonly #nemesis: AppNemesis;
  readonly #stops: Stops;
  readonly #versions: Versions;
  #applied = 0;

  constructor(prng: Prng, trace: Trace) {
    this.#prng = prng;
    this.#plan = drawPlan(prng);
    this.#projects = drawProjects(prng);
    const probes = new Probes(() => this.cluster);
    probes.drops = (from, to) => !this.#isConnected(from, to);
    this.cluster = new WholeCluster({
      prng,
      plan: this.#plan,
      trace,
      parts: { ...soundWholeParts, controllers: probes.controllers },
      probe: probes.send,
      hasEngines: true,
      ...(this.#projects.some(({ hasData }) => hasData) && {
        volumesOf: (box, time) => this.#volumesOf(box, time),
      }),
      onChanges: (changes, view, index) => this.#onChanges(changes, view, index),
      witness: {
        onStart: (_, program) => this.cluster.judge.guard(() => this.#versions.started(program)),
        onStop: (box, program) => {
          this.cluster.note('stops', box.name, program.assigned.assignmentId);
          this.cluster.judge.guard(() => this.#stops.stopped(box, program));
        },
        onEnd: (program, code) => this.#stops.ended(program, code),
      },
    });
    this.#nemesis = new AppNemesis(this.cluster, new Prng(prng.next()));
    this.#stops = new Stops(this.cluster, this.#nemesis, this.#projects);
    this.#versions = new Versions(this.cluster);
  }

  async play(): Promise<void> {
    const { cluster } = this;
    const user = new AppUser(cluster, new Prng(this.#prng.next()), this.#projects);
    cluster.user.leave();
    for (const peer of cluster.peers) peer.start();
    await this.#reach('a cluster', (view) =>
      view.nodes.size === cluster.agents.length ? undefined : 'it is starting',
    );
    user.deploy();
    await this.#reach('the first deployment', (view) => this.#undeployed(view));

    const ofPeers = new WholeNemesis({
      cluster,
      plan: this.#plan,
      prng: new Prng(this.#prng.next()),
      setsClocks: false,
    });
    const actors = [user, this.#nemesis, ...(cluster.peers.length > 1 ? [ofPeers] : [])];
    for (const actor of actors) actor.start();
    await runUntil(cluster, drawFrom(this.#prng, faultsMs), () => false);
    for (const actor of actors) actor.stop();
    await runUntil(cluster, livenessMs, () => this.#nemesis.isOver);

    const view = await this.#reach('after the faults', (current) => {
      user.resume(current);
      return this.#versions.obstacle(current);
    });
    this.#versions.countOutcomes(view);
    user.fix();
    await this.#reach('after the fix', (current) => this.#undeployed(current));
  }

  #undeployed(view: View): string | undefined {
    const servers = this.#projects.flatMap((project) => project.servers);
    return this.#versions.undeployed(servers, view);
  }

  #onChanges(changes: readonly RowChange[], view: View, index: number): void {
    if (index <= this.#applied) return;
    this.#applied = index;
    for (const { before, after } of changes) {
      if (after?.kind === 'Assignment') this.cluster.note('entry', index, textOf(after));
      else if (before?.kind === 'Assignment')
        this.cluster.note('entry', index, before.metadata.name, 'is deleted');
    }
    this.#ledger.changed(changes);
    this.#stops.changed(changes, view, index);
    this.#versions.changed(changes, index);
  }

  #volumesOf(box: SimBox, time: VirtualTime): NodeVolumes {
    const volumes = new NodeVolumes({
      box,
      time,
      prng: new Prng(this.#prng.next()),
      ledger: this.#ledger,
      guard: (check) => this.cluster.judge.guard(check),
      reach: (node) => {
        const copier = this.#volumes.get(node)?.copier;
        return copier?.isUp === true && this.#isConnected(box.name, node) ? copier : undefined;
      },
    });
    this.#volumes.set(box.name, volumes);
    return volumes;
  }

  #isConnected(...machines: readonly string[]): boolean {
    return !machines.some((name) => this.#nemesis.unreachable.has(name));
  }

  /** Runs until `obstacle` has found nothing for `steadyMs`. Returns the leader's view. */
  async #reach(what: string, obstacle: (view: View) => string | undefined): Promise<View> {
    const { cluster } = this;
    const endMs = cluster.time.now + livenessMs;
    let last = { text: '', atMs: cluster.time.now };
    while (cluster.time.now < endMs) {
      await runUntil(cluster, lookMs, () => false);
      const view = cluster.peers.find(({ peer }) => peer?.controlTerm() !== undefined)?.peer?.view;
      const text = view === undefined ? 'no peer leads' : obstacle(view);
      if (text !== undefined) last = { text, atMs: cluster.time.now };
      else if (view !== undefined && cluster.time.now - last.atMs >= steadyMs) return view;
    }
    throw new Violation(`liveness, ${what}: ${last.text}`);
  }
}
