// A model of what the agents find at a backup target, for the leader's calls.

import type { AgentCall } from '../../src/protocol/agent/agent.ts';
import type { AgentCalls } from '../../src/server/dispatcher/agent-calls.ts';

/** A directory: a share, or the mount point below it. */
export interface Directory {
  id?: string;
  snapshots: string[];
  readonly mountDepth: number;
  readonly hasDirectory?: true;
}

export const newShare = (): Directory => ({ snapshots: [], mountDepth: 2 });

export class TargetModel {
  share = newShare();
  /** The own directories of the nodes on which the share is not mounted. */
  readonly unmounted = new Map<string, Directory>();
  /** Why restic fails on these nodes before it has looked. */
  readonly failures = new Map<string, string>();
  /** The nodes whose agents fail to respond. */
  readonly silent = new Set<string>();
  /** The part of the data whose check fails. */
  damagedPart: number | undefined;
  /** The part that each check has read. */
  readonly checks: (number | 'all')[] = [];
  /** Checks end only after this. */
  checking = Promise.resolve();
  /** So do looks at the target. */
  sighting = Promise.resolve();
  #ids = 0;

  unmount(...nodes: readonly string[]): void {
    for (const node of nodes) this.unmounted.set(node, { snapshots: [], mountDepth: 0 });
  }

  at(node: string): Directory {
    return this.unmounted.get(node) ?? this.share;
  }

  callsOf(node: string): AgentCalls {
    const ask = async (
      { request: type }: AgentCall,
      { create, subset }: { create?: boolean; subset?: { part: number } },
    ): Promise<object | undefined> => {
      if (this.silent.has(node)) return undefined;
      const directory = this.at(node);
      if (type === 'backups.list')
        return { snapshots: directory.snapshots.map((snapshot) => ({ snapshot })) };
      if (type === 'backups.check') {
        this.checks.push(subset?.part ?? 'all');
        await this.checking;
        const isDamaged =
          this.damagedPart !== undefined && this.damagedPart === (subset?.part ?? this.damagedPart);
        return isDamaged ? { error: 'a pack is damaged' } : {};
      }
      await this.sighting;
      const error = this.failures.get(node);
      if (error !== undefined) return { sighting: { error, mountDepth: directory.mountDepth } };
      this.#ids += 1;
      if (create === true) directory.id ??= `id-${this.#ids}`;
      const { id, mountDepth, hasDirectory } = directory;
      return {
        sighting:
          id === undefined
            ? { error: 'there is no repository', mayBeMissing: true, mountDepth, hasDirectory }
            : { id, mountDepth },
      };
    };
    return { ask } as unknown as AgentCalls;
  }
}
