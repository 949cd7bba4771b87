// Words the data that the backups of an app leave out.

import type { AppMember } from '../../model/apps.ts';
import { type LeftOutData, leftOutDataOf, noBackupLabel } from '../../model/volumes/unsaved-data.ts';

const titles: Readonly<Record<LeftOutData['kind'], (data: LeftOutData) => string>> = {
  volume: ({ name }) => `the volume ${name}`,
  directory: ({ name }) => `the path ${name}`,
  'image-volume': ({ name, member }) => `the VOLUME ${name} of ${member}`,
  source: ({ member }) => `the directory of the source of ${member}`,
  share: ({ name }) => `the share ${name}`,
};

/** Each once, such as `the share /mnt/nas/photos`. */
export const leftOutNames = (members: readonly AppMember[]): readonly string[] => [
  ...new Set(leftOutDataOf(members).map((one) => titles[one.kind](one))),
];

export const hasUndeclaredData = (members: readonly AppMember[]): boolean =>
  leftOutDataOf(members).some(({ isDeclared }) => !isDeclared);

export const leftOutHint = `Only volumes are backed up. If you back up the rest yourself, list it in \`x-orion.local\`, or give its service the label \`${noBackupLabel}\` in a manifest.`;
