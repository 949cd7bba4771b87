// Runs the controllers on the leader, within one term.
// Owns: the queue of services to reconcile, commands in flight, node liveness. Does not own: decisions (the
// reconciler, the scheduler), and the check of fences (apply).
// K1. Nothing is proposed before `start` or after `stop`, and late results of an earlier run change nothing.
// K2. A service is not planned again until the commands of its last plan have settled.
// K3. Callbacks only enqueue. One loop does the work, once for all changes since its last turn. The queue is
//     a set of service names, so it is never larger than the number of services.
// K4. At most `controlCommandsMax` service commands are in flight, and one command per node. Planning resumes
//     once half of them have settled, because each pass visits all nodes, however little it places.
// K5. Planning yields after at most `controlTurnMs`, so that heartbeats do not wait for it.
// K6. Replicas that fit no node are retried on the first change of nodes or capacity after a tick, and then
//     once for all further changes until the next tick. Members of an app that wait for each other need no tick.
// K7. If nothing has to change, nothing is proposed, however often all services are checked.
// K8. Services with a higher priority are planned first, so capacity that they wait for is not given to
//     others.
// K9. A plan may request a time to be made again, such as when a rollout waits for replicas to stay ready.
// K10. Jobs share the queue and the scheduling passes, under the name `job/NAME`. They are planned again when
//      the wall clock jumps.
// K11. So do apps, under the name `app/NAME`. An app is planned whenever one of its members is, and before them. They wait
//      while its commands are in flight.
// K12. A service or app is not planned while an operation of its volume suspends it, and is planned when that changes.

import { backoffMs } from '../../lib/backoff.ts';
import { isOrionError, OrionError, passingCodes } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { asService, jobNameOf, serviceNameOf } from '../../model/jobs/jobs.ts';
import type { Node } from '../../model/objects.ts';
import { appOf, leadOf, placedAppOf, placedMembersOf } from '../../model/scheduling/app.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { isReserving, priorityOf } from '../../model/services/replica.ts';
import { usersSharingVolumes, membersStoppedFor } from '../../model/volumes/operations.ts';
import { Privileges } from '../state/privileged.ts';
import { rowsOf } from '../state/rows.ts';
import { same } from '../state/same.ts';
import type { RowChange, View } from '../state/view.ts';
import { appOfKey, keyOfApp, reconcileApp } from './app-reconciler.ts';
import { type Evacuation, stepOfDrain } from './drains.ts';
import { JobReconciler } from './jobs/job-reconciler.ts';
import type { Propose } from './leader-loop.ts';
import { LeaseExpiry } from './lease-expiry.ts';
import { controlLimits } from './limits.ts';
import { Liveness } from './liveness.ts';
import { batched, type ControlCommand } from './plan.ts';
import type { MeasuredMemory } from './scheduler/load.ts';
import type { PluginScores } from './scheduler/plugin-scores.ts';
import {
  type Reservation,
  type SchedulingOptions,
  SchedulingPass,
  type SchedulingView,
} from './scheduler/scheduler.ts';
import { type Claim, Standings } from './scheduler/standings.ts';
import { isAvailable, mayEndWait } from './services/dependencies.ts';
import type { Sightings } from './services/rollout-progress.ts';
import { reconcileService, type ServicePlan } from './services/service-reconciler.ts';

export interface VolumePlanner extends Evacuation {
  /** Returns undefined unless an operation of a volume suspends the service or app with this key (K12). */
  planOfSuspended(key: string, view: View): ServicePlan | undefined;
}

export interface ControlOptions {
  readonly view: View;
  readonly volumes: () => VolumePlanner;
  readonly propose: Propose;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  /** Calls `callback` after yielding to the event loop. */
  readonly soon: (callback: () => void) => void;
  /** A bug in a controller or in apply. The service concerned is retried with backoff. */
  readonly onError: (error: unknown) => void;
  /** Without it, `placement.plugin` has no effect. */
  readonly scores?: PluginScores;
  /** Without it, the files that nodes have do not count. */
  readonly waitForHome?: SchedulingOptions['waitForHome'];
  /** Without it, only declared memory counts. */
  readonly memory?: () => MeasuredMemory;
}

/** The state of one term of control; each term starts empty (K1). */
interface Run {
  readonly term: number;
  /** Start time, in milliseconds since 1970. */
  readonly wallMs: number;
  readonly liveness: Liveness;
  readonly queue: Set<string>;
  /** Services whose priority is not the default (K8). */
  readonly ranked: Set<string>;
  /** Placements whose commands have not settled, by service (K2). */
  readonly inFlight: Map<string, readonly Reservation[]>;
  commandsInFlight: number;
  readonly nodesInFlight: Set<string>;
  /** Services whose plan failed: the number of consecutive failures, and the time of the retry. */
  readonly retries: Map<string, { readonly attempt: number; readonly dueMs: number | undefined }>;
  /** Requeue time of each service (K9), on the monotonic clock. */
  readonly dueMs: Map<string, number>;
  readonly sightings: Sightings;
  /** Services with a replica that fits no node. */
  readonly unplaced: Set<string>;
  /** The capacity that those are waiting for, by service. */
  readonly claims: Map<string, Claim>;
  /**
   * Whether those were retried since the last tick, and whether nodes or capacity have changed since (K6).
   */
  newCapacity: 'unseen' | 'seen' | 'due';
  /**
   * A node is no longer ready: replicas that waited for it (D9 of scheduler.ts) are placed elsewhere at the
   * next tick.
   */
  hasLostNode: boolean;
  readonly standings: Standings;
  readonly jobs: JobReconciler;
  /** Wall clock minus monotonic clock at the time all jobs were last planned (K10). */
  clockOffsetMs: number;
  resyncedMs: number;
  isScheduled: boolean;
}

/** A replica has ended: its ports, CPU and memory are free. */
function releasesCapacity({ before, after }: RowChange): boolean {
  if (before?.kind !== 'Assignment' || !isReserving(before)) return false;
  return after?.kind !== 'Assignment' || !isReserving(after);
}

const amountOf = ({ node, service: { spec } }: Claim): object => [
  node,
  spec.resources,
  spec.ports,
  spec.placement.gpus,
];

/** Whether its replicas may have to leave it, or no longer have to. */
function mayMoveReplicas(before: Node, after: Node): boolean {
  const isDrainNew = (before.spec.drain === undefined) !== (after.spec.drain === undefined);
  return (
    isDrainNew || isWitness(before) !== isWitness(after) || before.metadata.labels !== after.metadata.labels
  );
}

/** K10: attempts that are planned but not yet applied also reserve capacity. */
const withJobs = (view: View): SchedulingView => ({
  nodes: view.nodes,
  assignmentsOfNode: (name) => view.assignmentsOfNode(name),
  assignmentsOfService: (name) => view.assignmentsOfService(name),
  revisionsOf: (name) => view.revisionsOf(name),
  membersOf: (app) => view.membersOf(app),
  services: {
    get(name) {
      const job = view.table('job').get(jobNameOf(name) ?? '');
      return job === undefined ? view.services.get(name) : asService(job);
    },
  },
});

export class Control {
  readonly #options: ControlOptions;
  readonly #leases: LeaseExpiry;
  #run: Run | undefined;

  constructor(options: ControlOptions) {
    this.#options = options;
    this.#leases = new LeaseExpiry(options.view, options.nowMs);
  }

  /** Takes control of the cluster in `term`. Every node has a full grace period, and no session yet. */
  start(term: number): void {
    const nowMs = this.#options.nowMs();
    const wallMs = this.#options.wallMs();
    this.#run = {
      term,
      wallMs,
      liveness: new Liveness({ monotonicMs: nowMs, wallMs }),
      queue: new Set(),
      ranked: new Set(
        [...this.#options.view.services.values()]
          .filter((one) => priorityOf(one) !== 0)
          .map(({ metadata }) => metadata.name),
      ),
      inFlight: new Map(),
      commandsInFlight: 0,
      nodesInFlight: new Set(),
      retries: new Map(),
      dueMs: new Map(),
      sightings: new Map(),
      unplaced: new Set(),
      claims: new Map(),
      newCapacity: 'unseen',
      hasLostNode: false,
      standings: new Standings(),
      jobs: new JobReconciler(this.#options.view, this.#options.scores),
      clockOffsetMs: wallMs - nowMs,
      resyncedMs: nowMs,
      isScheduled: false,
    };
    this.#enqueueAll(this.#run);
  }

  stop(): void {
    this.#run = undefined;
    this.#options.scores?.clear();
  }

  /** Names of the nodes with a live session. */
  get liveNodes(): ReadonlySet<string> {
    return this.#run?.liveness.sessions ?? new Set();
  }

  onChanges(changes: readonly RowChange[]): void {
    this.#leases.onChanges(changes, (node) => this.#run?.liveness.silentSinceMs(node));
    const run = this.#run;
    if (run === undefined) return;
    this.#options.scores?.onChanges(changes);
    run.standings.onChanges(changes);
    for (const { before, after } of changes) {
      const row = after ?? before;
      if (row?.kind === 'Service') {
        if (after === undefined || priorityOf(row) === 0) run.ranked.delete(row.metadata.name);
        else run.ranked.add(row.metadata.name);
        this.#enqueue(run, [row.metadata.name]);
      }
      if (
        after?.kind === 'Service' &&
        isAvailable(after) &&
        !(before?.kind === 'Service' && isAvailable(before))
      ) {
        this.#onNewCapacity(run); // its dependents wait like unplaced services
      }
      if (before?.kind === 'Service' || before?.kind === 'Job') this.#onMemberChange(run, before.spec.app);
      if (row?.kind === 'Job') this.#enqueue(run, [serviceNameOf(row.metadata.name)]);
      if (before?.kind === 'Volume' && before.status.operation !== undefined) {
        const users = membersStoppedFor([before], rowsOf(this.#options.view)); // K12
        this.#enqueue(
          run,
          users.map(({ metadata }) => metadata.name),
        );
      }
      if (row?.kind === 'Run') this.#enqueue(run, [serviceNameOf(row.spec.job)]);
      if (row?.kind === 'Assignment') this.#enqueue(run, [row.spec.service]);
      const isAwaited =
        before?.kind === 'Assignment' && after?.kind === 'Assignment' && mayEndWait(before, after);
      const isFreed = releasesCapacity({ before, after });
      if (before?.kind === 'Assignment' && (isAwaited || isFreed))
        this.#onMemberChange(run, before.spec.workload.app);
      if (before?.kind === 'Node' && after?.kind === 'Node' && mayMoveReplicas(before, after)) {
        const replicas = this.#options.view.assignmentsOfNode(after.metadata.name);
        this.#enqueue(run, new Set(replicas.map(({ spec }) => spec.service)));
      }
      // A node is unusable until its session is open, which is reported separately.
      const isUsable = row?.kind === 'Node' && run.liveness.sessions.has(row.metadata.name);
      if (after?.kind === 'Node' && after.status.state !== 'ready') run.hasLostNode = true;
      const hadLeases = before?.kind === 'Node' && before.status.leases !== undefined;
      if (isUsable || hadLeases || isAwaited || isFreed) this.#onNewCapacity(run);
    }
  }

  sessionOpened(node: string): void {
    const run = this.#run;
    if (run === undefined) return;
    run.liveness.sessionOpened(node, this.#options.nowMs());
    this.#onNewCapacity(run);
  }

  /** `isGoodbye`: the agent closed it. */
  sessionClosed(node: string, isGoodbye = false): void {
    this.#run?.liveness.sessionClosed(node, isGoodbye);
  }

  heartbeat(node: string): void {
    this.#run?.liveness.heartbeat(node, this.#options.nowMs());
  }

  heardMs(node: string): number | undefined {
    return this.#run?.liveness.heardMs(node);
  }

  /** Call at even intervals, several times a second: a late tick counts as a pause of this process. */
  tick(): void {
    const run = this.#run;
    if (run === undefined) return;
    const nowMs = this.#options.nowMs();
    for (const command of run.liveness.tick(nowMs, this.#options.view.nodes.values())) {
      if (!run.nodesInFlight.has(command.node)) void this.#changeNode(run, command.node, command);
    }
    this.#stepNodes(run);
    for (const [name, { attempt, dueMs }] of run.retries) {
      if (dueMs === undefined || dueMs > nowMs) continue;
      run.retries.set(name, { attempt, dueMs: undefined });
      this.#enqueue(run, [name]);
    }
    for (const [name, dueMs] of run.dueMs) {
      if (dueMs > nowMs) continue;
      run.dueMs.delete(name);
      this.#enqueue(run, [name]);
    }
    if (Math.abs(this.#options.wallMs() - nowMs - run.clockOffsetMs) > limits.controlTickMs)
      this.#enqueueJobs(run); // K10
    const isRetryDue = run.newCapacity === 'due';
    run.newCapacity = 'unseen';
    if (isRetryDue) this.#onNewCapacity(run);
    if (run.hasLostNode) this.#enqueue(run, run.unplaced);
    run.hasLostNode = false;
    if (nowMs - run.resyncedMs >= controlLimits.controlResyncMs) {
      run.resyncedMs = nowMs;
      this.#enqueueAll(run);
    }
  }

  /** Ends leases, and continues drains. */
  #stepNodes(run: Run): void {
    const { view, wallMs, volumes } = this.#options;
    let pass: SchedulingPass | undefined;
    const draining = {
      view,
      evacuation: volumes(),
      wallMs: wallMs(),
      pass: () => (pass ??= this.#schedulingPass(run)),
    };
    for (const node of view.nodes.values()) {
      const { name } = node.metadata;
      const command = run.nodesInFlight.has(name)
        ? undefined
        : (this.#leases.stepOf(node) ?? stepOfDrain(node, draining));
      if (command !== undefined) void this.#changeNode(run, name, command);
    }
  }

  /** Retries unplaced replicas on the first change after a tick, and defers further ones to the next (K6). */
  #onNewCapacity(run: Run): void {
    if (run.unplaced.size === 0) return;
    if (run.newCapacity === 'unseen') this.#enqueue(run, run.unplaced);
    run.newCapacity = run.newCapacity === 'unseen' ? 'seen' : 'due';
  }

  /** K11. The member may have left its app, or be what other members wait for. */
  #onMemberChange(run: Run, app: string | undefined): void {
    if (app === undefined) return;
    const { name: placed, members } = appOf(app, this.#options.view);
    const names = members.map(({ metadata }) => metadata.name);
    this.#enqueue(run, [keyOfApp(app), keyOfApp(placed), ...names.filter((name) => run.unplaced.has(name))]);
  }

  #appOf(name: string): string | undefined {
    const { view } = this.#options;
    const member = view.services.get(name) ?? view.table('job').get(jobNameOf(name) ?? '');
    return member && placedAppOf(member);
  }

  #enqueueAll(run: Run): void {
    const { view } = this.#options;
    this.#enqueue(
      run,
      Array.from(view.services.values(), ({ metadata }) => metadata.name),
    );
    this.#enqueueJobs(run);
  }

  #enqueueJobs(run: Run): void {
    const { view, wallMs, nowMs } = this.#options;
    run.clockOffsetMs = wallMs() - nowMs();
    this.#enqueue(
      run,
      Array.from(view.table('job').values(), ({ metadata }) => serviceNameOf(metadata.name)),
    );
  }

  #enqueue(run: Run, names: Iterable<string>): void {
    for (const name of names) {
      run.queue.add(name);
      // K11. If each turn added the apps again, many of them would leave no time for their members.
      const app = this.#appOf(name);
      if (app !== undefined) run.queue.add(keyOfApp(app));
    }
    this.#wake(run);
  }

  /** Schedules one turn of the loop for all changes since the last one (K3). */
  #wake(run: Run, later: (callback: () => void) => void = queueMicrotask): void {
    if (run.isScheduled || run.queue.size === 0) return;
    run.isScheduled = true;
    later(() => {
      run.isScheduled = false;
      if (this.#run === run) this.#work(run); // K1
    });
  }

  #work(run: Run): void {
    if (run.commandsInFlight > controlLimits.controlCommandsMax / 2) return; // K4: resumes when a command settles
    const names = this.#byPriority(run);
    const endMs = this.#options.nowMs() + controlLimits.controlTurnMs;
    const pass = this.#schedulingPass(run);
    for (const name of names) {
      const budget = controlLimits.controlCommandsMax - run.commandsInFlight; // K4
      if (budget === 0) return;
      if (this.#options.nowMs() >= endMs) return this.#wake(run, (work) => this.#afterTurn(work)); // K5
      if (run.inFlight.has(name) || run.retries.get(name)?.dueMs !== undefined) continue; // K2
      if (run.inFlight.has(keyOfApp(this.#appOf(name) ?? ''))) continue; // K11
      run.queue.delete(name);
      const commands = this.#plan(run, name, pass).slice(0, budget);
      if (commands.length > 0) void this.#execute(run, name, commands);
      else if (run.retries.get(name)?.dueMs === undefined) run.retries.delete(name);
    }
  }

  /**
   * K5. Planning triggered by a change runs early in an event loop iteration, so a single `soon` would resume
   *     it in the same iteration.
   */
  #afterTurn(work: () => void): void {
    const { soon } = this.#options;
    soon(() => soon(work));
  }

  /** Orders the queue by priority, with apps before their services (K8, K11). */
  #byPriority({ queue, ranked }: Run): readonly string[] {
    const { view } = this.#options;
    const apps = [...queue].filter((name) => appOfKey(name) !== undefined);
    const names = [...new Set([...apps, ...queue])];
    const priority = (name: string): number => {
      const app = appOfKey(name);
      if (app !== undefined) return priorityOf(leadOf({ members: placedMembersOf(app, view) }));
      return ranked.has(name) ? priorityOf(view.services.get(name)) : 0;
    };
    return ranked.size === 0 ? names : names.sort((a, b) => priority(b) - priority(a));
  }

  #schedulingPass(run: Run): SchedulingPass {
    return new SchedulingPass({
      view: withJobs(this.#options.view),
      liveNodes: run.liveness.sessions,
      reservations: new Array<Reservation>().concat(...run.inFlight.values()),
      wallMs: this.#options.wallMs(),
      claims: run.claims,
      standings: run.standings,
      scores: this.#options.scores,
      waitForHome: this.#options.waitForHome,
      memory: this.#options.memory?.(),
      usersSharingVolumes: (service) => usersSharingVolumes(service, rowsOf(this.#options.view)),
      mayPreempt: Privileges.in(this.#options.view).mayPreempt,
    });
  }

  #plan(run: Run, name: string, pass: SchedulingPass): readonly ControlCommand[] {
    const service = this.#options.view.services.get(name);
    if (service !== undefined && this.#options.scores?.prepare(service) === false) {
      run.dueMs.set(name, 0); // on the next tick
      return [];
    }
    try {
      const { commands, unplaced, claim, requeueAtMs } = this.#reconcile(run, name, pass);
      if (requeueAtMs === undefined) run.dueMs.delete(name);
      else run.dueMs.set(name, this.#options.nowMs() + Math.max(0, requeueAtMs - pass.wallMs)); // K9
      const reserved = run.claims.get(name);
      if (reserved?.appReplicas !== undefined && !same(amountOf(reserved), claim && amountOf(claim)))
        this.#onNewCapacity(run);
      if (claim === undefined) run.claims.delete(name);
      else run.claims.set(name, claim);
      if (unplaced) run.unplaced.add(name);
      else run.unplaced.delete(name);
      return commands;
    } catch (error) {
      this.#options.onError(error);
      this.#retryLater(run, name);
      return [];
    }
  }

  #reconcile(run: Run, name: string, pass: SchedulingPass): ServicePlan {
    const { view, nowMs, volumes } = this.#options;
    const app = appOfKey(name);
    const suspended = volumes().planOfSuspended(name, view); // K12
    if (suspended !== undefined) return suspended;
    if (app !== undefined) return reconcileApp(app, { view: withJobs(view), state: view, pass });
    const job = jobNameOf(name);
    if (job !== undefined) return run.jobs.reconcile(job, pass, nowMs());
    return reconcileService(name, { view, pass, ledSinceMs: run.wallMs, sightings: run.sightings });
  }

  async #execute(run: Run, name: string, commands: readonly ControlCommand[]): Promise<void> {
    run.inFlight.set(
      name,
      commands.filter((command) => command.kind === 'assignment.create' || command.kind === 'run.place'),
    );
    run.commandsInFlight += commands.length;
    const proposed = batched(commands);
    const settled = await Promise.all(proposed.map((command) => this.#propose(run, command)));
    if (this.#run !== run) return; // K1
    run.inFlight.delete(name);
    run.commandsInFlight -= commands.length;
    if (settled.every(Boolean)) run.retries.delete(name);
    else this.#retryLater(run, name);
    this.#enqueue(run, [name]);
  }

  async #changeNode(run: Run, node: string, command: ControlCommand): Promise<void> {
    run.nodesInFlight.add(node);
    await this.#propose(run, command);
    run.nodesInFlight.delete(node); // a refused command is retried on the next tick
  }

  /** True if it was applied, false if it should be planned again. Never throws. */
  async #propose(run: Run, command: ControlCommand): Promise<boolean> {
    try {
      const fenced = Object.assign({}, command, { fence: { term: run.term } }); // a spread is six times slower
      const { result } = await this.#options.propose(run.term, fenced);
      if (result.kind !== 'refused') return true;
      if (result.code !== 'STALE') this.#options.onError(new OrionError(result.code, result.message));
    } catch (error) {
      if (!isOrionError(error, ...passingCodes)) this.#options.onError(error);
    }
    return false;
  }

  #retryLater(run: Run, name: string): void {
    const attempt = (run.retries.get(name)?.attempt ?? -1) + 1;
    const waitMs = backoffMs(attempt, 1, {
      baseMs: controlLimits.controlRetryMs,
      maxMs: controlLimits.controlRetryMaxMs,
    });
    run.retries.set(name, { attempt, dueMs: this.#options.nowMs() + waitMs });
  }
}
