// Sets and deletes addresses, and records the leader's choice of their holders.

import type { ApplyResult } from '../../model/command.ts';
import { nameOfMain } from '../../model/network/kept-address.ts';
import { addressName } from '../../model/network/shared-address.ts';
import type { SharedAddress } from '../../model/objects.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, stale, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import type { AddressCommand } from './schema.ts';

export const addressState = {
  appliers: {
    'address.put': putAddress,
    'address.delete': deleteAddress,
    'address.report': reportAddress,
    'address.keep': keepAddress,
    'address.follow': followKept,
  },
  roles: { 'address.put': 'admin', 'address.delete': 'admin', 'address.keep': 'admin' },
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

/** The leader then derives the status. A removed node needs no record of the choice. */
function keepAddress(overlay: Overlay, { node, address, off }: CommandOf<'address.keep'>): ApplyResult {
  const name = nameOfMain(node);
  const own = overlay.all('address').filter(({ spec }) => spec.node === node);
  if (overlay.get('node', node) === undefined) {
    if (own.length === 0) return notFound('Node', node);
    if (off) for (const one of own) overlay.delete(one);
    if (off) return { kind: 'done' };
  }
  const turned = (one: Pick<SharedAddress, 'metadata' | 'spec' | 'status'>): SharedAddress => ({
    kind: 'Address',
    metadata: one.metadata,
    spec: { address: one.spec.address, node, ...(off && { off }) },
    status: { ...one.status, state: off ? 'off' : 'pending' },
  });
  for (const one of own) if ((one.spec.off === true) !== off) overlay.put('address', turned(one));
  if (overlay.get('address', name) === undefined) {
    const metadata = overlay.metadata({ name, labels: {} });
    const status = { state: 'pending' as const, standby: [], problems: {} };
    overlay.put('address', turned({ metadata, spec: { address }, status }));
  }
  return { kind: 'done' };
}

function followKept(overlay: Overlay, { changes }: CommandOf<'address.follow'>): ApplyResult {
  for (const { name, resourceVersion, after } of changes) {
    const existing = overlay.get('address', name);
    if (existing?.metadata.resourceVersion !== resourceVersion) return stale(`address "${name}" has changed`);
    if (after === undefined) {
      if (existing !== undefined) overlay.delete(existing);
      continue;
    }
    const metadata = existing?.metadata ?? overlay.metadata({ name, labels: {} });
    overlay.put('address', { kind: 'Address', metadata, ...after });
    const { spec, status } = after;
    if (status.state !== 'active' || existing?.status.state === 'active') continue;
    recordEvent(overlay, {
      regarding: { kind: 'Address', name, uid: metadata.uid },
      type: 'Normal',
      reason: 'AddressMoved',
      message: `${status.holder} answers at ${spec.address} in place of ${spec.node}`,
      source: 'peer',
    });
  }
  return { kind: 'done' };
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
