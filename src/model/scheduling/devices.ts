// Which of the devices that a service asks for a node has.
//
// A node's list is written to the log when its agent connects, and again only if a change affects a service or job. It omits devices
// that exist by the dozen on every machine. Any node is taken to have those; if it does not, the start fails there, and the scheduler
// tries another node.

import { modelLimits } from '../limits.ts';
import type { Node, ServiceSpec } from '../objects.ts';
import type { Device } from '../services/container-schema.ts';
import { forgonePaths } from './paths.ts';

const unlisted =
  /^\/dev\/((tty|vcs[au]?|loop|ram|nbd)\d[^/]*|std(in|out|err)|(pts|fd|char|block|cpu|bus|disk\/by-(diskseq|loop-\w+))(\/.*)?)$/;

export const isUnlistedDevice = (path: string): boolean => unlisted.test(path);

type Asking = Pick<ServiceSpec, 'devices'>;

/** `devices`: the list of a node. A directory counts if it has a device. */
function absentDevices({ devices: asked = [] }: Asking, devices: readonly string[] = []): readonly Device[] {
  const has = (path: string): boolean => devices.some((one) => one === path || one.startsWith(`${path}/`));
  if (devices.length === modelLimits.devicesMax) return [];
  return asked.filter(({ source }) => !isUnlistedDevice(source) && !has(source));
}

/** Those without which it cannot run. */
export const missingDevices = (spec: Asking, devices?: readonly string[]): readonly string[] =>
  absentDevices(spec, devices).flatMap(({ source, optional }) => (optional === true ? [] : source));

/** How many optional devices and paths `programs` would lack on `node`. Of two nodes that are as good otherwise, the one with fewer is chosen. */
export const countForgone = (
  programs: readonly { readonly spec: Pick<ServiceSpec, 'devices' | 'mounts'> }[],
  node: Node | undefined,
): number =>
  programs.flatMap(({ spec }) => [
    ...absentDevices(spec, node?.status.devices).filter(({ optional }) => optional),
    ...forgonePaths(spec, node),
  ]).length;

/** Whether it matters to one of `programs` that a node now has `devices`. */
export const devicesMatter = (
  programs: readonly { readonly spec: Asking }[],
  { status }: Node,
  devices: readonly string[],
): boolean =>
  programs.some(
    ({ spec }) =>
      JSON.stringify(absentDevices(spec, status.devices)) !== JSON.stringify(absentDevices(spec, devices)),
  );
