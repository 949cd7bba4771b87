// Which of the paths that a container mounts a node has. The leader asks the agents (src/features/paths).
//
// H1. A node takes a replica only after it has reported each path that the replica needs. Replicas that run are not affected.
// H2. Any path is tried on a node without `status.paths`. So is a path beyond the limits.
// H3. Nodes are asked only for the mounts of stored services and jobs, which the role of their author permits. A developer may name
//     any path for a WebAssembly program, so only its `remote` mounts count.

import { isWithin } from '../../lib/posix-path.ts';
import type { Node, ServiceSpec } from '../objects.ts';
import { normalPath } from '../services/binding.ts';
import type { Mount } from '../services/container-schema.ts';
import { isCreatable, isSupplied } from '../services/node-mounts.ts';
import { pathLimits, type PathState, type RequiredPath } from './path-schema.ts';

type Mounting = Pick<ServiceSpec, 'runtime' | 'mounts'>;

/** The paths that a node must have before a replica of `spec` can start there. */
export const requiredPaths = ({ runtime, mounts = [] }: Mounting): readonly RequiredPath[] =>
  askedPaths({ runtime, mounts: mounts.filter(({ optional }) => optional !== true) });

/** The optional paths of `spec` that `node` has not reported as present. */
export const forgonePaths = (
  { mounts = [] }: Pick<Mounting, 'mounts'>,
  node: Node | undefined,
): readonly string[] =>
  mounts
    .flatMap(({ source, optional }) => (optional === true ? normalPath(source) : []))
    .filter(
      (path) => node?.status.paths?.some((one) => one.path === path && one.state === 'present') !== true,
    );

/** The paths about which nodes are asked: the required and the optional ones. */
export const askedPaths = ({ runtime, mounts = [] }: Mounting): readonly RequiredPath[] =>
  mounts
    .filter((one) => (runtime === 'container' ? !isCreatable(one) && !isSupplied(one) : one.remote)) // H3
    .map(({ source, remote }) => Object.assign({ path: normalPath(source) }, remote && { remote }))
    .filter(({ path }) => path.length <= pathLimits.pathCharsMax);

export interface UnmetPath extends RequiredPath {
  /** `unreported`: the node may have it. A connected agent reports within a moment. */
  readonly state: Exclude<PathState, 'present'> | 'unreported';
}

/** The paths that keep replicas of `spec` off `node`. */
export function unmetPaths(spec: Mounting, { status: { paths } }: Node): readonly UnmetPath[] {
  if (paths === undefined || spec.mounts === undefined) return []; // H2
  const unlisted = paths.length < pathLimits.pathsMax ? 'unreported' : 'present'; // H2
  return requiredPaths(spec).flatMap((required): UnmetPath | [] => {
    const state: PathState | 'unreported' = paths.find((one) => isSamePath(one, required))?.state ?? unlisted;
    return state === 'present' ? [] : Object.assign({}, required, { state } as const);
  });
}

export const isSamePath = (a: RequiredPath, b: RequiredPath): boolean =>
  a.path === b.path && a.remote === b.remote;

/** `status.paths` of a node that has reported these `states`. */
export const reportedPaths = (
  paths: readonly RequiredPath[],
  states: readonly PathState[],
): NonNullable<Node['status']['paths']> =>
  paths.map((one, at) => ({ ...one, state: states[at] ?? 'missing' }));

export const isUnreported = ({ state }: UnmetPath): boolean => state === 'unreported';

/** A predicate that follows the name of a node, such as `lacks /etc/letsencrypt`. */
export function unmetPathText({ path, remote, state }: UnmetPath): string {
  if (state === 'unreported') return `has not reported yet whether it has ${path}`;
  if (state === 'unresponsive') return `gets no response from ${path}`;
  return remote === true ? `lacks ${path} on a network file system` : `lacks ${path}`;
}

/** `spec` without the mounts that may appear once the other `members` of its app have created their directories, and written to them. */
export function withoutAppPaths(spec: ServiceSpec, members: readonly { spec: Mounting }[]): ServiceSpec {
  if (spec.mounts === undefined) return spec;
  const created = members
    .flatMap((member) => (member.spec === spec ? [] : (member.spec.mounts ?? [])))
    .filter((mount) => isCreatable(mount) && !isSupplied(mount));
  const mayAppear = ({ source, remote }: Mount): boolean =>
    remote !== true &&
    created.some((one) => isWithin(source, [one.source]) || isWithin(one.source, [source]));
  const mounts = spec.mounts.filter((mount) => isCreatable(mount) || !mayAppear(mount));
  return mounts.length === spec.mounts.length ? spec : { ...spec, mounts };
}

/** `node` as if it had the paths of `programs` that it has not reported. */
export function assumingPaths(node: Node, programs: readonly { spec: Mounting }[]): Node {
  const { paths } = node.status;
  if (paths === undefined) return node;
  const assumed = programs
    .flatMap(({ spec }) => requiredPaths(spec))
    .map((one) => Object.assign(one, { state: 'present' as const }));
  if (assumed.length === 0) return node;
  return { ...node, status: { ...node.status, paths: [...paths, ...assumed] } };
}

/** `node` as if it had every path (H2). */
export const ignoringPaths = (node: Node): Node => ({
  ...node,
  status: { ...node.status, paths: undefined },
});
