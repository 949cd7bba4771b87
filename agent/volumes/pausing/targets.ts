// The two things that a pause can freeze: a cgroup, and a single process.
//
// A cgroup is preferred, because its processes freeze together and cannot notice it. Why not the engine's
// `pause` for a container: it writes to the same file, but takes a tenth of a second or more each way, and a
// guard could not undo it without the engine.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { isWritable } from '../../files.ts';
import type { Freezer } from '../../runtimes/process/cgroups.ts';
import { readOr, readStat } from '../../runtimes/process/process-table.ts';
import { foreignProcess } from './processes.ts';

export interface Target {
  /** How a guard thaws it (guard.ts). */
  readonly record: string;
  /** Idempotent. It takes effect later. */
  freeze(): void;
  /** True once no thread of it runs or is in the middle of a write. */
  isFrozen(): boolean;
  /** Never throws. */
  thaw(): void;
  pids(): readonly number[];
}

const controls = {
  1: {
    file: 'freezer.state',
    frozen: 'FROZEN',
    thawed: 'THAWED',
    stateFile: 'freezer.state',
    state: /^FROZEN$/m,
  },
  2: { file: 'cgroup.freeze', frozen: '1', thawed: '0', stateFile: 'cgroup.events', state: /^frozen 1$/m },
};

/** Undefined if the agent may not freeze it. */
export function cgroupTarget({ version, path }: Freezer): Target | undefined {
  const { file, frozen, thawed, stateFile, state } = controls[version];
  const control = join(path, file);
  if (!isWritable(control)) return undefined;
  const set = (value: string): void => {
    try {
      fs.writeFileSync(control, value);
    } catch {
      // It was removed, which needs it to be empty. `isFrozen` reports any other failure.
    }
  };
  return {
    record: `cgroup ${thawed} ${control}`,
    freeze: () => set(frozen),
    isFrozen: () => state.test(readOr(join(path, stateFile))) || !fs.existsSync(path),
    thaw: () => set(thawed),
    pids: () => pidsIn(path),
  };
}

function pidsIn(path: string): readonly number[] {
  const own = readOr(join(path, 'cgroup.procs')).split('\n').filter(Boolean).map(Number);
  const children = namesIn(path).filter((name) => fs.existsSync(join(path, name, 'cgroup.procs')));
  return [...own, ...children.flatMap((name) => pidsIn(join(path, name)))];
}

/** proc(5): the state of a thread that is stopped or dead. Empty if it is gone. */
const stillThread = /^$|\) [TZX] [^)]*$/;

export function processTarget(pid: number, startTime: string): Target {
  const exists = (): boolean => readStat(pid)?.startTime === startTime;
  const signal = (name: NodeJS.Signals): void => {
    try {
      if (exists()) process.kill(pid, name);
    } catch (error) {
      if (name === 'SIGSTOP' && isErrno(error, 'EPERM')) throw foreignProcess(pid);
    }
  };
  const isStill = (thread: string): boolean => stillThread.test(readOr(`/proc/${pid}/task/${thread}/stat`));
  return {
    record: `process ${pid} ${startTime}`,
    freeze: () => signal('SIGSTOP'),
    isFrozen: () => !exists() || namesIn(`/proc/${pid}/task`).every(isStill),
    thaw: () => signal('SIGCONT'),
    pids: () => [pid],
  };
}
