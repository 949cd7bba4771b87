// The mounts of an ejected service. Its data is always a path: a volume of the engine may still have the data from before an adoption.

import { fnv1a } from '../../lib/fnv.ts';
import type { ServiceSpec } from '../../model/objects.ts';
import type { Mount, Share } from '../../model/services/container-schema.ts';

/** `source` is absolute, or relative to the directory. */
export type Bind = Pick<Mount, 'source' | 'target' | 'readOnly' | 'relabel' | 'propagation'>;

/** Compose copies it into the container. So any user can read it there, while only its owner can read it outside. */
export interface InlineFile {
  readonly target: string;
  readonly text: string;
  readonly mode: number;
}

export interface Storage {
  readonly name: string;
  readonly spec: ServiceSpec;
  readonly binds: readonly Bind[];
  readonly inlineFiles: readonly InlineFile[];
}

/** An engine keeps the options of a volume that exists, so the key depends on them. */
const keyOfShare = ({ type, device, options }: Share): string =>
  `share-${fnv1a(JSON.stringify([type, device, options])).toString(36)}`;

const keyOfFile = (service: string, at: number): string => `${service}-file-${at + 1}`;

function volumeOf({ source, target, readOnly, relabel, propagation }: Bind): object {
  const isOwn = source.startsWith('./');
  const bind = {
    // A missing directory of the node must not become an empty database. But Compose relabels only a path that it may create.
    create_host_path: isOwn || relabel !== undefined,
    selinux: relabel === 'private' ? 'Z' : isOwn || relabel === 'shared' ? 'z' : undefined,
    propagation,
  };
  return { type: 'bind', source, target, read_only: readOnly, bind };
}

/** The keys of a service. Null removes one. */
export const storageOf = ({ name, spec: { container }, binds, inlineFiles }: Storage): object => ({
  volumes: [
    ...binds.map(volumeOf),
    ...(container?.shares ?? []).map((share) => ({
      type: 'volume',
      source: keyOfShare(share),
      target: share.target,
      read_only: share.readOnly,
      volume: share.noCopy && { nocopy: true },
    })),
  ],
  tmpfs: container?.tmpfs ?? null,
  configs: inlineFiles.map(({ target, mode }, at) => ({ source: keyOfFile(name, at), target, mode })),
});

/** For the top level of a file. `secrets`: their values by name. */
export function storageDefinitionsOf(
  services: readonly Storage[],
  secrets: ReadonlyMap<string, string>,
): { readonly volumes: object; readonly configs: object } {
  const volumes = services
    .flatMap(({ spec }) => spec.container?.shares ?? [])
    .map((share) => {
      const { type, device, options } = share;
      // As in mount.cifs(8), a comma in a password is doubled.
      const password = share.password && `password=${secrets.get(share.password)?.replaceAll(',', ',,')}`;
      const o = [options, password].filter(Boolean).join(',') || undefined;
      return [keyOfShare(share), { driver_opts: { type, device, o } }];
    });
  const configs = services.flatMap(({ name, inlineFiles }) =>
    inlineFiles.map(({ text }, at) => [keyOfFile(name, at), { content: text }]),
  );
  return { volumes: Object.fromEntries(volumes), configs: Object.fromEntries(configs) };
}
