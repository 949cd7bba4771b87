// Pauses programs from the copier. The agent does it, because it knows the replicas, hooks and checks (../pausing/).

import type { Writers } from '../copier/writers.ts';
import type { AgentCalls, CopierCalls } from './calls.ts';
import type { Link } from './link.ts';

export interface TimedWriters extends Writers {
  /** The sum of its pauses, also of those that were given up. */
  readonly pausedMs: () => number;
}

/** `volumes`: names. */
export function writersThrough(
  link: Link<CopierCalls, AgentCalls>,
  volumes: readonly string[],
): TimedWriters {
  let pausedMs = 0;
  const end = async (id: string): ReturnType<AgentCalls['resume']> => {
    const outcome = await link.call('resume', id);
    pausedMs += outcome.milliseconds;
    return outcome;
  };
  return {
    pausedMs: () => pausedMs,
    mappedInodes: async () => new Set((await link.call('mappedInodes', volumes)).map(BigInt)),
    openInodes: async (volume) => new Set((await link.call('openInodes', volume)).map(BigInt)),
    async pause(maxMs) {
      const id = await link.call('pause', { volumes, maxMs });
      let ended: ReturnType<typeof end> | undefined;
      return { resume: () => (ended ??= end(id)) };
    },
  };
}
