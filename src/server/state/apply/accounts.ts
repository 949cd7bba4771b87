// The accounts to which the emails in `orion-oidc` are bound (src/model/security/accounts.ts).

import type { ApplyResult } from '../../../model/command.ts';
import { boundAccount, grantedEmailsOf, subjectScopeOf } from '../../../model/security/accounts.ts';
import type { Overlay } from '../overlay.ts';
import { oidcOptionsIn } from '../provider-protection.ts';
import { type CommandOf, refused } from './validate.ts';

/** It also drops the emails that have lost their role, so the setting bounds the number of rows. */
export function bindAccount(overlay: Overlay, { account }: CommandOf<'account.bind'>): ApplyResult {
  const { security, timeMs } = overlay;
  const options = oidcOptionsIn(overlay);
  if (options === undefined || account.scope !== subjectScopeOf(options)) return { kind: 'done' };
  if (boundAccount(security, options, account.email) === undefined)
    security.put({ kind: 'Account', ...account, boundMs: timeMs });
  const granted = grantedEmailsOf(options);
  for (const row of security.accounts()) if (!granted.has(row.email)) security.delete(row);
  return { kind: 'done' };
}

export function unbindAccount({ security }: Overlay, { email }: CommandOf<'account.unbind'>): ApplyResult {
  const row = security.account(email);
  if (row === undefined) return refused('NOT_FOUND', ['no-account', email]);
  security.delete(row);
  return { kind: 'deleted' };
}
