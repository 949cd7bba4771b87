// The form that sets the shared address.

import type { VNode } from 'preact';
import { addressName } from '../../../src/model/network/shared-address.ts';
import { namesText } from '../../../src/views/explain/loss.ts';
import { printable } from '../../../src/views/text.ts';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';
import { type Field, Form } from '../../ui/form.tsx';
import { closeDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { Input } from './input.tsx';

export function AddressForm(): VNode {
  const { nodes, objects } = store.world;
  const before = objects.Address.get(addressName);
  const used = printable(namesText([...nodes.values()].map(({ status }) => status.address)));
  const submit = async (field: Field): Promise<void> => {
    const { spec } = await client.setAddress({ ...before?.spec, address: field('address').trim() });
    closeDialog();
    toast.set({ text: `Set the shared address to ${spec.address}`, tone: 'good' });
  };
  return (
    <Form verb="Save" submit={submit}>
      {before && <p class="notice warn">Clients of {before.spec.address} lose access if you change it.</p>}
      <Input
        name="address"
        label="IPv4 address"
        hint={`A free address in the network of the machines${used && ` (${used})`}, outside your router's DHCP range.`}
      />
    </Form>
  );
}
