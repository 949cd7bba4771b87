// Starts a workload's process so that it outlives the agent.
//
// P1. It has its own session and no pipe to the agent. A shim (shim.ts) starts it, and its output goes to the log.
// P2. Arguments reach the program byte for byte, without splitting or shell expansion.
// P3. The environment consists of the variables listed here, the workload's, and orion's, which take precedence.

import { spawn, type ChildProcess } from 'node:child_process';
import * as fs from 'node:fs';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { present } from '../../../src/lib/assert.ts';
import { isErrno, messageOf } from '../../../src/lib/errors.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { fileSystemOf, readMountTable } from '../../../src/platform/fs/mount-table.ts';
import type { Machine } from '../../fingerprint/machine.ts';
import { urlVariablesOf } from '../../network/url-variables.ts';
import { inputOf } from '../../replicas/attempt.ts';
import { hangs, isOnShare, silenceOf } from '../../shares/shares.ts';
import { createFileFor } from '../../users/ownership.ts';
import { invocationAs, noDirectoryStatus } from '../../users/unprivileged.ts';
import { expand } from '../placeholders.ts';
import type { RunEnd, Started, StartOptions } from '../runtime.ts';
import type { Cgroup } from './cgroups.ts';
import { agentVariable, assignmentVariable, markOf } from './process-table.ts';
import { shimReadyDescriptor, shimScript, pipePathOf, readRun, type Run, userFileOf } from './shim.ts';

const inherited = ['PATH', 'HOME', 'USER', 'LOGNAME', 'SHELL', 'LANG', 'LC_ALL', 'LC_CTYPE', 'TZ', 'TMPDIR'];

/** The program's end of the socket of `onChannel`. The shim uses the descriptors below it. */
export const channelDescriptor = 6;

export interface ProcessStartOptions extends StartOptions {
  /** Asks for a socket to the program. It closes when the start has ended. */
  readonly onChannel?: (channel: Socket) => void;
}

export interface LaunchOptions extends ProcessStartOptions {
  /** Program and arguments. */
  readonly argv: readonly string[];
  /** Added by the agent to the variables of every replica. */
  readonly variables: Readonly<Record<string, string>>;
  readonly agentId: string;
  readonly nodeId: string;
  readonly machine: Pick<Machine, 'userOf' | 'pathFor' | 'gpuVariables'>;
  readonly logFile: string;
  /** Where the shim records the process's state. `beginRun` created it. */
  readonly runFile: string;
  readonly groups: readonly Cgroup[];
  /** See `ShimOptions`. */
  readonly opening: readonly string[];
}

export const inputFileOf = (runFile: string): string => `${runFile}.in`;

/** The script of the shim. It remains only if the disk was full, or the agent was killed during the start. */
export const scriptFileOf = (runFile: string): string => `${runFile}.sh`;

/** Starts the process. A mistake in the workload is returned, never thrown. */
export async function launch(options: LaunchOptions): Promise<Started> {
  const { workload, assignmentId } = options.assigned;
  const { argv, agentId, logFile, runFile } = options;
  const words = [...argv, ...Object.values(workload.env)];
  if (words.some((word) => word.includes('\0'))) {
    return {
      kind: 'failed',
      message: 'an argument or a variable holds a NUL, which ends a text for the kernel',
    };
  }
  let shim: ChildProcess;
  try {
    fs.rmSync(pipePathOf(logFile), { force: true });
    fs.closeSync(fs.openSync(logFile, 'a', 0o600));
    const user = options.machine.userOf(options.assigned);
    const input = inputOf(workload);
    if (input !== undefined) createFileFor(user, inputFileOf(runFile), input);
    const { prefix, cwd, environment } = invocationAs(user, {
      cwd: workload.path,
      environment: { ...environmentOf(options), ...options.variables },
      secretNames: secretNamesOf(workload),
      reportFile: userFileOf(runFile),
    });
    const script = shimScript({
      argv: [...prefix, ...argv],
      environment,
      runFile,
      logFile,
      inputFile: input && inputFileOf(runFile),
      mark: markOf(agentId, assignmentId),
      groups: options.groups,
      opening: options.opening,
    });
    shim = spawnShim(script, scriptFileOf(runFile), cwd, options.onChannel !== undefined);
  } catch (error) {
    return { kind: 'failed', message: explain(error, workload, argv) };
  }
  const exited = new Promise<void>((settle) => shim.once('exit', () => settle()));
  if (shim.pid === undefined) {
    const error = await new Promise<unknown>((settle) => shim.once('error', settle));
    return { kind: 'failed', message: explain(error, workload, argv) };
  }
  shim.unref();
  options.onChannel?.(shim.stdio.at(channelDescriptor) as Socket);
  await isReady(shim);
  fs.rmSync(pipePathOf(logFile), { force: true });
  const { process } = readRun(runFile) ?? {};
  if (process === undefined) {
    return { kind: 'failed', message: `its shim exited first; is there free space for ${runFile}?` };
  }
  // In a later turn: the caller learns of the start before it learns of the end.
  void exited.then(() => setImmediate(() => options.onExit(process)));
  return { kind: 'started', handle: process };
}

const interpreters = /(^|\/)(node|bun|deno|perl|php|ruby|python[\d.]*)$/;
/** What Node adds to the name of a script. */
const scriptSuffixes = ['', '.js', '.json', '.node'];

/** The script that an interpreter should run, if this node does not have it. */
function missingScript({ path, entry, command = [] }: Workload): string | undefined {
  const [program = '', first = ''] = command;
  const script = entry ?? (interpreters.test(program) && /^[^-].*\./.test(first) ? first : undefined);
  if (script === undefined) return undefined;
  const file = resolve(path, script);
  return isOnShare(file) || scriptSuffixes.some((suffix) => fs.existsSync(`${file}${suffix}`))
    ? undefined
    : file;
}

/** The script is an unlinked file, because it holds the environment and arguments are visible to all users. */
function spawnShim(script: string, path: string, cwd: string, hasChannel: boolean): ChildProcess {
  fs.writeFileSync(path, script, { mode: 0o600 });
  const input = fs.openSync(path, 'r');
  fs.unlinkSync(path);
  try {
    return spawn('/bin/sh', ['-s', 'keeper'], {
      cwd,
      env: inheritedEnvironment(),
      stdio: [
        input,
        'ignore',
        'ignore',
        'pipe',
        ...(hasChannel ? (['ignore', 'ignore', 'pipe'] as const) : []),
      ],
      detached: true,
    });
  } finally {
    fs.closeSync(input);
  }
}

/** Resolves when the process is in the run file, or the shim has exited without it. */
async function isReady(shim: ChildProcess): Promise<void> {
  const pipe = shim.stdio[shimReadyDescriptor] as Readable;
  await new Promise<void>((settle) => {
    pipe.once('data', () => settle());
    pipe.once('close', () => settle());
    pipe.once('error', () => settle());
  });
  pipe.destroy();
}

/** How the process of a run ended. Undefined if that was not recorded. */
export function endOfRun(
  run: Run | undefined,
  workload: Workload,
  argv: readonly string[],
): RunEnd | undefined {
  if (run?.end === undefined) return undefined;
  const { kind, code } = run.end;
  if (run.unopened !== undefined) return { kind: 'notExecuted', message: run.unopened };
  if (kind === 'notExecuted' && code === noDirectoryStatus && isThere(workload.path)) {
    return {
      kind,
      message: `its user may not enter the working directory ${workload.path}: open that to the group of services, such as \`orion\``,
    };
  }
  if (kind === 'notExecuted') {
    const errno = code === 127 ? 'ENOENT' : 'EACCES';
    return { kind, message: explain(Object.assign(new Error(errno), { code: errno }), workload, argv) };
  }
  const missing = code === 0 ? undefined : missingScript(workload);
  if (missing !== undefined) {
    return { kind: 'notExecuted', message: `the file ${missing} does not exist on this node` };
  }
  const signal = Object.entries(constants.signals).find(([, number]) => number === code - 128)?.[0];
  return { kind, code, signal };
}

type OwnOptions = Pick<LaunchOptions, 'assigned' | 'ports' | 'agentId' | 'nodeId' | 'machine'>;

export function environmentOf(options: OwnOptions): Record<string, string> {
  const { machine, assigned } = options;
  const user = machine.userOf(assigned);
  const own = { ...inheritedEnvironment(), ...user?.variables };
  return variablesOf(options, {
    ...own,
    ...(user !== undefined && { HOME: user.home, USER: user.name, LOGNAME: user.name }),
    PATH: machine.pathFor(assigned.workload, own['PATH']),
  });
}

/** The variables that hold secrets. */
export const secretNamesOf = ({ usedSecrets }: Workload): readonly string[] =>
  Object.keys(usedSecrets?.env ?? {});

/** Without the variables that hold secrets. `PORT` is the first port of the workload, `PORT_<NAME>` each by its name. */
export function variablesOf(
  { assigned, ports, agentId, nodeId, machine }: OwnOptions,
  inherited: Readonly<Record<string, string>>,
): Record<string, string> {
  const environment: Record<string, string> = { ...inherited };
  for (const [name, value] of Object.entries(assigned.workload.env))
    environment[name] = expand(value, assigned.workload, ports);
  for (const name of secretNamesOf(assigned.workload)) delete environment[name];
  for (const [i, { name, target }] of assigned.workload.ports.entries()) {
    // In an app, as under Compose, the program chooses the port that `target` names.
    if (assigned.workload.app !== undefined && target !== undefined) continue;
    const port = String(present(ports[name], 'every port of the workload was chosen'));
    if (i === 0) environment['PORT'] = port;
    environment[`PORT_${name.toUpperCase().replaceAll('-', '_')}`] = port;
  }
  return Object.assign(environment, {
    ORION_MANAGED: 'true',
    ORION_SERVICE_NAME: assigned.service,
    ORION_REPLICA_ID: `${assigned.service}-${assigned.index}`,
    ORION_REPLICA_INDEX: String(assigned.index),
    ORION_NODE_ID: nodeId,
    ...machine.gpuVariables(assigned),
    ...(assigned.fence !== undefined && { ORION_FENCE: String(assigned.fence) }),
    ...urlVariablesOf(assigned),
    [assignmentVariable]: assigned.assignmentId,
    [agentVariable]: agentId,
  });
}

function inheritedEnvironment(): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const name of inherited) {
    const value = process.env[name];
    if (value !== undefined) environment[name] = value;
  }
  return environment;
}

/** ENOENT may refer to the program, the interpreter after `#!`, or the working directory. */
function explain(error: unknown, { path }: Workload, [program = '']: readonly string[]): string {
  const hung = [path, resolve(path, program)].find(hangs);
  if (hung !== undefined) return silenceOf(hung);
  if (!fs.existsSync(path)) return `the working directory ${path} does not exist on this node`;
  if (!canEnter(path)) return `the working directory ${path} may not be entered on this node`;
  if (isErrno(error, 'ENOENT') && program.includes('/') && fs.existsSync(resolve(path, program))) {
    return `what runs the program ${program} was not found on this node: look at its first line, and for Windows line ends`;
  }
  if (isErrno(error, 'ENOENT')) return `the program ${program} was not found on this node`;
  if (isErrno(error, 'EACCES')) {
    const { point, isNoexec } = fileSystemOf(resolve(path, program), readMountTable()) ?? {};
    const cause = isNoexec ? `, because ${point} is mounted with noexec` : '';
    return `the program ${program} may not be executed on this node${cause}`;
  }
  return `the program ${program} could not be started: ${messageOf(error)}`;
}

const isThere = (path: string): boolean => !hangs(path) && fs.existsSync(path);

function canEnter(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.X_OK);
    return fs.statSync(path).isDirectory();
  } catch {
    return false;
  }
}
