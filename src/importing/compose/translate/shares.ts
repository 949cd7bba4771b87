// Volumes whose `driver_opts` name an NFS or CIFS share. They become `container.shares`, which the engine of any node mounts.

import { join } from '../../../lib/posix-path.ts';
import { type Share, shareTypes } from '../../../model/services/container-schema.ts';
import type { App, Member } from './app.ts';
import type { Place } from './host-paths.ts';

/** As in mount.cifs(8), a doubled comma is part of the password. */
const passwordOption = /(?:^|,)pass(?:word)?=((?:[^,]|,,)+)/;

export interface ShareVolume {
  /** Its name in the file. */
  readonly key: string;
  readonly type: string;
  readonly device: string;
  readonly options: string;
}

export type SharePlace = Place & { readonly subPath: string | undefined; readonly noCopy: () => boolean };

/** Undefined if the volume is no share. */
export function shareOf(member: Member, app: App, volume: ShareVolume, place: SharePlace): Share | undefined {
  const type = shareTypes.find((one) => one === volume.type);
  if (type === undefined) return undefined;
  const { key, device } = volume;
  const { target, readOnly, subPath } = place;
  const { options, password } = withoutPassword(member, app, volume);
  member.draft.note(`The engine of its node mounts the volume ${key} from ${device}.`, 'container', 'shares');
  return {
    type,
    device: subPath === undefined ? device : device.replace(/\/$/, '') + join('/', subPath),
    ...(options !== '' && { options }),
    ...(password !== undefined && { password }),
    target,
    ...(readOnly === true && { readOnly }),
    ...(place.noCopy() && { noCopy: true }),
  };
}

/** Moves the password into a secret, if the cluster keeps secrets. */
function withoutPassword(
  { draft }: Member,
  { cluster, stored, valueNames, unset }: App,
  { key, options }: ShareVolume,
): { readonly options: string; readonly password?: string } {
  const data = passwordOption.exec(options)?.[1];
  if (data === undefined) return { options };
  if (cluster?.isSecure !== true) {
    const text = `The password of the volume ${key} is in plain text. In a secure cluster, orion start stores it as a secret.`;
    draft.say(text, 'container', 'shares');
    return { options };
  }
  const others = options.replace(passwordOption, '').replace(/^,/, '');
  let name = valueNames.of(`volume ${key} password`);
  while (unset.isInFile(name)) name = valueNames.of(name);
  stored.set(name, { kind: 'secret', name, data: data.replaceAll(',,', ',') });
  return { options: others, password: name };
}
