// Keeps the keys of a join whose outcome is unknown. Once an invitation is used, it admits only the keys that it was used with.

import { rmSync } from 'node:fs';
import { parseJson } from '../../lib/json.ts';
import type { MachineRole } from '../../model/security/security.ts';
import { writeDurably } from '../fs/durable-file.ts';
import { readOr } from '../process/proc-files.ts';
import { type MachineKeys, newMachineKeys } from './certify.ts';

interface Kept {
  /** Names the invitation and the machine. Any other join gets new keys. */
  readonly join: string;
  readonly keys: Readonly<Record<MachineRole, MachineKeys>>;
}

export interface JoiningKeys extends Pick<Kept, 'keys'> {
  /** An earlier command may have used them. */
  readonly isRepeated: boolean;
  readonly forget: () => void;
}

/** Only its owner can read `file`. Without one, the keys are new, and are not kept. */
export function joiningKeys(join: string, file: string | undefined): JoiningKeys {
  const keys = { peer: newMachineKeys(), agent: newMachineKeys() };
  if (file === undefined) return { keys, isRepeated: false, forget: () => {} };
  const forget = (): void => rmSync(file, { force: true });
  const kept = parseJson(readOr(file)) as Kept | null | undefined;
  if (kept?.join === join) return { keys: kept.keys, isRepeated: true, forget };
  writeDurably(file, JSON.stringify({ join, keys } satisfies Kept));
  return { keys, isRepeated: false, forget };
}
