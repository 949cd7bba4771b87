// Chooses the node that serves an export. The owner needs space for a full copy, and a holder reads the one that it has.

import { randomId } from '../../lib/hash.ts';
import type { CommandBody } from '../../model/command.ts';
import { isCopied, type VolumeFacts } from './control/copies.ts';
import { groupIn } from './control/groups.ts';
import { currentHoldersOf } from './control/keepers.ts';
import { directoryIn } from './control/states.ts';
import { volumeLimits } from './limits.ts';

interface ExportParts extends VolumeFacts {
  /** Resolves once the command is applied or refused. */
  readonly propose: (command: CommandBody) => Promise<unknown>;
  /** Waits a moment. False: the export has ended. */
  readonly wait: () => Promise<boolean>;
}

/** A holder, once it has a fresh copy. Undefined: the owner serves the export. */
export async function holderForExport(name: string, parts: ExportParts): Promise<string | undefined> {
  const before = holdersFor(name, parts);
  if (before.length === 0) return undefined;
  const id = randomId();
  await parts.propose({ kind: 'volume.startTask', name, id, task: 'copy' }).catch(() => undefined);
  do {
    const { tasks = [], results = [] } = parts.view.table('volume').get(name)?.status ?? {};
    if (results.some((one) => one.id === id && one.error === undefined))
      return holdersFor(name, parts).find((node) => before.includes(node));
    if (tasks.every((one) => one.id !== id)) return undefined;
  } while (await parts.wait());
  return undefined;
}

function holdersFor(name: string, facts: VolumeFacts): readonly string[] {
  const { view, states } = facts;
  const volume = view.table('volume').get(name);
  if (volume === undefined || !isCopied(volume)) return [];
  const { node = '', tasks = [] } = volume.status;
  const { sizeBytes = 0 } = directoryIn(states.current.get(node), volume.metadata) ?? {};
  if (sizeBytes <= volumeLimits.ownExportBytesMax || tasks.some(({ kind }) => kind === 'backup')) return [];
  return currentHoldersOf(groupIn(view, volume), facts);
}
