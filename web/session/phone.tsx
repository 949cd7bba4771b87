// Logs in a phone: shows a login link of this session as a QR code.

import './phone.css';
import { toSvgPath } from 'lean-qr/extras/svg';
import { generate } from 'lean-qr/nano';
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { fetched } from '../../src/views/live/failure-text.ts';
import { type Fetched, valueOf } from '../../src/views/model/response.ts';
import { printable } from '../../src/views/text.ts';
import { member } from '../federation/member.ts';
import { closeDialog } from '../ui/modal.tsx';
import { withCode } from '../ui/text.tsx';
import { type Origins, readOrigins } from './origins.ts';
import { hub, useSession } from './session.ts';

/** The light border that scanners need, in modules. */
const quietZone = 4;

interface Offer extends Origins {
  readonly path: string;
  /** By `Date.now()`, which also advances while the computer sleeps. */
  readonly expiresMs: number;
}

/** Asks the hub, which holds the session even while the page shows a member. */
async function requestOffer(isRouted: boolean): Promise<Offer> {
  const startMs = Date.now();
  const [{ path, ttlSeconds = 0 }, origins] = await Promise.all([hub.loginLink(), readOrigins(isRouted)]);
  return {
    path: member === undefined ? path : path.replace('/', `/?cluster=${member}`),
    expiresMs: startMs + ttlSeconds * 1_000,
    ...origins,
  };
}

export function PhoneLogin(): VNode {
  const { isRouted } = useSession();
  const [response, setResponse] = useState<Fetched<Offer>>(undefined);
  const renew = (): void => void fetched(requestOffer(isRouted), 'page').then(setResponse);
  useEffect(renew, []);
  const offer = valueOf(response);
  return (
    <>
      {response === undefined && (
        <p class="dim" aria-busy="true">
          Loading…
        </p>
      )}
      {response !== undefined && 'error' in response && (
        <p class="notice bad" role="alert">
          {withCode(response.error)}
        </p>
      )}
      {offer !== undefined && <Instructions offer={offer} />}
      <footer class="row">
        {offer?.origins.length !== 0 && <button onClick={renew}>New code</button>}
        <button class="primary" onClick={closeDialog}>
          Done
        </button>
      </footer>
    </>
  );
}

/** The countdown needs no timer, because a visible tab renders every second. */
function Instructions({ offer }: { readonly offer: Offer }): VNode {
  const { name } = useSession();
  const [chosen, choose] = useState<string>();
  const origin = offer.origins.find((one) => one === chosen) ?? offer.origins[0];
  if (origin === undefined)
    return (
      <p class="notice warn">
        A phone cannot reach this cluster: its peers have only loopback addresses. Give the dashboard a host
        name with a route that has <code>dashboard: true</code>.
      </p>
    );
  const minutes = Math.ceil((offer.expiresMs - Date.now()) / 60_000);
  return (
    <>
      <p>
        Scan the code with the camera. Anyone who scans it is logged in as <strong>{printable(name)}</strong>{' '}
        for up to a day, until you log out or revoke the phone under Devices.
      </p>
      <figure class="phone-code">
        {minutes > 0 && <QrCode text={origin + offer.path} />}
        <figcaption class={minutes > 0 ? 'dim small' : 'notice warn'} aria-live="polite">
          {minutes > 0
            ? `It works once, within ${minutes} min. A new code cancels it.`
            : 'This code has expired.'}
        </figcaption>
      </figure>
      <label class="field">
        Address that the phone can reach
        <select value={origin} onChange={(event) => choose(event.currentTarget.value)}>
          {offer.origins.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      <p class="dim small">
        {offer.routed.includes(origin)
          ? 'The phone warns about the certificate only if it does not know its CA, as with a local name.'
          : 'The phone will warn about the certificate, because it does not know the CA of your cluster. Continue only on a network that you trust.'}
      </p>
    </>
  );
}

function QrCode({ text }: { readonly text: string }): VNode {
  const { side, path } = useMemo(() => {
    const code = generate(text);
    return { side: code.size + 2 * quietZone, path: toSvgPath(code) };
  }, [text]);
  return (
    <svg role="img" aria-label="QR code" viewBox={`${-quietZone} ${-quietZone} ${side} ${side}`}>
      <path d={path} />
    </svg>
  );
}
