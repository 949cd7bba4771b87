// `container.shares`: volumes of the engine's `local` driver, which mount an NFS or CIFS share while a container uses them.
//
// V1. A volume is created before its container. Podman ignores the driver options of a mount, and would provide an empty directory.
// V2. An engine keeps the options of a volume that exists, so the name depends on them.
// V3. No such volume is removed: an engine that has lost count of its mounts would delete the files of the share.

import { isIPv6 } from 'node:net';
import { hash128 } from '../../../src/lib/hash.ts';
import type { Workload } from '../../../src/model/objects.ts';

const prefix = 'orion.share-';

export const isShareVolume = (name: string): boolean => name.startsWith(prefix);

export interface ShareVolume {
  /** The request that creates it. */
  readonly body: {
    readonly Name: string;
    readonly Driver: 'local';
    readonly DriverOpts: { readonly type: string; readonly device: string; readonly o?: string };
  };
  /** The name of the secret that `body` lacks. */
  readonly password: string | undefined;
  /** For the request that creates the container. */
  readonly mount: object;
}

export const shareVolumesOf = ({ container, usedSecrets }: Workload): readonly ShareVolume[] =>
  (container?.shares ?? []).map(
    ({ type, device, options, password, target, readOnly = false, noCopy = false }) => {
      const DriverOpts = {
        type,
        device: withServer(device, options),
        ...(options !== undefined && { o: options }),
      };
      const version = password && usedSecrets?.versions[password];
      const Name = prefix + hash128(JSON.stringify([DriverOpts, password, version])); // V2
      return {
        body: { Name, Driver: 'local', DriverOpts },
        password,
        mount: {
          Type: 'volume',
          Source: Name,
          Target: target,
          ReadOnly: readOnly,
          VolumeOptions: { NoCopy: noCopy },
        },
      };
    },
  );

/** Compose files write `:/export` with the option `addr`. That is enough for Docker, but Podman runs mount.nfs, which ignores it. */
function withServer(device: string, options = ''): string {
  const server = /(?:^|,)addr=([^,]+)/.exec(options)?.[1];
  if (server === undefined || !device.startsWith(':/')) return device;
  return (isIPv6(server) ? `[${server}]` : server) + device;
}

/** A comma in a password is doubled, as mount.cifs(8) describes. */
export function withPassword(body: ShareVolume['body'], password: string): ShareVolume['body'] {
  const o = [body.DriverOpts.o ?? [], `password=${password.replaceAll(',', ',,')}`].flat().join(',');
  return { ...body, DriverOpts: { ...body.DriverOpts, o } };
}
