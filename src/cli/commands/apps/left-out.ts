// Reports the data of an app that a backup, a restore or an undo with data leaves out, since it is in no volume.

import type { AppMember } from '../../../model/apps.ts';
import { hasUndeclaredData, leftOutHint, leftOutNames } from '../../../views/apps/left-out.ts';
import { printable } from '../../../views/text.ts';
import { exitFailed } from '../../exit.ts';

/** Names that data. Returns the exit status, which is a failure unless the app's owner knows of it. */
export function sayLeftOut(
  members: readonly AppMember[],
  consequence: string,
  say: (text: string) => void,
): number {
  for (const name of leftOutNames(members)) say(printable(`${name} ${consequence}`));
  if (!hasUndeclaredData(members)) return 0;
  say(leftOutHint);
  return exitFailed;
}
