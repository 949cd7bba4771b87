// Words the data that the backups of an app leave out.

import type { AppMember } from '../../model/apps.ts';
import { type LeftOutData, leftOutDataOf, noBackupLabel } from '../../model/volumes/unsaved-data.ts';

const nouns: Readonly<Record<LeftOutData['kind'], string>> = {
  volume: 'the volume',
  directory: 'the path',
  'image-volume': "the image's VOLUME",
  share: 'the share',
};

/** Each once, such as `the share /mnt/nas/photos`. */
export const leftOutNames = (members: readonly AppMember[]): readonly string[] => [
  ...new Set(
    leftOutDataOf(members).map(
      ({ kind, name, member }) => `${nouns[kind]} ${name}${kind === 'image-volume' ? ` of ${member}` : ''}`,
    ),
  ),
];

export const hasUndeclaredData = (members: readonly AppMember[]): boolean =>
  leftOutDataOf(members).some(({ isDeclared }) => !isDeclared);

export const leftOutHint = `Only volumes are backed up. If you back up the rest yourself, list it in \`x-orion.local\`, or give its service the label \`${noBackupLabel}\` in a manifest.`;
