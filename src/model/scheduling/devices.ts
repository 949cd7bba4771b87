// Which of the devices that a service asks for a node has.
//
// Each change of a node's list is a write to the log. So the list omits devices that come and go by themselves, or exist by the dozen on
// every machine. Any node is taken to have those; if it does not, the start fails there, and the scheduler tries another node.

import type { Node, ServiceSpec } from '../objects.ts';

/** A list of this length may be incomplete. */
export const devicesMax = 512;

const unlisted =
  /^\/dev\/((tty|vcs[au]?|loop|ram|nbd)\d[^/]*|std(in|out|err)|(pts|fd|char|block|cpu|bus|disk\/by-(diskseq|loop-\w+))(\/.*)?)$/;

export const isUnlistedDevice = (path: string): boolean => unlisted.test(path);

/** A directory counts if it has a device. */
export function missingDevices({ devices: asked = [] }: ServiceSpec, { status }: Node): readonly string[] {
  const { devices = [] } = status;
  const has = (path: string): boolean => devices.some((one) => one === path || one.startsWith(`${path}/`));
  if (devices.length === devicesMax) return [];
  return asked.map(({ source }) => source).filter((path) => !isUnlistedDevice(path) && !has(path));
}
