// Sets and deletes the shared address, and records the leader's choice of its holder.

import type { ApplyResult } from '../../model/command.ts';
import { addressName } from '../../model/network/shared-address.ts';
import type { SharedAddress } from '../../model/objects.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, stale, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import type { AddressCommand } from './schema.ts';

export const addressState = {
  appliers: { 'address.put': putAddress, 'address.delete': deleteAddress, 'address.report': reportAddress },
  roles: { 'address.put': 'admin', 'address.delete': 'admin' },
} satisfies FeatureState<AddressCommand>;

function putAddress(overlay: Overlay, command: CommandOf<'address.put'>): ApplyResult {
  const existing = overlay.get('address', addressName);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  if (existing !== undefined && same(existing.spec, command.spec))
    return { kind: 'object', created: false, object: existing };
  const address: SharedAddress = {
    kind: 'Address',
    metadata: existing?.metadata ?? overlay.metadata({ name: addressName, labels: {} }),
    spec: command.spec,
    status: { state: 'pending', standby: [], problems: {} },
  };
  overlay.put('address', address);
  return { kind: 'object', created: existing === undefined, object: address };
}

function deleteAddress(overlay: Overlay, command: CommandOf<'address.delete'>): ApplyResult {
  const existing = overlay.get('address', command.name);
  if (existing === undefined) return notFound('Address', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  overlay.delete(existing);
  return { kind: 'deleted' };
}

function reportAddress(overlay: Overlay, command: CommandOf<'address.report'>): ApplyResult {
  const { resourceVersion, status, cause } = command;
  const existing = overlay.get('address', addressName);
  if (existing?.metadata.resourceVersion !== resourceVersion) return stale('the shared address has changed');
  overlay.put('address', { ...existing, status });
  if (cause !== undefined) {
    recordEvent(overlay, {
      regarding: { kind: 'Address', name: addressName, uid: existing.metadata.uid },
      type: status.previous === undefined ? 'Warning' : 'Normal',
      reason: 'AddressMoved',
      message: `${existing.spec.address} moved from ${existing.status.holder} to ${status.holder}: ${cause}`,
      source: 'peer',
    });
  }
  return { kind: 'done' };
}
