// The login view of a secure cluster.

import './login-form.css';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import logo from '../logo.svg';
import { withCode } from '../ui/text.tsx';
import { ProviderButton } from './oidc.tsx';
import { asksToRemember, rememberDevice, RememberField } from './remember.tsx';
import { start } from './session.ts';

const invalidToken =
  'This token is not valid. It is incomplete, has expired, was revoked, or is of another cluster.';

export function Login({ notice }: { readonly notice: string | undefined }): VNode {
  const field = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    document.title = 'Log in · orion';
    field.current?.focus();
  }, []);

  const submit = (event: Event): void => {
    event.preventDefault();
    const token = field.current?.value.replaceAll(/\s/g, '') ?? ''; // Terminals wrap long tokens.
    if (!/^[\w.-]+$/.test(token)) return setProblem(invalidToken);
    setBusy(true);
    start({ authorization: `Bearer ${token}` }).then(
      asksToRemember(event) ? rememberDevice : undefined,
      (error: unknown) => {
        setProblem(isOrionError(error, 'UNAUTHENTICATED') ? invalidToken : messageOf(error));
        setBusy(false);
        field.current?.select();
      },
    );
  };

  return (
    <main class="login">
      <form class="card stack" onSubmit={submit}>
        <header>
          <img src={logo} alt="" width={44} height={44} />
          <h1>Log in to orion</h1>
          <p class="dim">{location.host}</p>
        </header>
        {(problem ?? notice) !== undefined && (
          <p class={`notice ${problem === undefined ? 'warn' : 'bad'}`} role="alert">
            {withCode(problem ?? notice ?? '')}
          </p>
        )}
        <label class="field strong">
          Access token
          <input
            ref={field}
            type="password"
            name="token"
            placeholder="From orion token create"
            autocomplete="current-password"
            required
            aria-invalid={problem !== undefined}
          />
        </label>
        <RememberField />
        <button class="primary" type="submit" disabled={isBusy}>
          Log in
        </button>
        <ProviderButton onProblem={setProblem} />
        <p class="dim small">
          Or run <code>orion ui</code> to log in with a link.
        </p>
      </form>
    </main>
  );
}
