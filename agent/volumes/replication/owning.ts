// The copier's role as an owner. It runs the regular pushes of this node's groups on a timer (schedule.ts),
// and those that the agent requests for a move, a verification, a rollout or a shutdown. copier/sender.ts
// does each push. program.ts passes it each configuration and the agent's calls.
//
// U1. A volume is in one push at a time. A requested copy ends a regular one, and so does a change of the
//     group.
// U2. Only a directory with the marker of the volume is read: an empty mount point must not replace a copy.
// U3. The checksums of a volume stay for as long as its directory is here, unless it wants no copies.

import { EventEmitter, once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { policyOf } from '../../../src/model/volumes/policy.ts';
import type { Progress } from '../../../src/model/volumes/status-schema.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { KeyedQueue } from '../../keyed-queue.ts';
import { ownMountPoints } from '../../mounts/mount-points.ts';
import type { NodeTransport } from '../../network/node-transport.ts';
import type { Provenance } from '../copier/findings.ts';
import { copyGeneration } from '../copier/local-copy.ts';
import type { OpenCopy } from '../copier/records.ts';
import type { Push, Pushed, Sender } from '../copier/sender.ts';
import type { SharedEntries } from '../copier/shared-entries.ts';
import type { VolumeDirectories } from '../directories.ts';
import { localCopyIn, type VolumeLayout } from '../layout.ts';
import { dataName } from '../paths.ts';
import type { Senders } from '../places/spare.ts';
import { versionLabelIn } from '../versions/store.ts';
import type { CopierConfig, CopierState, CopyRequest, Generations } from './calls.ts';
import { CopyStats } from './copy-stats.ts';
import type { RolloutData, RolloutRequest, Work } from './jobs.ts';
import type { LineageChecks } from './lineage-checks.ts';
import { keepForRollout } from './rollout-data.ts';
import {
  type Attempt,
  copyCostMs,
  haveCopiesStopped,
  nextCopyDueMs,
  isCopiedRegularly,
  planShutdownCopy,
  activeMove,
  type Plan,
  planCopy,
} from './schedule.ts';
import { Scrubber } from './scrubber.ts';
import type { TimedWriters } from './writers.ts';

/** How long a requested copy waits for holders that have only just got their orders. */
const ordersWaitMs = 10_000;
const progressMs = 1_000;
/** This many failures in a row are not reported, because a holder refuses copies until it has its orders. */
const silentFailures = 2;
/** Before the last copy of a shutdown is tried again, as while a holder ends a backup. */
const lastRetriesMs = [500, 2_000];

type PushOptions = Pick<Push, 'purpose' | 'onVerified' | 'isFinal' | 'keepOf'>;

interface OwningOptions {
  readonly nodeId: string;
  readonly sender: Sender;
  readonly senders: Senders;
  readonly lineageChecks: LineageChecks;
  readonly sharedEntries: Pick<SharedEntries, 'handOver'>;
  readonly onError: (error: unknown) => void;
  readonly transport: Pick<NodeTransport, 'connect'>;
  readonly layout: VolumeLayout;
  readonly directories: VolumeDirectories;
  readonly writersOf: (names: readonly string[]) => TimedWriters;
  readonly onChange: () => void;
  readonly log: Log;
}

/** A group with the same volumes in the same epochs. */
interface Group {
  order: GroupOrder;
  readonly ended: AbortController;
  last?: Attempt;
  timer?: NodeJS.Timeout;
  /** The regular copy in progress. */
  regular?: AbortController | undefined;
  progress?: Progress | undefined;
  requests: number;
  /** What the last changed copy could not preserve. */
  omissions?: readonly string[];
  /** When the first of the copies in a row has failed that no holder has taken. */
  failingSinceMs?: number | undefined;
  warnings: readonly Omit<CopierState['warnings'][number], 'uid'>[];
}

const keyOf = ({ uid, epoch }: GroupOrder['volumes'][number]): string => `${uid}.${epoch}`;
const uidsOf = (volumes: readonly VolumeId[]): string[] => volumes.map(({ uid }) => uid);

export class Owning {
  readonly #options: OwningOptions;
  readonly #groups = new Map<string, Group>();
  /** By uid and epoch. */
  #stats = new Map<string, CopyStats>();
  /** Keeps each volume in one push at a time (U1). */
  readonly #turns = new KeyedQueue();
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #scrubber: Scrubber;
  /** The uids of copies that are becoming volumes, whose checksums must stay (U3). */
  readonly #inheriting = new Set<string>();

  constructor(options: OwningOptions) {
    this.#options = options;
    this.#scrubber = new Scrubber({ ...options, dataOf: (volume) => this.#checkedDataPath(volume) });
  }

  configure({ owned, handedOver }: CopierConfig): void {
    const needed = owned.flatMap(({ volumes, holders }) =>
      volumes.filter(({ isCopied }) => isCopied || holders.length > 0),
    );
    this.#scrubber.configure(needed);
    const orders = new Map(owned.map((order) => [order.volumes.map(keyOf).join(), order]));
    for (const [key, group] of this.#groups) {
      if (orders.has(key)) continue;
      this.#groups.delete(key);
      clearTimeout(group.timer);
      group.regular?.abort();
      group.ended.abort(new Error('the volume has changed its node, its data or its group'));
    }
    const sent = owned.flatMap(({ volumes, holders }) => (holders.length > 0 ? volumes : []));
    this.#stats = new Map(sent.map((one) => [keyOf(one), this.#stats.get(keyOf(one)) ?? new CopyStats(one)]));
    for (const [key, order] of orders) {
      const group = this.#groups.get(key) ?? {
        order,
        ended: new AbortController(),
        requests: 0,
        warnings: [],
      };
      this.#groups.set(key, group);
      group.order = order;
      if (order.holders.length === 0) [group.warnings, group.failingSinceMs] = [[], undefined];
      this.#schedule(group);
    }
    this.#events.emit('orders');
    const ownedUids = uidsOf(owned.flatMap(({ volumes }) => volumes));
    const others = uidsOf(this.#options.directories.list()).filter((uid) => !ownedUids.includes(uid));
    this.#forgetAllBut([...uidsOf(needed), ...others, ...handedOver, ...this.#inheriting]); // U3
  }

  state(): Pick<CopierState, 'directories' | 'progress' | 'warnings' | 'notices'> {
    const volumes = [...this.#groups.values()].flatMap((group) =>
      group.order.volumes.map(({ uid }) => ({ uid, group })),
    );
    return {
      directories: [...this.#stats.values()].map(({ report }) => report),
      progress: volumes.flatMap(({ uid, group: { progress } }) => (progress ? { ...progress, uid } : [])),
      warnings: volumes.flatMap(({ uid, group }) => group.warnings.map((one) => ({ uid, ...one }))),
      notices: this.#scrubber.notices(),
    };
  }

  copy({ volumes, to, isFinal = false, verifies = false }: CopyRequest, work: Work): Promise<Generations> {
    return this.#runRequested(volumes, work, async (group, own) => {
      const plan = await this.#planWithPorts(group, to, own.signal);
      return this.#pushToAll(group, plan, own, { isFinal, purpose: verifies ? 'verify' : undefined });
    });
  }

  /** Regular copies wait meanwhile, so that they overwrite nothing that it may find to be the intact version. */
  verify(volumes: readonly VolumeId[], work: Work): Promise<void> {
    return this.#runRequested(volumes, work, async (group, own) => {
      const ordered = group.order.volumes;
      await this.#turns.take(uidsOf(ordered), () => this.#scrubber.check(ordered, own));
      const problems: string[] = [];
      const unread = new Set(group.order.holders.map(({ node }) => node));
      const onVerified: PushOptions['onVerified'] = ({ node, uid, damage }) => {
        const name = ordered.find((one) => one.uid === uid)?.name;
        unread.delete(node);
        if (damage !== undefined) problems.push(`the copy of ${name} on ${node} was damaged: ${damage}`);
      };
      try {
        if (unread.size > 0 && planCopy(group.order).volumes.length > 0) {
          const plan = await this.#planWithPorts(group, undefined, own.signal);
          await this.#pushToAll(group, plan, own, { purpose: 'verify', onVerified });
          if (problems.length > 0) problems.push('the copies are repaired');
          for (const node of unread) problems.push(`the copy on ${node} was not read: upgrade its agent`);
        }
        await this.#scrubber.dropReplaced(ordered);
      } catch (error) {
        own.signal.throwIfAborted();
        problems.push(`not all copies could be read and updated: ${messageOf(error)}`);
      }
      const all = [...this.#scrubber.notices(ordered).map(({ message }) => message), ...problems];
      if (all.length > 0) throw new OrionError('CONFLICT', all.join('; '));
    });
  }

  /** Copies all groups for a shutdown. Failures are only logged. */
  async copyLast(work: Work): Promise<void> {
    const copyGroup = async (group: Group, own: Work): Promise<void> => {
      for (const delayMs of [...lastRetriesMs, undefined]) {
        const plan = planShutdownCopy(group.order);
        if (plan.volumes.length === 0 || plan.holders.every(lacksPort)) return;
        const beganMs = performance.now();
        try {
          const listening = { ...plan, holders: plan.holders.filter((holder) => !lacksPort(holder)) };
          await this.#pushToAll(group, listening, own, { isFinal: true, purpose: 'last' });
          return;
        } catch (error) {
          // A holder that does not respond has probably shut down, too.
          if (delayMs === undefined || performance.now() - beganMs > ordersWaitMs / 2) throw error;
          await sleep(delayMs, { signal: own.signal });
        }
      }
    };
    const copies = [...this.#groups.values()].map(({ order: { volumes } }) =>
      this.#runRequested(volumes, work, copyGroup).catch((error: unknown) => {
        const names = volumes.map(({ name }) => name);
        this.#options.log(
          { volumes: names, error: messageOf(error) },
          'the last copy before the shutdown failed',
        );
      }),
    );
    await Promise.all(copies);
  }

  /** Runs `promote` after the sender has taken over the checksums of `copies`. A failure of that does not keep the services down. */
  async inherit(copies: readonly (OpenCopy & Provenance)[], promote: () => Promise<void>): Promise<void> {
    const { sender, log } = this.#options;
    for (const { uid } of copies) this.#inheriting.add(uid);
    try {
      for (const copy of copies) {
        await this.#turns
          .take([copy.uid], () => sender.inherit(copy, copy))
          .catch((error: unknown) =>
            log(
              { volume: copy.name, error: messageOf(error) },
              'failed to take over the checksums of a copy',
            ),
          );
      }
      await promote();
    } finally {
      for (const { uid } of copies) this.#inheriting.delete(uid);
    }
  }

  /** See `JobContext`. */
  async copyLocally(
    volumes: readonly VolumeId[],
    directory: string,
    work: Work,
    { isDraft = false } = {},
  ): Promise<{ time: string }> {
    const order = this.#findGroup(volumes)?.order;
    const sources = volumes.map((volume) => {
      const home = localCopyIn(directory, volume.uid);
      mkdirSync(home, { recursive: true, mode: 0o700 });
      const exclude = order?.volumes.find(({ uid }) => uid === volume.uid)?.exclude;
      return {
        data: this.#checkedDataPath(volume),
        to: join(home, dataName),
        exclude,
        isSealed: true,
        versionNow: () => this.#readVersionLabel(volume),
        disk: this.#options.layout.sites.around(home).disk,
      };
    });
    const { time } = await copyGeneration(sources, {
      writers: this.#options.writersOf(volumes.map(({ name }) => name)),
      pauseMs: (order ?? policyOf({})).pauseSeconds * 1_000,
      isDraft,
      signal: work.signal,
      onProgress: (doneBytes, totalBytes) =>
        work.onProgress({ activity: 'copying on its node', doneBytes, totalBytes }),
    });
    for (const volume of volumes) this.#options.lineageChecks.assertUnchanged(volume);
    return { time };
  }

  keepForRollout(request: RolloutRequest, work: Work): Promise<RolloutData> {
    const { volumes, rollout, since, edits, isExpiring, shiftMs } = request;
    const askKeepers = async (group: Group, own: Work): Promise<void> => {
      await this.#awaitOrders(() => keepersIn(group.order).length > 0, own.signal);
      const { order } = group;
      const [plan, holders] = [planCopy(order), keepersIn(order)];
      if (holders.length === 0) throw new OrionError('UNREACHABLE', 'it is not ready for copies');
      const keepOf: PushOptions['keepOf'] = (uid, captured) => {
        const count = order.volumes.find((one) => one.uid === uid)?.keepBeforeRollout ?? 0;
        const time = new Date(Date.parse(captured) + shiftMs).toISOString();
        return count > 0 && uidsOf(volumes).includes(uid)
          ? { rollout, since, edits, isExpiring, count, time }
          : undefined;
      };
      await this.#push(group, { ...plan, holders }, own, { keepOf });
    };
    return keepForRollout(request, {
      signal: work.signal,
      order: this.#findGroup(volumes)?.order,
      dataOf: (volume) => this.#checkedDataPath(volume),
      copyLocally: (some, directory) => this.copyLocally(some, directory, work),
      draftLocally: (some, directory) => this.copyLocally(some, directory, work, { isDraft: true }),
      askKeepers: () => this.#runRequested(volumes, work, askKeepers),
    });
  }

  /** Suspends the group's regular copies while `run` runs (U1). Its signal also aborts if the group changes. */
  async #runRequested<Result>(
    volumes: readonly VolumeId[],
    work: Work,
    run: (group: Group, work: Work) => Promise<Result>,
  ): Promise<Result> {
    const group = this.#findGroup(volumes);
    if (group === undefined) throw new OrionError('NOT_FOUND', 'its data is not on its node');
    group.requests += 1;
    this.#schedule(group);
    try {
      return await run(group, { ...work, signal: AbortSignal.any([work.signal, group.ended.signal]) });
    } finally {
      group.requests -= 1;
      this.#schedule(group);
    }
  }

  /** Rejects unless each holder of `plan` has taken it. */
  async #pushToAll(group: Group, plan: Plan, work: Work, terms: PushOptions): Promise<Generations> {
    const pushed = await this.#push(group, plan, work, terms);
    const [problem] = [...holderErrors(pushed), ...plan.holders.filter(lacksPort).map(notReadyMessage)];
    if (problem !== undefined) throw new OrionError('UNREACHABLE', problem);
    return Object.fromEntries(
      pushed.generations.map((generation, at) => [plan.volumes[at]?.uid ?? '', generation]),
    );
  }

  #findGroup(volumes: readonly VolumeId[]): Group | undefined {
    const has = ({ order }: Group, uid: string): boolean => order.volumes.some((one) => one.uid === uid);
    return [...this.#groups.values()].find((group) => volumes.every(({ uid }) => has(group, uid)));
  }

  /** Plans the next regular copy, or ends it in favour of a requested one (U1). */
  #schedule(group: Group): void {
    clearTimeout(group.timer);
    if (group.requests > 0 || group.order.holders.length === 0) return group.regular?.abort();
    if (group.regular !== undefined || group.ended.signal.aborted || !isCopiedRegularly(group.order)) return;
    const waitMs = Math.max(0, nextCopyDueMs(group.order, group.last) - performance.now());
    group.timer = setTimeout(() => void this.#copyRegularly(group), waitMs);
  }

  async #copyRegularly(group: Group): Promise<void> {
    const { onChange } = this.#options;
    group.regular = new AbortController();
    let shownMs = performance.now();
    const onProgress: Work['onProgress'] = (progress) => {
      if (progress.doneBytes === 0 || performance.now() - shownMs < progressMs) return;
      [group.progress, shownMs] = [progress, performance.now()];
      onChange();
    };
    // Not `AbortSignal.any` with `ended`: in Node 20, that signal would keep a reference for every copy.
    const { signal } = group.regular;
    await this.#push(group, planCopy(group.order), { signal, onProgress }).catch(() => {}); // It has left a warning.
    group.regular = undefined;
    group.progress = undefined;
    this.#schedule(group);
    onChange();
  }

  async #planWithPorts(group: Group, to: string | undefined, signal: AbortSignal): Promise<Plan> {
    await this.#awaitOrders(() => !planCopy(group.order, to).holders.some(lacksPort), signal);
    if (to === undefined && activeMove(group.order) !== undefined)
      throw new OrionError('CONFLICT', 'a move is in progress; retry when it has ended');
    const plan = planCopy(group.order, to);
    if (plan.volumes.length > 0 && !plan.holders.every(lacksPort)) return plan;
    throw new OrionError('UNREACHABLE', plan.holders.map(notReadyMessage)[0] ?? 'no node holds a copy of it');
  }

  /** Resolves after `ordersWaitMs` at the latest. */
  async #awaitOrders(areReady: () => boolean, signal: AbortSignal): Promise<void> {
    const patience = new AbortController();
    const timer = setTimeout(() => patience.abort(), ordersWaitMs);
    const waiting = AbortSignal.any([signal, patience.signal]);
    while (!areReady() && !waiting.aborted)
      await once(this.#events, 'orders', { signal: waiting }).catch(() => {});
    clearTimeout(timer);
    signal.throwIfAborted();
  }

  /** Runs one push when its volumes are free (U1), and records the outcome unless it was aborted. */
  #push(group: Group, plan: Plan, work: Work, terms: PushOptions = {}): Promise<Pushed> {
    const areServicesWaiting = terms.isFinal === true || terms.keepOf !== undefined;
    return this.#turns.take(uidsOf(plan.volumes), async () => {
      if (!areServicesWaiting) await this.#scrubber.awaitFirstResult(plan.volumes);
      work.signal.throwIfAborted();
      const { order } = group;
      const { senders, lineageChecks, sharedEntries, transport, writersOf } = this.#options;
      const holders = plan.holders.flatMap(({ node, address, port }) =>
        port === undefined ? [] : { node, connect: () => transport.connect({ node, address, port }) },
      );
      const tried = holders.map(({ node }) => node);
      const activity = `sending to ${tried.join(' and ')}`;
      const writers = writersOf(plan.volumes.map(({ name }) => name));
      const beganMs = performance.now();
      const record = (problems: readonly string[], pushed?: Pushed, error?: unknown): void => {
        const costMs = copyCostMs(writers.pausedMs(), pushed?.checkCpuMs ?? 0);
        const failures = problems.length === 0 ? 0 : (group.last?.failures ?? 0) + 1;
        const isEmpty = pushed?.sizeBytes.every((bytes) => bytes === 0) === true;
        group.last = { beganMs, endedMs: performance.now(), costMs, failures, isEmpty, tried };
        // A move has another holder, and also sends the excluded files.
        const hasFailed = pushed === undefined && activeMove(order) === undefined;
        group.failingSinceMs = hasFailed ? (group.failingSinceMs ?? group.last.endedMs) : undefined;
        this.#report(group, plan, problems, pushed, error);
      };
      const handOver = async (): Promise<void> => {
        if (!areServicesWaiting && activeMove(order) === undefined)
          await sharedEntries.handOver(uidsOf(plan.volumes), holders, work.signal);
      };
      try {
        await handOver();
        const sender = await senders.choose(uidsOf(plan.volumes));
        const volumes = plan.volumes.map((volume) => ({
          ...volume,
          data: this.#checkedDataPath(volume),
          descent: lineageChecks.of(volume),
          versionNow: () => this.#readVersionLabel(volume),
          replacedEpoch: this.#replacedEpochOf(order, volume.uid),
        }));
        const pushed = await sender.push({
          ...terms,
          volumes,
          holders,
          readVersion: (id) => this.#options.layout.versions.read(id),
          hasOtherHolders: holders.length < order.holders.length,
          writers,
          pauseMs: order.pauseSeconds * 1_000,
          isMoving: activeMove(order) !== undefined,
          bytesPerSecond: areServicesWaiting ? Infinity : order.megabytesPerSecond * 1_000_000,
          signal: work.signal,
          onProgress: (doneBytes, totalBytes) => work.onProgress({ activity, doneBytes, totalBytes }),
        });
        record(holderErrors(pushed), pushed);
        // Without it, a restart is only more cautious. The services of a move do not wait for it.
        if (!areServicesWaiting || terms.purpose === 'last')
          for (const volume of volumes) await sender.sync(volume).catch(() => {});
        // A holder may only now have a copy.
        await handOver().catch(() => {});
        return pushed;
      } catch (error) {
        this.#options.onError(error);
        if (!work.signal.aborted) record([messageOf(error)], undefined, error);
        throw error;
      }
    });
  }

  #report(
    group: Group,
    { volumes }: Plan,
    problems: readonly string[],
    pushed: Pushed | undefined,
    error: unknown,
  ): void {
    const { failures = 0, costMs = 0, endedMs = 0 } = group.last ?? {};
    const { failingSinceMs } = group;
    const stopsCopies = failingSinceMs !== undefined && haveCopiesStopped(error, endedMs - failingSinceMs);
    // After a costly failure, the next attempt is far away.
    const isShown = stopsCopies || failures > silentFailures || (pushed === undefined && costMs > 0);
    // Only a copy that reads files finds what is wrong with them.
    if (pushed !== undefined && pushed.method !== 'unchanged') group.omissions = pushed.warnings;
    const warnings = [
      ...(isShown ? problems : []).map((problem) => `the last copy failed: ${problem}`),
      ...(group.omissions ?? []),
    ];
    if (warnings.some((warning) => group.warnings.every(({ message }) => message !== warning)))
      this.#options.log({ volumes: volumes.map(({ name }) => name), warnings }, 'a copy has warnings');
    group.warnings = warnings.map((message, at) =>
      stopsCopies && at === 0 ? { message, stopsCopies } : { message },
    );
    if (pushed !== undefined)
      for (const [at, { uid, epoch }] of volumes.entries())
        this.#stats.get(`${uid}.${epoch}`)?.add(pushed, at, endedMs);
    this.#options.onChange();
  }

  #readVersionLabel({ name }: VolumeId): string | undefined {
    return versionLabelIn(this.#options.directories.pathOf(name));
  }

  #replacedEpochOf({ volumes }: GroupOrder, uid: string): number | undefined {
    if (volumes.find((one) => one.uid === uid)?.origin?.kind !== 'staged') return undefined;
    return this.#options.layout.kept().find((one) => one.uid === uid && one.epoch !== undefined)?.epoch;
  }

  /** Throws unless the directory has the volume's marker: an empty mount point must not replace a copy (U2). */
  #checkedDataPath({ name, uid, epoch }: VolumeId & { readonly epoch?: number }): string {
    const { directories } = this.#options;
    this.#options.lineageChecks.assertUnchanged({ name, uid });
    const marker = directories.markerOf(name);
    const data = directories.dataOf(name);
    const hasFiles = !directories.isOnDevice(name) || ownMountPoints().has(data);
    if (marker?.uid === uid && marker.epoch === (epoch ?? marker.epoch) && hasFiles) return data;
    throw new OrionError('NOT_FOUND', `the directory of ${name} is missing or was replaced`);
  }

  #forgetAllBut(needed: readonly string[]): void {
    const { layout, senders, log, onChange } = this.#options;
    for (const uid of layout.entriesOf('sending').filter((entry) => !needed.includes(entry)))
      this.#turns
        .take([uid], () => senders.forget(uid))
        .then(onChange, (error: unknown) =>
          log({ uid, error: messageOf(error) }, 'failed to remove an index'),
        );
  }
}

const lacksPort = ({ port }: Plan['holders'][number]): boolean => port === undefined;

const keepersIn = (order: GroupOrder): Plan['holders'] =>
  planCopy(order).holders.filter((holder) => order.keepers?.includes(holder.node) && !lacksPort(holder));

const notReadyMessage = ({ node }: Plan['holders'][number]): string => `${node} is not ready for copies`;

const holderErrors = ({ holders }: Pushed): string[] =>
  holders.flatMap(({ node, error }) => (error === undefined ? [] : `${node}: ${error}`));
