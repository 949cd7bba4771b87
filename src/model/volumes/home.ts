// The home of an app is the machine on which its data was converted, or without volumes that of its adoption.
// Its owner's paths, scripts and backups are there. Loads without zod.

import type { Service, Volume } from '../objects.ts';
import { adoptedLabel } from './conversion.ts';

/** Of an app without volumes. Undefined if it was not adopted, or that machine is no node any more. */
export const homeOfMembers = (
  members: readonly Service[],
  isNode: (name: string) => boolean,
): string | undefined => members.flatMap(({ metadata }) => metadata.labels[adoptedLabel] ?? []).find(isNode);

/** Of volumes that move together. Undefined if none has replaced data of a machine, or that machine is no node any more. */
export function homeOfVolumes(
  volumes: readonly Volume[],
  isNode: (name: string) => boolean,
): string | undefined {
  const originals = volumes
    .flatMap(({ status }) => status.original ?? [])
    .filter(({ source, node }) => source.kind !== 'image' && isNode(node));
  return (originals.find(({ source }) => source.kind === 'path') ?? originals[0])?.node;
}
