// The process of a deputy (deputy.ts). Each byte of its input announces a call, and it exits with that input.

import * as fs from 'node:fs';
import {
  type Call,
  type Entry,
  readMessage,
  type Reply,
  steps,
  writeMessage,
  writeStep,
} from './deputy-channel.ts';

const channel = 3;

/** By their handles, which are negative, unlike those of files. */
const directories = new Map<number, fs.Dir>();
let lastHandle = 0;

const entryTypes = [
  ['isFile', 1],
  ['isDirectory', 2],
  ['isSymbolicLink', 3],
  ['isFIFO', 4],
  ['isSocket', 5],
  ['isCharacterDevice', 6],
  ['isBlockDevice', 7],
] as const;

const toEntry = (dirent: fs.Dirent): Entry => ({
  name: dirent.name,
  type: entryTypes.find(([test]) => dirent[test]())?.[1] ?? 0,
});

function perform({ name, args }: Call): unknown {
  const handle = Number(args[0]);
  if (name === 'readEntry') return directories.get(handle)?.readSync();
  if (name === 'closeDirectory') {
    directories.get(handle)?.closeSync();
    return directories.delete(handle);
  }
  const work: unknown = name === 'nativeRealpath' ? fs.realpathSync.native : Reflect.get(fs, `${name}Sync`);
  return Reflect.apply(work as () => unknown, fs, args);
}

function toValue(result: unknown): unknown {
  if (result instanceof fs.Dirent) return toEntry(result);
  if (Array.isArray(result)) return result.map(toValue);
  if (!(result instanceof fs.Dir)) return result;
  directories.set(--lastHandle, result);
  return lastHandle;
}

function answer(call: Call): Reply {
  try {
    return { value: toValue(perform(call)), ...(call.name === 'read' && { buffer: call.args[1] }) };
  } catch (error) {
    const { message, code, errno, syscall, path } = error as NodeJS.ErrnoException;
    return { error: { message, code, errno, syscall, path } };
  }
}

while (fs.readSync(0, Buffer.alloc(1)) > 0) {
  const call = readMessage(channel) as Call;
  writeStep(channel, steps.taken);
  writeMessage(channel, answer(call), steps.answered);
}
