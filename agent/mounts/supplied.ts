// The mounts that a container gets on any node (src/model/services/node-mounts.ts): the engine's socket, and the time zone.
// It does without an optional mount that its node lacks.

import * as fs from 'node:fs';
import { normalPath } from '../../src/model/services/binding.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { isEngineSocket, isSupplied } from '../../src/model/services/node-mounts.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { isOnShare } from '../shares/shares.ts';

/** A share that hangs would block this check, so a source on one counts as present. */
export const isForgone = ({ source, optional }: Mount): boolean =>
  optional === true && !isOnShare(source) && !fs.existsSync(source);

export function forgoneWarningsOf(assigned: Assigned): readonly string[] {
  const { mounts = [] } = assigned.workload;
  const warnings = mounts
    .filter(isForgone)
    .map(({ source }) => `it runs without ${source}, which this node lacks`);
  const zone = foreignZoneOf(assigned, '');
  const lacksZone = zone !== undefined && !zone.endsWith('UTC') && !fs.existsSync(zoneFileOf(zone));
  return lacksZone
    ? [...warnings, `it runs without its time zone ${zone}: install tzdata on this node`]
    : warnings;
}

/** `assigned` with only the mounts whose sources have to be on this node. */
export function withoutSupplied(assigned: Assigned): Assigned {
  const { workload } = assigned;
  if (workload.runtime !== 'container' || workload.mounts === undefined) return assigned;
  return {
    ...assigned,
    workload: { ...workload, mounts: workload.mounts.filter((one) => !isSupplied(one) && !isForgone(one)) },
  };
}

/**
 * `assigned` with sources that exist. A missing /etc/timezone becomes one of its files. A missing /etc/localtime is left out: the node
 * then uses UTC, as images do. `root`: where /etc and /run are.
 */
export function withSupplied(assigned: Assigned, engineSocket: string, root = ''): Assigned {
  const { workload } = assigned;
  const zone = foreignZoneOf(assigned, root);
  const mounts: Mount[] = [];
  const files = [...(workload.files ?? [])];
  for (const mount of workload.mounts ?? []) {
    if (isForgone(mount)) continue;
    if (!isSupplied(mount)) mounts.push(mount);
    else if (isEngineSocket(mount)) {
      // Before level 4, it may have meant the socket of another engine.
      const isKept = (workload.level ?? 0) < 4 && statOf(root + mount.source)?.isSocket() === true;
      mounts.push(isKept ? mount : { ...mount, source: engineSocket });
    } else if (zone === undefined && statOf(root + mount.source)?.isFile() === true) mounts.push(mount);
    else if (normalPath(mount.source) === '/etc/timezone')
      files.push({ setting: 'timezone', path: mount.target, data: `${zone ?? timeZoneOf(root)}\n` });
    else if (zone !== undefined && statOf(root + zoneFileOf(zone))?.isFile() === true)
      mounts.push({ ...mount, source: zoneFileOf(zone), readOnly: true });
  }
  return { ...assigned, workload: { ...workload, mounts, files } };
}

/** Docker leaves an empty directory where a container has mounted a missing file. */
const statOf = (path: string): fs.Stats | undefined => (fs.existsSync(path) ? fs.statSync(path) : undefined);

const zoneFileOf = (zone: string): string => `/usr/share/zoneinfo/${zone}`;

/** The time zone of its app, unless the node has the same. */
const foreignZoneOf = ({ site }: Assigned, root: string): string | undefined =>
  site?.timeZone === undefined || site.timeZone === timeZoneOf(root) ? undefined : site.timeZone;

/** That of the node. */
export function timeZoneOf(root = ''): string {
  const localTime = `${root}/etc/localtime`;
  const isLink = fs.lstatSync(localTime, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  const linked = isLink ? /zoneinfo\/(?:posix\/)?(.+)$/.exec(fs.readlinkSync(localTime))?.[1] : undefined;
  return linked ?? new Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC';
}
