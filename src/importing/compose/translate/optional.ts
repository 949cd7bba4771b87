// `x-orion.optional`: devices and paths that a service uses where its node has them.

import { isWithin } from '../../../lib/posix-path.ts';
import { extensionOf, serviceExtensionSchema } from '../extension.ts';
import { type App, mayUseMountOptions, type Member } from './app.ts';

/** Media servers transcode in software without it. */
const graphics = '/dev/dri';

/** Each machine has its own, or none if it only has a journal. */
const systemLog = /^\/var\/log\/(?:auth|daemon|kern|mail|messages|secure|syslog|ufw)(?:\.log)?$/;

const listOf = ({ service }: Member, { storage }: Pick<App, 'storage'>): readonly string[] | undefined =>
  extensionOf(service.get('x-orion'), serviceExtensionSchema)?.optional ?? storage.extension.optional;

const preference = (path: string): string =>
  `It prefers a node that has ${path}, and runs without it on any other.`;

/** Whether `member` can do without the device. Without the key, a service stays as the cluster has it. */
export function isOptional(member: Member, { storage, adapts }: App, device: string): boolean {
  const { draft } = member;
  const written = listOf(member, { storage });
  const known = storage.serviceNamed(draft.name);
  const listed = written ?? (known === undefined && adapts ? [graphics] : (known?.optionalDevices ?? []));
  if (!isWithin(device, listed)) return false;
  draft.info(preference(device), 'devices');
  return true;
}

/** Whether `member` can do without a path of the node. */
export function isOptionalPath(member: Member, app: App, path: string): boolean {
  const { draft } = member;
  const known = app.storage
    .serviceNamed(draft.name)
    ?.mounts.flatMap(({ source, optional }) => (optional ? source : []));
  const implied = known ?? (app.adapts && systemLog.test(path) ? [path] : []);
  if (!isWithin(path, listOf(member, app) ?? implied)) return false;
  const isAllowed = mayUseMountOptions(app);
  const text = isAllowed ? preference(path) : `It needs ${path}: an optional path needs the role admin.`;
  draft.add(isAllowed ? 'info' : 'check', text, 'mounts');
  return isAllowed;
}
