// Shows its children while the user has a session, and the login view otherwise.

import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { invitationFragment, loginFragment, oidcCallbackPath } from '../../src/model/security/sessions.ts';
import { navigate } from '../router.ts';
import { useSignal } from '../signal.ts';
import { lazy } from '../ui/lazy.tsx';
import { logInWithLink, resume, showInvitation, state } from './session.ts';

const Login = lazy(async () => (await import('./login.tsx')).Login);
const InvitationPage = lazy(async () => (await import('./invitation.tsx')).InvitationPage, {
  isPreloaded: false,
});

export function SessionGate({ children }: { readonly children: ComponentChildren }): ComponentChildren {
  const now = useSignal(state);
  useLayoutEffect(() => {
    if (location.pathname === oidcCallbackPath) void import('./oidc.tsx').then((oidc) => oidc.finishLogin());
    else if (!takeLink()) void resume();
    addEventListener('hashchange', takeLink); // A link that is pasted into an open tab loads no page.
    return () => removeEventListener('hashchange', takeLink);
  }, []);
  if (now.kind === 'in') return children;
  if (now.kind === 'invited') return <InvitationPage key={now.code} code={now.code} />;
  if (now.kind === 'out') return <Login notice={now.problem} />;
  return (
    <main class="login" aria-busy="true">
      {now.kind === 'leaving' && (
        <p class="notice" role="status">
          Logging out…
        </p>
      )}
      {now.kind === 'starting' && now.problem !== undefined && (
        <p class="notice warn" role="status">
          Connecting… {now.problem}
        </p>
      )}
    </main>
  );
}

/** Takes the code in the URL, if there is one, and removes it from the address bar. */
function takeLink(): boolean {
  const { hash, pathname, search } = location;
  const isInvitation = hash.startsWith(invitationFragment);
  if (!isInvitation && !hash.startsWith(loginFragment)) return false;
  navigate(pathname + search, { replace: true });
  if (isInvitation) showInvitation(hash.slice(invitationFragment.length));
  else void logInWithLink(hash.slice(loginFragment.length));
  return true;
}
