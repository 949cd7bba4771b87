// The ways to ask that this browser be remembered.

import type { VNode } from 'preact';
import { deviceIdleDays } from '../../src/model/security/logins.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { span } from '../../src/views/model/cells.ts';
import { toast } from '../ui/toast.tsx';
import { isRememberOffered, start, ticket } from './session.ts';

/** Never rejects: the session goes on if the cluster cannot record the device. */
export async function rememberDevice(): Promise<void> {
  try {
    await start({ authorization: `Ticket ${ticket()}` }, { path: '/api/session/devices' });
    isRememberOffered.set(false);
    toast.set(span(`This device is remembered for ${deviceIdleDays} days after each use.`, 'good'));
  } catch (error) {
    toast.set(span(`This device is not remembered. ${failureText(error, 'page')}`, 'warn'));
  }
}

export const RememberField = ({ isChecked = false }: { readonly isChecked?: boolean }): VNode => (
  <label class="row">
    <input type="checkbox" name="remember" defaultChecked={isChecked} />
    Remember this device
  </label>
);

export const asksToRemember = ({ currentTarget }: Event): boolean =>
  new FormData(currentTarget as HTMLFormElement).has('remember');

/** For a login by link, which has no form. */
export const RememberOffer = (): VNode => (
  <div class="notice row spread">
    <p>Is this your own device? It can stay logged in for {deviceIdleDays} days after each use.</p>
    <p class="row">
      <button onClick={() => void rememberDevice()}>Remember this device</button>
      <button class="quiet" onClick={() => isRememberOffered.set(false)}>
        Not now
      </button>
    </p>
  </div>
);
