// Compares the version of an entry of the history with what runs now. Pure.

import { serviceNameOfMember } from '../../../model/apps.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { EntryVersion } from '../../../model/volumes/history-schema.ts';
import type { MemberSummary } from '../../../model/volumes/version-schema.ts';
import { summarizeMember } from '../../../model/volumes/versions.ts';
import type { Rows } from '../../../server/state/rows.ts';
import { membersOfVersion } from '../control/version-members.ts';
import { describeMember, wantsNoReplicas } from './describe.ts';

const hasOtherImage = (recorded: MemberSummary, current: MemberSummary): boolean =>
  recorded.image !== current.image || (recorded.digest ?? current.digest) !== current.digest;

/** Whether the program itself differs, and not only how it is configured. The program of a process is in its files. */
export const hasOtherProgram = (recorded: MemberSummary, current: MemberSummary): boolean =>
  hasOtherImage(recorded, current) || (recorded.image === undefined && recorded.files !== current.files);

/** The digest is shown only where the names do not differ. */
function imageText({ image = 'no image', digest }: MemberSummary, other: MemberSummary): string {
  if (image !== other.image || digest === undefined) return image;
  return `${image} (${digest.slice(0, 'sha256:'.length + 12)})`;
}

/** A sentence about how the member differs from the recorded one. Undefined if it does not. */
export function differenceOf(recorded: MemberSummary, current: MemberSummary): string | undefined {
  const parts = (['files', 'values'] as const).filter((part) => recorded[part] !== current[part]);
  const others = parts.length === 0 ? undefined : `other ${parts.join(' and ')}`;
  if (!hasOtherImage(recorded, current)) return others && `${current.name} ran with ${others} on this data`;
  const ran = `${imageText(recorded, current)}${others === undefined ? '' : ` with ${others}`}`;
  return `${current.name} ran ${ran} on this data, and now has ${imageText(current, recorded)}`;
}

/** Returns the function that compares recorded versions with the current one of `group`. */
export function versionComparer(
  group: Pick<VolumeGroup, 'users'>,
  rows: Rows,
): (recorded: readonly MemberSummary[]) => EntryVersion {
  const members = membersOfVersion(group, rows);
  const current = members.map((one) => summarizeMember(describeMember(one, rows)));
  const active = members
    .filter((one) => one.kind === 'Service' && !wantsNoReplicas(one))
    .map(serviceNameOfMember);
  return (recorded) => ({
    members: recorded.map(({ name, image, digest }) => ({ name, image, digest })),
    differences: [
      ...recorded.flatMap((one): EntryVersion['differences'] => {
        const { name } = one;
        const now = current.find((other) => other.name === name);
        if (now === undefined)
          return [{ name, message: `${name} ran on this data, and no longer uses it`, stays: true }];
        const message = differenceOf(one, now);
        if (message === undefined) return [];
        return [{ name, message, ...(hasOtherProgram(one, now) && { isOtherProgram: true as const }) }];
      }),
      ...active
        .filter((name) => recorded.every((one) => one.name !== name))
        .map((name) => ({ name, message: `${name} has not run on this data`, stays: true as const })),
    ],
  });
}
