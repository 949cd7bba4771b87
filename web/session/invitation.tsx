// The page of an invitation link. Only its button uses the invitation, so a preview of the link does not.

import './login-form.css';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { isOrionError } from '../../src/lib/errors.ts';
import { ProblemError } from '../../src/protocol/api/problem.ts';
import type { Invitation } from '../../src/protocol/api/tokens.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { roleTexts } from '../../src/views/role-texts.ts';
import logo from '../logo.svg';
import { asksToRemember, RememberField } from './remember.tsx';
import { post, resume, start } from './session.ts';

const path = '/api/session/invitations';
const json = { 'content-type': 'application/json' };

export function InvitationPage({ code }: { readonly code: string }): VNode {
  const [invitation, setInvitation] = useState<Invitation>();
  const [problem, setProblem] = useState<{ readonly text: string; readonly isFinal: boolean }>();
  const [isBusy, setBusy] = useState(true);

  const attempt = (request: Promise<void>): void => {
    setBusy(true);
    setProblem(undefined);
    void request
      .catch((error: unknown) => {
        const isFinal = isOrionError(error, 'UNAUTHENTICATED', 'INVALID');
        const text = isFinal && error instanceof ProblemError ? error.detail : failureText(error, 'page');
        setProblem({ text, isFinal });
      })
      .finally(() => setBusy(false));
  };
  const check = async (): Promise<void> =>
    setInvitation(
      JSON.parse(await post(json, { path: `${path}/check`, body: JSON.stringify({ code }) })) as Invitation,
    );
  const accept = (remember: boolean): Promise<void> =>
    start(json, { path: `${path}/accept`, body: JSON.stringify({ code, remember }) });
  useEffect(() => {
    document.title = 'Invitation · orion';
    attempt(check());
  }, []);

  const submit = (event: Event): void => {
    event.preventDefault();
    if (problem?.isFinal) void resume();
    else if (invitation === undefined) attempt(check());
    else attempt(accept(asksToRemember(event)));
  };

  return (
    <main class="login">
      <form class="card stack" onSubmit={submit} aria-busy={isBusy || undefined}>
        <header>
          <img src={logo} alt="" width={44} height={44} />
          <h1>Invitation to orion</h1>
          <p class="dim">{location.host}</p>
        </header>
        {problem !== undefined && (
          <p class="notice bad" role="alert">
            {problem.text}
          </p>
        )}
        {invitation !== undefined && !problem?.isFinal && (
          <>
            <p>
              You are invited as <strong>{invitation.name}</strong>, with the role{' '}
              <strong>{invitation.role}</strong>.
            </p>
            <p class="dim">{roleTexts[invitation.role]}</p>
            <RememberField isChecked />
            <p class="dim small">
              The link works once. You need a new one after you log out, and for your next visit unless this
              device is remembered.
            </p>
          </>
        )}
        <button class="primary" type="submit" disabled={isBusy}>
          {problem?.isFinal ? 'Continue' : problem === undefined ? 'Accept and log in' : 'Try again'}
        </button>
      </form>
    </main>
  );
}
