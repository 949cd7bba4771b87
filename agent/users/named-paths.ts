// The paths on the node that the command, the arguments and the variables of a process name. It has no mounts that would list them.

import { resolve } from 'node:path';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

const pathsMax = 64;

/** Also in `--data=/srv/shop` and `sqlite:///srv/shop/db`. */
const pathPattern = /(?<=^|[\s=:'"<>])\/{0,3}(\/[\w.@+-][\w.@+/-]{0,200})/g;

/** None for a preview, whose variables may name the directories of production. */
export function namedPathsOf({ workload: { command = [], args, env }, access }: Assigned): readonly string[] {
  if (access?.isPreview === true) return [];
  const found = [...command, ...args, ...Object.values(env)].flatMap((text) =>
    [...text.matchAll(pathPattern)].map(([, path = '/']) => resolve(path)),
  );
  return [...new Set(found)].slice(0, pathsMax);
}
