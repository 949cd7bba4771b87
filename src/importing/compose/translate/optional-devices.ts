// `x-orion.optional`: devices that a service uses where its node has them.

import { isWithin } from '../../../model/security/privileges.ts';
import { extensionOf, serviceExtensionSchema } from '../extension.ts';
import type { App, Member } from './app.ts';

/** Media servers transcode in software without it. */
const graphics = '/dev/dri';

/** Whether `member` can do without the device. Without the key, a service stays as the cluster has it. */
export function isOptional({ service, draft }: Member, { storage, adapts }: App, device: string): boolean {
  const written =
    extensionOf(service.get('x-orion'), serviceExtensionSchema)?.optional ?? storage.extension.optional;
  const known = storage.serviceNamed(draft.name);
  const listed = written ?? (known === undefined && adapts ? [graphics] : (known?.optionalDevices ?? []));
  if (!isWithin(device, listed)) return false;
  const text = storage.hasLevel5
    ? `It prefers a node that has ${device}, and runs without it on any other.`
    : `It needs ${device} until the cluster has feature level 5.`;
  draft.say(text, 'devices');
  return storage.hasLevel5;
}
