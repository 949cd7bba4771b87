// The login through an OpenID Connect provider (src/features/oidc/routes.ts). The secrets of a login stay in this tab's storage
// while the browser is at the provider.

import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { OidcFlow, OidcProvider } from '../../src/features/oidc/schema.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { fetchHttp } from '../../src/lib/http.ts';
import { oidcCallbackPath } from '../../src/model/security/sessions.ts';
import { responseMsOf } from '../../src/protocol/api/deadlines.ts';
import { parsedProblem } from '../../src/protocol/api/problem.ts';
import type { LoginLink } from '../../src/protocol/api/tokens.ts';
import { navigate } from '../router.ts';
import { resume } from './session.ts';

interface Pending {
  readonly flow: string;
  /** The URL that the user had opened. */
  readonly returnTo: string;
}

const storageKey = 'orion.oidc';

/** Empty in a cluster without a provider. */
export function ProviderButton({ onProblem }: { readonly onProblem: (text: string) => void }): VNode | null {
  const [host, setHost] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    call<OidcProvider>('GET', '/api/oidc').then(
      (provider) => setHost(provider.host),
      () => undefined, // The other ways to log in report a peer that is down.
    );
  }, []);
  if (host === undefined) return null;

  const onClick = (): void => {
    setBusy(true);
    void startLogin()
      .catch((error: unknown) => onProblem(messageOf(error)))
      .finally(() => setBusy(false));
  };
  return (
    <button type="button" class="provider" disabled={isBusy} onClick={onClick}>
      Log in with {host}
    </button>
  );
}

async function startLogin(): Promise<void> {
  const redirectUri = location.origin + oidcCallbackPath;
  const { url, flow } = await call<OidcFlow>('POST', '/api/oidc/start', { redirectUri });
  sessionStorage.setItem(storageKey, JSON.stringify({ flow, returnTo: location.href } satisfies Pending));
  location.assign(url);
}

/** Runs on the page to which the provider returns the browser. */
export async function finishLogin(): Promise<void> {
  const query = location.search;
  let returnTo = location.origin;
  try {
    const pending = JSON.parse(sessionStorage.getItem(storageKey) ?? 'null') as Pending | null;
    sessionStorage.removeItem(storageKey);
    returnTo = pending?.returnTo ?? returnTo;
    const { path } = await call<LoginLink>('POST', '/api/oidc/finish', { flow: pending?.flow ?? '', query });
    // The URL may be that of a member cluster, which needs a new page.
    location.replace(Object.assign(new URL(returnTo), { hash: path.slice(1) }));
  } catch (error) {
    navigate(returnTo, { replace: true });
    await resume(messageOf(error));
  }
}

async function call<T>(method: 'GET' | 'POST', path: string, fields?: object): Promise<T> {
  const signal = AbortSignal.timeout(responseMsOf(method, path));
  const content = fields && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(fields) };
  const { status, body } = await fetchHttp.text(
    { target: location.origin },
    { method, path, signal, ...content },
  );
  // The general hint of an error code is about tokens and retries, which does not help here.
  if (status !== 200)
    throw new Error(parsedProblem(body)?.detail ?? `${location.host} responded with status ${status}.`);
  return JSON.parse(body) as T;
}
