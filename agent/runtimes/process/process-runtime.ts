// The runtime for local processes. A shim starts each one and records its exit (shim.ts), and a mark identifies the processes of
// a replica (process-table.ts). The handle is the identity of the program's main process, and the run file is the shim's.

import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { until } from '../../../src/lib/until.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { mebibytes } from '../../../src/model/quantity.ts';
import { isAppId } from '../../../src/model/services/app-users.ts';
import { describeOomKill } from '../../../src/model/services/oom.ts';
import type { ResourceLimits } from '../../../src/model/services/resource-limits.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { createDirectory, createDirectoryAs } from '../../mounts/directories.ts';
import { createOutput, hasOutput, outputDirectoryOf } from '../../replicas/output.ts';
import type { OpeningMode } from '../../secrets/opening.ts';
import { attachProgram } from '../../tunnels/program.ts';
import { attachTerminal } from '../../tunnels/terminal.ts';
import { changeOwner } from '../../users/change-owner.ts';
import { createFileFor, openOnlyTo } from '../../users/ownership.ts';
import { invocationAs } from '../../users/unprivileged.ts';
import { performAs, resultAs } from '../../users/user-files.ts';
import type { SystemUser } from '../../users/users.ts';
import { dataName, volumesDirectoryOf, withVolumePaths } from '../../volumes/paths.ts';
import { diskRootsOf } from '../../volumes/places/disk-records.ts';
import { type Entries, programs } from '../entries.ts';
import { wasKilledByMachine } from '../oom-log.ts';
import { expand } from '../placeholders.ts';
import type {
  GuardTarget,
  AttachOptions,
  Attached,
  BesideEnd,
  BesideOptions,
  Found,
  Handle,
  Isolated,
  IsolateOptions,
  Measured,
  Repeated,
  RunEnd,
  Runtime,
  RuntimeOptions,
  Started,
} from '../runtime.ts';
import { controllers, memoryKillsIn } from './cgroups.ts';
import {
  bootId,
  type Family,
  findStarted,
  isAlive,
  isFamilyAlive,
  isReaped,
  markOf,
  signalFamily,
} from './process-table.ts';
import { exactMemoryOf, usageOf } from './process-usage.ts';
import {
  endOfRun,
  environmentOf,
  inputFileOf,
  launch,
  scriptFileOf,
  type ProcessStartOptions,
  secretNamesOf,
} from './process.ts';
import { runProgram } from './program.ts';
import { RepeatedProgram, type RepeatedProgramOptions } from './repeated-program.ts';
import { openSandbox } from './sandbox.ts';
import { beginRecording, isRecorded, readSent, recording } from './sent-messages.ts';
import { beginRun, pipePathOf, readRun, type Run, userFileOf } from './shim.ts';

const withoutCgroup = { cpu: 'has no effect', memory: 'is only checked every few seconds' } as const;

export class ProcessRuntime implements Runtime {
  readonly #options: RuntimeOptions;
  readonly #entries: Entries;
  /** Ids of the assignments whose process this agent saw alive (T4 of process-table.ts). */
  readonly #seen = new Set<string>();
  /** The last killed processes of each assignment, until they are gone. */
  readonly #killed = new Map<string, readonly Handle[]>();

  constructor(options: RuntimeOptions, entries: Entries = programs) {
    this.#options = options;
    this.#entries = entries;
  }

  isInstalled(): Promise<boolean> {
    return Promise.resolve(this.#entries.isInstalled());
  }

  async writeFiles(assigned: Assigned): Promise<string | undefined> {
    const { assignmentId } = assigned;
    const { path, files = [] } = assigned.workload;
    if (files.length === 0) return undefined;
    const operation = { kind: 'writeSettings', files: { assignmentId, workload: { path, files } } } as const;
    return (await resultAs(this.#userOf(assigned), operation)) || undefined;
  }

  /** An administrator may have given its parent to the user of `--run-as`. */
  async createMountSource(assigned: Assigned, path: string): Promise<void> {
    const [user, shared] = [this.#userOf(assigned), this.#options.machine.user];
    await createDirectoryAs(user, path).catch(async (error: unknown) => {
      if (user === undefined || shared === undefined || user.uid === shared.uid) throw error;
      await createDirectoryAs(shared, path).catch(() => Promise.reject(error));
      await changeOwner(path, { from: shared.uid, to: user.uid });
    });
  }

  prepare(assigned: Assigned): void {
    const runFile = this.#options.runFileOf(assigned.assignmentId);
    const user = this.#userOf(assigned);
    if (user === undefined) fs.rmSync(userFileOf(runFile), { force: true });
    else createFileFor(user, userFileOf(runFile), '');
    beginRun(runFile);
    if (isRecorded(assigned)) beginRecording(runFile);
  }

  async start(options: ProcessStartOptions): Promise<Started> {
    const { assignmentId, workload } = options.assigned;
    const { agentId, nodeId, machine, cgroups, logFileOf, runFileOf } = this.#options;
    const obstacle = this.#entries.obstacle(workload);
    if (obstacle !== undefined) return { kind: 'failed', message: obstacle };
    const runFile = runFileOf(assignmentId);
    const user = this.#userOf(options.assigned);
    const sentFile = user === undefined ? runFile : userFileOf(runFile);
    const recorded = isRecorded(options.assigned) ? recording(sentFile) : undefined;
    const measured = this.#options.eventLoops.begin(options.assigned, user);
    const limits = this.#limitsOf(workload);
    const isFreezable = workload.volumes !== undefined;
    const output = hasOutput(workload) ? { ORION_OUTPUT: createOutput(runFile, user) } : undefined;
    const started = await launch({
      ...options,
      argv: this.#argvOf(output ? withMount(workload, outputDirectoryOf(runFile)) : workload, options.ports, [
        ...(measured?.options ?? []),
        ...(recorded?.options ?? []),
      ]),
      variables: {
        ...measured?.variables,
        ...recorded?.variables,
        ...output,
        ...this.#entries.variables?.(workload),
      },
      agentId,
      nodeId,
      machine,
      logFile: logFileOf(assignmentId),
      runFile,
      groups: cgroups.make(assignmentId, limits ?? {}, { isFreezable }),
      opening: this.#options.secrets.command(options.assigned),
    });
    if (started.kind === 'started') this.#seen.add(assignmentId);
    return started;
  }

  async find({ assignmentId }: Assigned, handle: Handle | undefined): Promise<Found> {
    const run = this.#runOf(assignmentId);
    const started = handle ?? run?.process;
    const marked = handle === undefined ? findStarted(this.#options.agentId).get(assignmentId) : undefined;
    const alive = [started, marked].find((one) => one !== undefined && isAlive(one));
    if (alive !== undefined) {
      this.#seen.add(assignmentId);
      return { kind: 'alive', handle: alive };
    }
    if (started !== undefined) return { kind: 'ended', handle: started };
    // After a power cut, the shim's record is missing or outdated.
    return { kind: run?.boot === bootId ? 'neverStarted' : 'unknown' };
  }

  isAlive(handle: Handle): boolean {
    return isAlive(handle);
  }

  signal({ assignmentId }: Assigned, handle: Handle, signal: NodeJS.Signals): boolean {
    const signalled = signalFamily(this.#familyOf(assignmentId, handle), signal);
    if (signal === 'SIGKILL') this.#killed.set(assignmentId, signalled);
    return signalled.length > 0;
  }

  measure({ assignmentId }: Assigned, handle: Handle): Measured | undefined {
    const { agentId, eventLoops } = this.#options;
    const used = usageOf(markOf(agentId, assignmentId), handle);
    return used && { ...used, eventLoopLagMs: eventLoops.lagOf(assignmentId) };
  }

  /** Without a cgroup, the usage of its processes decides. The first estimate counts shared memory several times. */
  outOfMemory({ assignmentId, workload }: Assigned, memory: number): string | undefined {
    const limit = this.#limitsOf(workload)?.memory;
    if (limit === undefined) return undefined;
    const group = this.#options.cgroups.locate(this.#runOf(assignmentId)?.memoryGroup);
    if (group !== undefined) return killedIn(group, limit);
    if (memory <= limit) return undefined;
    const exact = exactMemoryOf(markOf(this.#options.agentId, assignmentId)) ?? memory;
    if (exact <= limit) return undefined;
    return `it used ${mebibytes(exact)} of memory, and its limit is ${mebibytes(limit)}`;
  }

  guardTarget({ assignmentId }: Assigned, handle: Handle | undefined): GuardTarget {
    return { handle, mark: markOf(this.#options.agentId, assignmentId) };
  }

  isGone({ assignmentId }: Assigned, handle: Handle): boolean {
    const family = this.#familyOf(assignmentId, handle);
    return !isFamilyAlive(family) && (family.shim === undefined || !isAlive(family.shim));
  }

  endOf({ assignmentId, workload }: Assigned): RunEnd | undefined {
    const run = this.#runOf(assignmentId);
    const end = endOfRun(run, workload, this.#argvOf(workload));
    const limit = this.#limitsOf(workload)?.memory;
    if (end?.kind !== 'exited') return end;
    // Without a limit, it may have outlived the kill of a child long ago. A shell that ends because of one exits with 137.
    if (limit === undefined && end.signal !== 'SIGKILL' && end.code !== 137) return end;
    const isInLog = (): boolean =>
      end.signal === 'SIGKILL' && run?.boot === bootId && wasKilledByMachine({ pid: run.process?.pid });
    const outOfMemory =
      killedIn(this.#options.cgroups.locate(run?.memoryGroup), limit) ??
      (isInLog() ? describeOomKill(limit, { wasAtLimit: false }) : undefined);
    return outOfMemory === undefined ? end : { ...end, outOfMemory };
  }

  warningsOf({ assignmentId, workload }: Assigned): readonly string[] {
    const { limits } = workload.resources;
    if (limits === undefined) return [];
    const { unlimited = [] } = this.#runOf(assignmentId) ?? {};
    return controllers
      .filter((one) => limits[one] !== undefined && unlimited.includes(one))
      .map(
        (one) =>
          `limits.${one} ${withoutCgroup[one]}, because it has no cgroup: run \`orion doctor\` on its node`,
      );
  }

  runBeside(options: BesideOptions, onEnd: (end: BesideEnd) => void): () => void {
    const { opening, argv, ...rest } = this.#besideOf(options);
    return runProgram({ ...rest, argv: [...opening, ...argv] }, onEnd);
  }

  repeatBeside(options: BesideOptions): Repeated {
    return new RepeatedProgram({ ...this.#besideOf(options), cwd: options.assigned.workload.path });
  }

  async attach(options: AttachOptions): Promise<Attached> {
    const { opening, argv, ...rest } = this.#besideOf(options);
    const program = { ...rest, argv: [...opening, ...argv] };
    return options.terminal === undefined
      ? attachProgram(program)
      : attachTerminal(program, options.terminal);
  }

  /** In the sandbox, its volumes are at the paths of the live ones. */
  async isolate({ assigned: plain, directory: scratch, ports }: IsolateOptions): Promise<Isolated> {
    const { directory, secrets, machine } = this.#options;
    const assigned = withVolumePaths(directory, plain);
    const { workload } = assigned;
    const user = machine.apps?.chooseForTrial(assigned) ?? machine.user;
    const source = volumesDirectoryOf(scratch);
    for (const { volume, subPath = '' } of workload.volumes ?? []) {
      const data = join(source, volume, dataName);
      const { uid } = fs.lstatSync(data, { throwIfNoEntry: false }) ?? {};
      if (uid === undefined)
        for (const path of [data, join(data, subPath)]) await createDirectory(path, user);
      else if (user !== undefined && uid !== user.uid && (uid === machine.user?.uid || isAppId(uid)))
        await changeOwner(data, { from: uid, to: user.uid });
      if (user !== undefined) openOnlyTo(user.gid, join(source, volume));
    }
    const sandbox = await openSandbox({
      base: fs.mkdtempSync(join(scratch, 'sandbox-')),
      shared: { source, target: fs.realpathSync(volumesDirectoryOf(directory)) },
      aliases: diskRootsOf(directory),
      own: { path: secrets.filesOf(assigned.assignmentId), uid: user?.uid ?? 0 },
      paths: [directory, workload.path, machine.user?.home ?? '/root', ...this.#argvOf(workload)],
    });
    const stop = (): Promise<void> =>
      sandbox.close().finally(() => {
        secrets.forget(assigned.assignmentId);
        machine.apps?.forget(assigned);
      });
    const run = (
      argv: readonly string[],
      mode: OpeningMode,
      onEnd: (end: BesideEnd) => void,
    ): (() => void) => {
      const { opening, cwd, environment } = this.#besideOf({ assigned, ports, argv }, mode);
      return runProgram(
        { argv: [...sandbox.prefix(cwd), ...opening, ...argv], cwd: '/', environment },
        onEnd,
      );
    };
    let end: BesideEnd | undefined;
    try {
      run(this.#argvOf(workload, ports), 'start', (ended) => (end = ended));
    } catch (error) {
      await stop();
      throw error;
    }
    return {
      pid: sandbox.pid,
      check: undefined,
      exposedPorts: [],
      run: (argv, onEnd) => run(argv, 'again', onEnd),
      endOf: () => Promise.resolve(end),
      stop,
    };
  }

  async isFolder(assigned: Assigned, path: string): Promise<boolean> {
    return (
      (await resultAs(this.#userOf(assigned), {
        kind: 'isFolder',
        directory: assigned.workload.path,
        path,
      })) === 'true'
    );
  }

  async readPath(assigned: Assigned, path: string): Promise<Readable> {
    return performAs(this.#userOf(assigned), { kind: 'copyOut', directory: assigned.workload.path, path });
  }

  async writePath(assigned: Assigned, path: string, tar: Readable): Promise<void> {
    await resultAs(this.#userOf(assigned), { kind: 'copyIn', directory: assigned.workload.path, path }, tar);
  }

  #userOf(assigned: Assigned): SystemUser | undefined {
    return this.#options.machine.userOf(assigned);
  }

  #besideOf(options: BesideOptions, mode: OpeningMode = 'again'): RepeatedProgramOptions {
    const { agentId, nodeId, machine, secrets } = this.#options;
    const { workload } = options.assigned;
    const { prefix, cwd, environment } = invocationAs(this.#userOf(options.assigned), {
      cwd: workload.path,
      environment: environmentOf({ ...options, agentId, nodeId, machine }),
      secretNames: secretNamesOf(workload),
    });
    const opening = [...secrets.prefix(options.assigned, mode), ...prefix];
    return { argv: options.argv, opening, cwd, environment };
  }

  sentBy({ assignmentId }: Assigned): readonly string[] | undefined {
    return readSent(this.#options.runFileOf(assignmentId));
  }

  async flushLogs({ assignmentId }: Assigned, timeoutMs: number): Promise<void> {
    const relay = this.#runOf(assignmentId)?.relay;
    const killed = this.#killed.get(assignmentId) ?? [];
    const isEnding = (): boolean => (relay !== undefined && isAlive(relay)) || !killed.every(isReaped);
    await until(() => !isEnding(), { timeoutMs, everyMs: 2 });
    this.#killed.delete(assignmentId);
  }

  release(assigned: Assigned): void {
    const { assignmentId } = assigned;
    this.#options.eventLoops.end(assignmentId);
    this.#options.cgroups.remove(assignmentId);
    this.#options.secrets.release(assigned);
  }

  remove(assigned: Assigned): void {
    const { assignmentId } = assigned;
    this.#options.secrets.remove(assigned);
    this.#seen.delete(assignmentId);
    this.#killed.delete(assignmentId);
    const runFile = this.#options.runFileOf(assignmentId);
    for (const file of [inputFileOf(runFile), scriptFileOf(runFile), userFileOf(runFile), runFile])
      fs.rmSync(file, { force: true });
  }

  #limitsOf(workload: Workload): ResourceLimits | undefined {
    const { limits } = workload.resources;
    const ownMemory = this.#entries.ownMemory?.(workload) ?? 0;
    return limits?.memory === undefined ? limits : { ...limits, memory: limits.memory + ownMemory };
  }

  /** Program and arguments. */
  #argvOf(
    workload: Workload,
    ports: Readonly<Record<string, number>> = {},
    interpreterOptions: readonly string[] = [],
  ): readonly string[] {
    const { command, args } = workload;
    return [...(command ?? this.#entries.command(workload, interpreterOptions)), ...args].map((word) =>
      expand(word, workload, ports),
    );
  }

  #runOf(assignmentId: string): Run | undefined {
    return readRun(this.#options.runFileOf(assignmentId));
  }

  #familyOf(assignmentId: string, leader: Handle): Family {
    const run = this.#runOf(assignmentId);
    // A service can write the run file of an unprivileged shim, so it must not be able to name a session for root to kill.
    const isMarked = run?.isMarked === true || this.#options.machine.user !== undefined;
    return {
      agentId: this.#options.agentId,
      assignmentId,
      leader,
      session: isMarked || !this.#seen.has(assignmentId) ? undefined : (run?.shim?.pid ?? leader.pid),
      shim: run?.shim,
      relay: run?.relay,
      pipe: pipePathOf(this.#options.logFileOf(assignmentId)),
    };
  }
}

/** For WebAssembly, which sees only its mounts. */
const withMount = (workload: Workload, path: string): Workload => ({
  ...workload,
  mounts: [...(workload.mounts ?? []), { source: path, target: path }],
});

/** A message if the kernel OOM-killed processes of a start. */
function killedIn(group: string | undefined, limit: number | undefined): string | undefined {
  const kills = group === undefined ? undefined : memoryKillsIn(group);
  return kills && describeOomKill(limit, kills);
}
