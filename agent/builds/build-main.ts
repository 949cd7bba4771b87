// The process that runs one build in the engine (build-process.ts), so that the agent holds its secrets only sealed.
//
// The end of its standard input cancels the build, so an agent that dies leaves none behind. Docker stops when its client
// disconnects. Podman would finish the current step, so its processes are killed.

import { once } from 'node:events';
import { setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { messageOf } from '../../src/lib/errors.ts';
import { withoutEscapes } from '../../src/lib/escapes.ts';
import { MiB } from '../../src/lib/limits.ts';
import { Engine, isStatus } from '../../src/platform/engine/engine.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { memoryKills } from '../runtimes/containers/container-run.ts';
import { readMark } from '../runtimes/process/process-table.ts';
import { mask } from '../secrets/mask.ts';
import { loginOf, openAll, readRequest } from '../secrets/opened.ts';
import type { BuildEnd, BuildEvent, BuildRequest } from './build-process.ts';
import { solve } from './buildkit/solve.ts';
import { limitStep } from './buildkit/step-limits.ts';
import { BuildContext } from './context.ts';
import { buildInEngine, type BuildResult, type EngineBuild } from './engine-build.ts';
import { buildLimits } from './limits.ts';

const niceness = 15;
const scanMs = 500;
const killMs = 100;
/** How an engine fails if the kernel, or its user, lacks the cgroup controller for a limit. Only the text tells this from a failed step. */
const refusals = {
  'CPU weight': /cpu\.(weight|shares)|set cpu limit|controller .cpu\b|cgroup.*(permission denied|read-only)/i,
  'memory limit':
    /memory\.(max|swap\.max|(memsw\.)?limit_in_bytes).*(no such file|permission denied)|(cannot|unable to) set memory limit|controller .memory\b|cgroup.*(permission denied|read-only)/i,
};

const input = createInterface(process.stdin);
const request = JSON.parse(String(await once(input, 'line'))) as BuildRequest;
const engine = new Engine(() => request.socket);
const secrets = new Map<string, Buffer>();
/** The last line of output, until it is complete: a secret may arrive in pieces. */
let pending = '';
/** The keys of `refusals` that the engine has reported. */
const refused = new Set<string>();
/** The memory limit that the steps have got. */
let limitBytes: number | undefined;
const killsBefore = memoryKills();

process.stdout.on('error', () => {}); // The agent is gone.
input.once('close', () => void cancel());
process.once('SIGTERM', () => void cancel());
setInterval(() => forEachProcess(restrain), scanMs);
const end = await build().catch((error: unknown): BuildEnd => ({
  error: messageOf(error),
  isFaultOfNode: !isStatus(error, 400),
}));
onOutput('\n');
send(end, () => process.exit());

async function build(): Promise<BuildEnd> {
  const { archive, dockerfile, opening, credentials, recipe } = request;
  let login: EngineBuild['login'];
  if (opening !== undefined) {
    const secretOf = openAll(readRequest(opening));
    for (const [id, name] of Object.entries(dockerfile.secrets ?? {})) secrets.set(id, secretOf(name));
    if (credentials !== undefined) login = () => loginOf(credentials, secretOf);
  }
  const context = await BuildContext.open(archive);
  const options = {
    bases: [],
    cacheScope: '',
    ...request,
    engine,
    context,
    file: dockerfile.file,
    secrets,
    login,
    onOutput,
  };
  const result = await (recipe.needsBuildKit ? solve(options) : buildWithLimits(options));
  if ('id' in result) return result;
  const error = masked(result.error.slice(-buildLimits.lineCharsMax));
  const cause = wasKilled(result.error) ? memoryHint() : '';
  return { error: error + cause, isFaultOfNode: /no space left/i.test(result.error) };
}

/** Builds again without a limit that the engine refuses. */
async function buildWithLimits(options: EngineBuild): Promise<BuildResult> {
  for (;;) {
    const known = refused.size;
    limitBytes = refused.has('memory limit') ? undefined : request.memoryBytes;
    const result = await buildInEngine(options, {
      hasCpuWeight: !refused.has('CPU weight'),
      memoryBytes: limitBytes,
    });
    if ('id' in result) return result;
    noteRefusals(result.error);
    if (wasKilled(result.error) || refused.size === known) return result;
    onOutput(`\n[orion] this engine cannot set a ${[...refused].join(' or a ')}: building without one\n`);
  }
}

function restrain(pid: number): void {
  const { recipe, memoryBytes } = request;
  if (recipe.needsBuildKit && memoryBytes !== undefined && limitStep(pid, memoryBytes))
    limitBytes = memoryBytes;
  setPriority(pid, niceness);
}

function wasKilled(error: string): boolean {
  return memoryKills() > killsBefore || /(code:?|status) 137\b/.test(error);
}

function noteRefusals(text: string): void {
  for (const [limit, pattern] of Object.entries(refusals)) if (pattern.test(text)) refused.add(limit);
}

/** The kernel does not say whose process it has killed, and a step whose child is killed may exit with any status. */
function memoryHint(): string {
  if (limitBytes === undefined) return ' (a step was killed, probably because the node ran out of memory)';
  return ` (a step was killed, probably at its memory limit of ${limitBytes / MiB}Mi: to raise it, set a higher resources.limits.memory, or mem_limit in a Compose file)`;
}

function onOutput(text: string): void {
  const lines = (pending + text).split(/[\r\n]/);
  pending = (lines.at(-1) ?? '').length < buildLimits.lineCharsMax ? (lines.pop() ?? '') : '';
  for (const line of lines.map(withoutEscapes)) {
    noteRefusals(line);
    for (let at = 0; at < line.length; at += buildLimits.lineCharsMax)
      send({ line: masked(line.slice(at, at + buildLimits.lineCharsMax)) });
  }
}

function masked(text: string): string {
  return secrets.size === 0 ? text : mask(text, [...secrets.values()]);
}

function send(event: BuildEvent, onSent?: () => void): void {
  if ('line' in event && process.stdout.writableLength > buildLimits.outputCharsMax) return;
  process.stdout.write(`${JSON.stringify(event)}\n`, onSent);
}

async function cancel(): Promise<void> {
  setTimeout(() => process.exit(), buildLimits.cancelMs);
  if (!(await engine.isPodman().catch(() => false))) process.exit();
  setInterval(() => forEachProcess((pid) => process.kill(pid, 'SIGKILL')), killMs);
}

function forEachProcess(action: (pid: number) => void): void {
  for (const pid of namesIn('/proc').map(Number).filter(Number.isInteger)) {
    try {
      if (readMark(pid) === String(request.mark)) action(pid);
    } catch {
      // It has exited, or belongs to another user.
    }
  }
}
