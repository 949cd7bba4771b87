// The devices and GPUs of a container.

import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Device } from '../../../src/model/services/container-schema.ts';
import { type EngineKind, isPodmanBefore } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { findDevices } from '../../fingerprint/devices.ts';
import { isNvidia } from '../../fingerprint/gpus.ts';
import { jetsonId } from '../../fingerprint/jetson.ts';
import type { BodyPart, Mounted } from './body-part.ts';

export interface DevicesPart extends BodyPart {
  readonly mounts: readonly Mounted[];
  /** The ids of the groups that own its GPUs on this node, usually `render` and `video`. An image has other ids for these names. */
  readonly groups: readonly string[];
}

/** Throws if a device is missing that is not optional. `root`: the root directory of the machine. */
export function devicesPart({ workload, gpus = [] }: Assigned, engine: EngineKind, root = '/'): DevicesPart {
  const existing = (...paths: readonly string[]): readonly Device[] =>
    paths.flatMap((source) => (fs.existsSync(join(root, source)) ? [{ source }] : []));
  const nvidia = gpus.filter(isNvidia);
  // Other GPUs share their devices, and variables select among them (agent/fingerprint/gpus.ts).
  const shared = gpus.length > nvidia.length ? existing('/dev/dri', '/dev/kfd') : [];
  const ofGpus = [...shared, ...(gpus.includes(jetsonId) ? existing('/dev/nvmap') : [])];
  const groups = ofGpus.flatMap((one) => nodesOf(one, root)).map(({ source }) => fs.statSync(source).gid);
  const { devices = [] } = workload;
  const forgone = devices.filter(
    ({ source, optional }) => optional && findDevices(join(root, source)).length === 0,
  );
  const nodes = [...shared, ...devices.filter((one) => !forgone.includes(one))].flatMap((one) =>
    nodesOf(one, root),
  );
  const unique = [...new Map(nodes.map((one) => [one.target, one])).values()];
  // Podman cannot parse a colon in the path of a device, and ignores the devices of a privileged container.
  const isMounted = ({ source, target }: Mounted): boolean =>
    engine.podman !== undefined &&
    source !== target &&
    (target.includes(':') || workload.container?.privileged === true);
  const Devices = unique.map((one) => ({
    PathOnHost: one.source,
    PathInContainer: isMounted(one) ? one.source : one.target,
    CgroupPermissions: 'rwm',
  }));
  const { host, warnings = [] } = nvidiaPart(nvidia, engine);
  return {
    host: { ...host, Devices },
    warnings: [
      ...warnings,
      ...(workload.container?.deviceRules !== undefined && isPodmanBefore(engine, 5, 0)
        ? ['the API of Podman before 5 may ignore container.deviceRules']
        : []),
      ...forgone.map(({ source }) => `it runs without ${source}, which this node lacks`),
    ],
    mounts: unique.filter(isMounted),
    groups: [...new Set(groups)].filter((gid) => gid !== 0).map(String),
  };
}

/** Resolves links and directories, since engines skip the links within a directory such as /dev/serial/by-id. */
function nodesOf({ source, target = source }: Device, root: string): readonly Mounted[] {
  const path = join(root, source);
  const found = findDevices(path);
  if (found.length === 0) throw new Error(`this node has no device ${source}`);
  return found.map((one) => ({ source: fs.realpathSync(one), target: target + one.slice(path.length) }));
}

function nvidiaPart(ids: readonly string[], engine: EngineKind): BodyPart {
  if (ids.length === 0) return {};
  const isJetson = ids.includes(jetsonId);
  if (engine.podman === undefined) {
    const request = { Driver: 'nvidia', DeviceIDs: ids, Capabilities: [['gpu']] };
    return { host: isJetson ? { Runtime: 'nvidia' } : { DeviceRequests: [request] } };
  }
  if (isPodmanBefore(engine, 5, 4)) {
    const warning =
      "the API of Podman takes CDI devices from 5.4 on: until then, only NVIDIA's OCI hook gives a container its GPUs";
    return { warnings: [warning] };
  }
  const DeviceIDs = ids.map((id) => `nvidia.com/gpu=${isJetson ? 'all' : id}`);
  return { host: { DeviceRequests: [{ Driver: 'cdi', DeviceIDs }] } };
}
