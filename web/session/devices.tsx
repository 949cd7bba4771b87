// The remembered devices, and the phones that a QR code has logged in: the user's own, and for an admin all. They are no objects, so the watch does not carry them.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { deviceIdleDays } from '../../src/model/security/logins.ts';
import type { RememberedDevice } from '../../src/protocol/api/tokens.ts';
import { span } from '../../src/views/model/cells.ts';
import { emptyText, valueOf } from '../../src/views/model/response.ts';
import { type Column, rowsOf } from '../../src/views/model/table.ts';
import { dayText } from '../../src/views/time.ts';
import { useResponse } from '../live/responses.ts';
import { Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Table } from '../ui/table.tsx';
import { toast } from '../ui/toast.tsx';
import { rememberDevice } from './remember.tsx';
import { hub, useSession } from './session.ts';

const columns: readonly Column<RememberedDevice>[] = [
  {
    title: 'DEVICE',
    cell: ({ browser, endsAt, isCurrent }) => [
      span(browser, 'strong'),
      span(endsAt === undefined ? '' : ', by QR code', 'dim'),
      span(isCurrent ? ' (this one)' : '', 'dim'),
    ],
  },
  { title: 'TOKEN', cell: ({ token }) => token },
  { title: 'LAST USED', cell: ({ usedAt }) => dayText(usedAt) },
  { title: 'ADDED', cell: ({ createdAt }) => dayText(createdAt) },
  { title: 'ACTION', cell: () => '' },
];

/** Asks the hub, which holds the session even while the page shows a member. */
export function Devices(): VNode {
  const { isRememberable } = useSession();
  const [revoked, setRevoked] = useState('');
  const response = useResponse(() => hub.devices({ consistency: 'stale' }), `${revoked} ${isRememberable}`);
  const devices = (valueOf(response) ?? []).filter(({ id }) => id !== revoked);
  const revokeButton = (id: string): VNode | undefined => {
    const device = devices.find((one) => one.id === id);
    return device && <button onClick={() => confirmRevocation(device, () => setRevoked(id))}>Revoke</button>;
  };
  return (
    <>
      <div class="row spread">
        <p class="dim">
          A remembered device stays logged in for {deviceIdleDays} days after its last use, and a phone with a
          QR code for up to a day.
        </p>
        {isRememberable && <button onClick={() => void rememberDevice()}>Remember this device</button>}
      </div>
      <Table
        label="Devices"
        cells={{ ACTION: revokeButton }}
        body={{
          kind: 'table',
          columns,
          rows: rowsOf(columns, devices, ({ id }) => ({ key: id })),
          empty: emptyText(response, 'No device is remembered.'),
        }}
      />
    </>
  );
}

function confirmRevocation({ id, browser, token }: RememberedDevice, onRevoked: () => void): void {
  const revoke = async (): Promise<void> => {
    await hub.revokeDevice(id);
    closeDialog();
    toast.set(span(`Revoked ${browser} of ${token}.`, 'good'));
    onRevoked();
  };
  openDialog('Revoke the device', () => (
    <Form verb="Revoke" submit={revoke}>
      <p>
        {browser} of <strong>{token}</strong> is logged out at once. The token and its other devices keep
        working. An invited person needs a new link to log that device in again.
      </p>
    </Form>
  ));
}
