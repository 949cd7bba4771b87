// The privileges of a container: capabilities, security options, and what it sees of its node.

import { readFileSync } from 'node:fs';
import type { EngineKind } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { BodyPart } from './body-part.ts';

/** Throws if a seccomp profile cannot be read. */
export function securityPart(
  { workload, mountRules }: Assigned,
  engine: EngineKind,
  isSecure: boolean,
): BodyPart {
  const { privileged, capAdd = [], capDrop = [], securityOptions = [] } = workload.container ?? {};
  const { runtime, deviceRules, userns, cgroup, uts } = workload.container ?? {};
  const CapAdd = capAdd.map(capabilityOf);
  const CapDrop = capDrop.map(capabilityOf);
  const isDecided =
    privileged === true ||
    deviceRules !== undefined ||
    [...CapAdd, ...CapDrop].some((one) => ['ALL', 'MKNOD'].includes(one));
  // A device file in a mount or volume would give process services the disks of the node. Without `mountRules`, a container
  // to which an administrator has added capabilities keeps MKNOD, such as a VPN that creates /dev/net/tun.
  const isRestricted = isSecure && workload.level !== undefined && CapAdd.length === 0;
  if ((mountRules !== undefined || isRestricted) && !isDecided) CapDrop.push('MKNOD');
  const options = engine.podman === undefined ? forDocker(securityOptions) : { SecurityOpt: securityOptions };
  const ofNode = { DeviceCgroupRules: deviceRules, UsernsMode: userns, CgroupnsMode: cgroup, UTSMode: uts };
  // Podman has one runtime for all containers.
  const Runtime = engine.podman === undefined ? runtime : undefined;
  const host = { Privileged: privileged, CapAdd, CapDrop, ...options, ...ofNode };
  return { host: Runtime === undefined ? host : { ...host, Runtime } };
}

const capabilityOf = (name: string): string => name.toUpperCase().replace(/^CAP_/, '');

/** Docker leaves two options to its client: `systempaths`, and reading a seccomp profile. */
function forDocker(options: readonly string[]): object {
  const others = options.filter((option) => !/^systempaths[=:]unconfined$/.test(option));
  const SecurityOpt = others.map((option) => {
    const profile = /^seccomp[=:](\/.*)$/.exec(option)?.[1];
    return profile === undefined ? option : `seccomp=${readFileSync(profile, 'utf8')}`;
  });
  return { SecurityOpt, ...(others.length < options.length && { MaskedPaths: [], ReadonlyPaths: [] }) };
}
