// Which of the devices that a service asks for a node has.
//
// A node's list is written to the log when its agent connects, and again only if a change affects a service or job. It omits devices
// that exist by the dozen on every machine. Any node is taken to have those; if it does not, the start fails there, and the scheduler
// tries another node.

import { modelLimits } from '../limits.ts';
import type { Node, ServiceSpec } from '../objects.ts';

const unlisted =
  /^\/dev\/((tty|vcs[au]?|loop|ram|nbd)\d[^/]*|std(in|out|err)|(pts|fd|char|block|cpu|bus|disk\/by-(diskseq|loop-\w+))(\/.*)?)$/;

export const isUnlistedDevice = (path: string): boolean => unlisted.test(path);

type Asking = Pick<ServiceSpec, 'devices'>;

/** `devices`: the list of a node. A directory counts if it has a device. */
export function missingDevices(
  { devices: asked = [] }: Asking,
  devices: readonly string[] = [],
): readonly string[] {
  const has = (path: string): boolean => devices.some((one) => one === path || one.startsWith(`${path}/`));
  if (devices.length === modelLimits.devicesMax) return [];
  return asked.map(({ source }) => source).filter((path) => !isUnlistedDevice(path) && !has(path));
}

/** Whether it matters to one of `programs` that a node now has `devices`. */
export const devicesMatter = (
  programs: readonly { readonly spec: Asking }[],
  { status }: Node,
  devices: readonly string[],
): boolean =>
  programs.some(
    ({ spec }) => missingDevices(spec, status.devices).join() !== missingDevices(spec, devices).join(),
  );
