// Writes the image and the files of a service into the directory, and finds its mounts there.

import { isUtf8 } from 'node:buffer';
import { existsSync } from 'node:fs';
import { basename, dirname, posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { OrionClient } from '../../../client/index.ts';
import type { Bind, InlineFile, Storage } from '../../../importing/eject/storage.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { ServiceSpec } from '../../../model/objects.ts';
import { optionTargetsOf } from '../../../model/services/container-options.ts';
import { ejectedTagOf, pinnedNameOf } from '../../../model/services/ejected-image.ts';
import { registryDigestsOf } from '../../../model/services/same-image.ts';
import { decryptArchive } from '../../../platform/pki/file-keys.ts';
import { createMountPoint, unpackMounted } from '../../../platform/tar/mounted-archive.ts';
import type { ContainerContents } from '../../../protocol/api/ejection.ts';
import type { EjectDirectory } from './directory.ts';
import { mountsHere } from './machine.ts';

export interface Copying {
  readonly client: OrionClient;
  readonly directory: EjectDirectory;
  readonly signal: AbortSignal;
}

export const volumePathOf = (volume: string): string => `./data/${volume}`;

export interface CopiedImage {
  readonly image: string;
  /** Its file in the directory. Absent: a registry serves it. */
  readonly file?: string;
}

/** The directory gets each image that no registry is known to serve to everyone. */
export async function copyImage(
  { name: service, image: { name, pin, isStored } }: ContainerContents,
  { container }: ServiceSpec,
  { client, directory }: Copying,
): Promise<CopiedImage> {
  if (pin === undefined) {
    if (name !== undefined && !isStored) return { image: name };
    throw new OrionError('CONFLICT', `${service} has no image yet: see \`orion why ${service}\`.`);
  }
  const served = { image: (name && pinnedNameOf(name, pin)) ?? '' };
  const isPublic = !isStored && container?.credentials === undefined && container?.pull !== 'never';
  if (isPublic && served.image !== '' && registryDigestsOf(pin).length > 0) return served;
  const file = `./images/${service}.tar`;
  const tunnel = await client.exportImage(service);
  try {
    const [isSaved] = await Promise.all([directory.addStream(file, tunnel.output), tunnel.ended]);
    return isSaved ? { image: ejectedTagOf(service, pin), file } : served;
  } finally {
    tunnel.close();
  }
}

export const volumeBindsOf = ({ volumes = [] }: ServiceSpec): readonly Bind[] =>
  volumes.flatMap(({ volume, target, subPath = '', readOnly }) =>
    target === undefined
      ? []
      : { source: `./${posix.join(volumePathOf(volume), subPath)}`, target, readOnly },
  );

export async function copyFiles(
  { name, files, mountedFiles }: ContainerContents,
  spec: ServiceSpec,
  copying: Copying,
): Promise<Storage> {
  const { directory } = copying;
  const binds = [...volumeBindsOf(spec), ...mountsHere(spec)];
  const add = (target: string): string => {
    const source = `./files/${name}/${binds.length + 1}/${posix.basename(target)}`;
    binds.push({ source, target, readOnly: true });
    return source;
  };
  for (const one of mountedFiles) await unpack(one, await directory.prepare(add(one.target)), spec, copying);
  const mounted = [...binds.map(({ target }) => target), ...optionTargetsOf(spec)];
  const inlineFiles: InlineFile[] = [];
  for (const { target, base64, mode, isSecret } of files) {
    const data = Buffer.from(base64, 'base64');
    // Compose can copy only text, and only into the container's own file system.
    const isCopyable =
      data.length > 0 &&
      isUtf8(data) &&
      spec.container?.readOnly !== true &&
      mounted.every((other) => posix.relative(other, target).startsWith('..'));
    if (isSecret && isCopyable) inlineFiles.push({ target, text: data.toString(), mode });
    else await directory.addFile(add(target), data, mode);
  }
  return { name, spec, binds, inlineFiles };
}

async function unpack(
  { files, secret }: ContainerContents['mountedFiles'][number],
  path: string,
  { container }: ServiceSpec,
  { client, signal }: Copying,
): Promise<void> {
  const content = await buffer(client.readArchive({ ...files, signal }));
  // Only the image knows a user that has a name. Private files then keep their owner, as they would under Compose.
  const uid = Number(/^\d+(?=:|$)/.exec(container?.user ?? '')?.[0] ?? 0);
  await unpackMounted(secret === undefined ? content : decryptArchive(content, secret), basename(path), {
    directory: dirname(path),
    engineUser: { uid: 0, gid: 0 },
    findUser: async () => ({ uid, gid: 0 }),
  });
}

/** An engine cannot create them within a read-only mount. Call it once the volumes are there. */
export function createMountPoints({ spec, binds }: Storage, directory: EjectDirectory): void {
  const absolute = ({ source, target }: Bind): Bind => ({
    source: source.startsWith('./') ? directory.pathOf(source) : source,
    target,
  });
  const { tmpfs = [], shares = [] } = spec.container ?? {};
  const inner = [
    ...binds.map(absolute).map((one) => (existsSync(one.source) ? one : { target: one.target })),
    ...shares,
    ...tmpfs.map((entry) => ({ target: entry.replace(/:.*/, ''), isTmpfs: true as const })),
  ];
  for (const outer of binds.filter(({ source }) => source.startsWith('./files/')))
    for (const one of inner) createMountPoint(absolute(outer), one);
}
