// The leader's controller for backups and restore tests. It starts the scheduled ones, chooses the node of
// each backup, records the results that agents report, and marks schedules as overdue. orders.ts turns the
// resulting tasks into orders for the agents. It keeps no state that a new leader would miss.
//
// C1. A backup has the data of a moment after its request. So the owner first makes a copy, and a holder backs that up. Without a
//     holder, or if the copy fails, the owner backs up a local generation. No copy is made for it if it is the first choice anyway.
// C2. The backups of a group that are requested together are placed together, and so show one point in time.
// C3. A scheduled test waits for a backup that is due or in progress. It then tests that one, and does not hold back its retention.
// C4. A backup goes to the first of the holders and the owner that sees its target, or fails. For backups that are placed
//     together, a node that sees all their targets, and may open them, is preferred.
// C5. A scheduled backup or its retry includes the volumes of its group whose schedules have the same tick, so their set is complete.
// C6. A default backup that has only ever failed waits for the others of its group. Its volume may be too large for the local copy,
//     and would otherwise end the backups that worked before.

import { messageOf } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import { scopeOfData } from '../../model/holds/scope.ts';
import type { Event, Volume } from '../../model/objects.ts';
import { trustHint } from '../../model/security/node-trust.ts';
import {
  backupWarnings,
  copyTaskIdOf,
  type ScheduledKind,
  scheduledKinds,
} from '../../model/volumes/backups.ts';
import { holdersOf, type VolumeGroup } from '../../model/volumes/groups.ts';
import { hasCollapsed } from '../../model/volumes/losses.ts';
import type { VolumeTask } from '../../model/volumes/status-schema.ts';
import { hasBackupAt } from '../../model/volumes/targets.ts';
import type { BackupOutcome } from '../../protocol/agent/backup-orders.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { same } from '../../server/state/same.ts';
import { backsUpOnOwner, hasCurrentCopy, isCopied, isDown, isServed } from '../volumes/control/copies.ts';
import { groupsIn } from '../volumes/control/groups.ts';
import type { VolumeStates } from '../volumes/control/states.ts';
import { backupLimits } from './limits.ts';
import { type BackupFacts, buildBackupOrder, activeCollapse, buildTestOrder } from './orders.ts';
import { nodesAllowedToOpen } from './repositories.ts';
import { isDue, scheduleStateOf, sharesTick } from './schedules.ts';
import { withTestIds } from './tested.ts';

export interface BackupControllerOptions extends BackupFacts {
  readonly states: VolumeStates;
  readonly propose: Propose;
  readonly wallMs: () => number;
  readonly newId: () => string;
  readonly onEvent: (event: Event['spec']) => void;
  readonly onError: (error: unknown) => void;
}

type Step = () => Promise<unknown>;
/** The candidate nodes and the targets of backups that are placed together. */
type SearchScope = Readonly<Record<'nodes' | 'targets', readonly string[]>>;
type Search = 'running' | { readonly node: string } | { readonly error: string };
type TaskResult = { readonly error: string } | { readonly backup?: BackupOutcome | undefined };

/** Whether the volume has a default backup that was tried, and has never succeeded (C6). */
const hasOnlyFailed = ({ spec, status }: Volume): boolean =>
  spec.backup?.isDefault === true &&
  status.backup === undefined &&
  status.results?.some(({ kind }) => kind === 'backup') === true;

const hasTask = ({ status }: Volume, kind: ScheduledKind): boolean =>
  status.tasks?.some((one) => one.kind === kind) === true;

export class BackupController extends LeaderLoop {
  readonly #options: BackupControllerOptions;
  /** The searches for a node that sees the target, by the id of the waiting task (C4). */
  readonly #searches = new Map<string, { readonly scope: SearchScope; readonly search: Search }>();
  #schedulesCheckedMs = 0;

  constructor(options: BackupControllerOptions) {
    super(options.onError);
    this.#options = options;
  }

  override stop(): void {
    super.stop();
    this.#searches.clear();
  }

  protected next(term: number): Step | undefined {
    const { view, wallMs } = this.#options;
    const nowMs = wallMs();
    const checksSchedules = Math.abs(nowMs - this.#schedulesCheckedMs) >= backupLimits.lookMs;
    if (checksSchedules) this.#schedulesCheckedMs = nowMs;
    const isConcerned = ({ spec, status }: Volume): boolean =>
      status.tasks !== undefined || (checksSchedules && (spec.backup ?? status.schedules) !== undefined);
    const volumes = [...view.table('volume').values()];
    for (const id of this.#searches.keys())
      if (
        !volumes.some(({ status }) => status.tasks?.some((task) => task.id === id && task.isPlaced !== true))
      )
        this.#searches.delete(id);
    if (!volumes.some(isConcerned)) return undefined;
    const steps = groupsIn(view).flatMap((group) => {
      const resultSteps = group.volumes.flatMap((volume) => this.#resultSteps(term, volume));
      if (resultSteps.length > 0) return resultSteps;
      const scheduled = checksSchedules ? this.#scheduled(group, term) : [];
      const commands = scheduled.length > 0 ? scheduled : this.#placement(group, term);
      return commands.map((body) => () => this.#options.propose(term, body));
    });
    if (steps.length === 0) return undefined;
    return async () => {
      for (const step of steps) await this.attempt(step);
    };
  }

  #scheduled(group: VolumeGroup, term: number): CommandBody[] {
    const { view, states, newId } = this.#options;
    const records = group.volumes.flatMap((volume) => this.#scheduleRecord(volume, term) ?? []);
    if (records.length > 0) return records;
    if (!isServed(group, states)) return [];
    if (blockingHold('scheduledTask', scopeOfData(group.volumes, rowsOf(view))) !== undefined) return [];
    const { backups, tests } = this.#due(group);
    const task = backups.length > 0 ? 'backup' : 'test';
    const volumes =
      task === 'backup'
        ? backups.map(({ metadata: { name } }) => ({ name, id: newId() }))
        : withTestIds(view, tests, newId);
    const isScheduled = task === 'backup';
    return volumes.length === 0
      ? []
      : [{ kind: 'volume.startTasks', task, volumes, ...(isScheduled && { isScheduled }) }];
  }

  #scheduleRecord(volume: Volume, term: number): CommandBody | undefined {
    const { name, uid } = volume.metadata;
    const schedules = Object.fromEntries(
      scheduledKinds.flatMap((kind) => {
        const state = scheduleStateOf(volume, kind, this.#options.wallMs());
        return state === undefined ? [] : [[kind, state] as const];
      }),
    );
    if (same(schedules, volume.status.schedules ?? {})) return undefined;
    return { kind: 'backup.schedule', fence: { term }, name, uid, schedules };
  }

  /** The volumes of the group whose scheduled backup or restore test can start now (C3, C5). */
  #due({ volumes }: VolumeGroup): Readonly<Record<'backups' | 'tests', readonly Volume[]>> {
    const nowMs = this.#options.wallMs();
    const sets = volumes
      .filter((volume) => isDue(volume, 'backup', nowMs))
      .map((due) => volumes.filter((other) => other === due || sharesTick(due, other)))
      .filter((set) => !set.some((one) => hasTask(one, 'backup')));
    const isTestable = (one: Volume): boolean =>
      !hasTask(one, 'test') && isDue(one, 'test', nowMs) && one.status.backup?.target === one.spec.backup?.to;
    return {
      backups: [...new Set(sets.flat())],
      tests: volumes.some((one) => hasTask(one, 'backup')) ? [] : volumes.filter(isTestable),
    };
  }

  /** Places the waiting backups of a group together, on a holder with a fresh copy or else on the owner (C1, C2). */
  #placement(group: VolumeGroup, term: number): CommandBody[] {
    const { view, states, wallMs } = this.#options;
    const first = group.volumes.filter((one) => hasTask(one, 'backup') && !hasOnlyFailed(one)); // C6
    const waiting = (first.length > 0 ? first : group.volumes).flatMap((volume) => {
      const task = volume.status.tasks?.find(({ kind, isPlaced }) => kind === 'backup' && isPlaced !== true);
      return task === undefined ? [] : [{ volume, task }];
    });
    const results = states.current.get(group.node)?.results;
    if (waiting.length === 0 || results === undefined) return [];
    const holders = holdersOf(group).filter((node) => hasCurrentCopy(group, node, states));
    const copies = waiting.map(({ task }) => results.find(({ id }) => id === copyTaskIdOf(task)));
    const hasFailed =
      copies.some((copy) => copy?.error !== undefined) ||
      waiting.some(
        ({ volume, task }) =>
          !isCopied(volume) || Math.abs(wallMs() - Date.parse(task.since)) > backupLimits.copyMs,
      );
    const usable = hasFailed ? [] : holders;
    const isCopyDue = usable.length > 0 && copies.includes(undefined);
    if (isCopyDue && !backsUpOnOwner(group, view)) return [];
    const candidates = [...usable, group.node];
    const entrusted = waiting.reduce<readonly string[]>(
      (left, { volume }) => this.#nodesFor(volume, left),
      candidates,
    );
    const nodes = entrusted.length > 0 ? entrusted : candidates;
    const together = entrusted.length > 0 ? waiting : [];
    const targets = [...new Set(together.flatMap(({ volume }) => volume.spec.backup?.to ?? []))];
    const found = waiting.map(({ volume, task }) => ({
      id: task.id,
      search: this.#search(task, volume, { nodes, targets }),
    }));
    if (found.some(({ search }) => search === 'running')) return [];
    // The owner did not respond, and no holder has a fresh copy (C1). So the owner is asked again.
    const isHolder = (search: Search): boolean =>
      typeof search === 'object' && 'node' in search && search.node !== group.node;
    if (isCopyDue && found.some(({ search }) => isHolder(search))) {
      for (const { id } of found) this.#searches.delete(id);
      return [];
    }
    return nodes.flatMap((node) => {
      const ids = found.flatMap(({ id, search }) =>
        typeof search === 'object' && 'node' in search && search.node === node ? id : [],
      );
      return ids.length === 0 ? [] : [{ kind: 'backup.place', fence: { term }, ids, node } as const];
    });
  }

  #nodesFor(volume: Volume, nodes: readonly string[]): readonly string[] {
    const { backup } = volume.spec;
    return backup === undefined ? nodes : nodesAllowedToOpen(this.#options.view, nodes, volume, backup.to);
  }

  /**
   * Returns the state of the search for a node that sees the target, and starts one if there is none for this
   * scope (C4).
   */
  #search({ id }: VolumeTask, volume: Volume, scope: SearchScope): Search {
    const { spec } = volume;
    const [first = ''] = scope.nodes;
    if (spec.backup === undefined) return { node: first };
    const known = this.#searches.get(id);
    if (known !== undefined && (known.search === 'running' || same(known.scope, scope))) return known.search;
    const entry: { scope: SearchScope; search: Search } = { scope, search: 'running' };
    this.#searches.set(id, entry);
    this.#reach(volume, spec.backup.to, scope).then(
      (node) => (entry.search = { node }),
      (error: unknown) => (entry.search = { error: messageOf(error) }),
    );
    return entry.search;
  }

  /** The first node that sees all targets, or else the first that sees `own` (C4). */
  async #reach(volume: Volume, own: string, scope: SearchScope): Promise<string> {
    const { targets } = this.#options;
    const { targets: names } = scope;
    const nodes = this.#nodesFor(volume, scope.nodes);
    if (nodes.length === 0)
      throw new Error(
        `only untrusted nodes have its data, and they get no secrets of the default target: ${trustHint(scope.nodes)}, or give it \`backup: { to: ${own} }\``,
      );
    for (const node of names.length > 1 ? nodes : []) {
      const reached = await Promise.allSettled(names.map((name) => targets.reach(name, [node])));
      if (reached.every(({ status }) => status === 'fulfilled')) return node;
    }
    return targets.reach(own, nodes);
  }

  #resultSteps(term: number, volume: Volume): Step[] {
    return (volume.status.tasks ?? []).flatMap((task) => {
      const isOwn = task.kind !== 'copy' && task.kind !== 'verify';
      const taskOutcome = isOwn ? this.#taskResult(volume, task) : undefined;
      return taskOutcome === undefined ? [] : [() => this.#end(term, volume, task, taskOutcome)];
    });
  }

  #taskResult(volume: Volume, task: VolumeTask): TaskResult | undefined {
    const result = this.#options.states.current.get(task.node)?.results.find(({ id }) => id === task.id);
    if (result !== undefined)
      return result.error === undefined
        ? { backup: result.backup }
        : { error: `on ${task.node}, ${result.error}` };
    const { search } = this.#searches.get(task.id) ?? {};
    if (typeof search === 'object' && 'error' in search) return search;
    if (isDown(task.node, this.#options.view)) return { error: `the node ${task.node} is down` };
    const order = (task.kind === 'test' ? buildTestOrder : buildBackupOrder)(this.#options, volume, task);
    return typeof order === 'string' ? { error: order } : undefined;
  }

  async #end(term: number, volume: Volume, task: VolumeTask, taskOutcome: TaskResult): Promise<void> {
    const { propose, onEvent } = this.#options;
    const { name, uid } = volume.metadata;
    const warn = (reason: string, message: string): void =>
      onEvent({
        regarding: { kind: 'Volume', name, uid },
        type: 'Warning',
        reason,
        message,
        source: 'agent',
      });
    const command = { kind: 'volume.endTask', fence: { term }, id: task.id } as const;
    if ('error' in taskOutcome) {
      await propose(term, { ...command, error: taskOutcome.error });
      return warn(task.kind === 'test' ? 'RestoreTestFailed' : 'BackupFailed', taskOutcome.error);
    }
    const backup =
      taskOutcome.backup && backupRecord(volume, task, taskOutcome.backup, this.#options.wallMs());
    await propose(term, { ...command, ...(backup && { backup }) });
    if (backup === undefined) return;
    for (const { reason, message } of backupWarnings({ backup })) warn(reason, message);
    if (taskOutcome.backup?.isNewRepository === true && hasBackupAt(volume, backup.target))
      warn(
        'RepositoryRecreated',
        `its repository at "${backup.target}" was missing on ${task.node} and was created again, without the earlier backups`,
      );
  }
}

function backupRecord(
  volume: Volume,
  { since }: VolumeTask,
  outcome: BackupOutcome,
  nowMs: number,
): NonNullable<Volume['status']['backup']> {
  const { snapshot, sizeBytes, isSuccessor, retentionError } = outcome;
  // The data is from after the request (C1), but a date by the owner's clock may say otherwise.
  const time = new Date(Math.min(Math.max(Date.parse(outcome.time), Date.parse(since)), nowMs)).toISOString();
  const collapse = activeCollapse(volume, since) ?? {
    fromBytes: volume.status.backup?.sizeBytes ?? 0,
    time: since,
  };
  return {
    time,
    snapshot,
    sizeBytes,
    target: outcome.target,
    ...(hasCollapsed(collapse.fromBytes, sizeBytes) && { collapse }),
    ...(isSuccessor && { isSuccessor }),
    ...(retentionError !== undefined && { retentionError }),
  };
}
