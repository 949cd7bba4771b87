// Binds an email to its account at the first login, and lets an admin list and undo that (src/model/security/accounts.ts).

import { OrionError } from '../../lib/errors.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { boundAccount, emailKeyOf, grantedEmailsOf, subjectScopeOf } from '../../model/security/accounts.ts';
import type { OidcOptions } from '../../model/security/oidc-options.ts';
import { accepted, sendJson } from '../../server/api/context.ts';
import { type Call, handle, handleKeyless, type Handler } from '../../server/api/handle.ts';
import {
  consistency,
  fresh,
  jsonResponse,
  nothing,
  type Spec,
  unavailable,
  writing,
} from '../../server/api/spec/route.ts';
import { keylessOrigin } from '../../server/api/submit.ts';
import { oidcOptionsIn } from '../../server/state/provider-protection.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { timestamp } from '../../server/state/timestamp.ts';
import { nameOf, quoted, type User } from './claims.ts';
import { oidcLimits } from './limits.ts';
import type { OidcAccount } from './schema.ts';

const common = { access: 'admin', tag: 'tokens' } as const;

export const accountSpec = {
  accounts: {
    ...common,
    method: 'get',
    path: '/api/oidc/accounts',
    summary: 'List the accounts to which the emails in orion-oidc are bound',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('OidcAccountList', 'the accounts')) },
    errors: unavailable,
  },
  unbind: {
    ...common,
    method: 'delete',
    path: '/api/oidc/accounts/{name}',
    grantsAccess: true,
    summary: 'Unbind an email, so that the next account that logs in with it gets its role',
    responses: { 204: nothing('the sessions that had their role by this email have ended') },
    errors: ['NOT_FOUND', ...writing],
  },
} as const satisfies Spec;

export const accountRoutes: readonly Handler[] = [
  handle(accountSpec.accounts, async ({ context: { unredactedView: view }, reply, readView }) => {
    await readView();
    const options = oidcOptionsIn(rowsOf(view));
    const items = view.security
      .accounts()
      .filter(({ scope }) => options !== undefined && scope === subjectScopeOf(options))
      .map(({ email, subject, username, boundMs }): OidcAccount => ({
        email,
        subject,
        username,
        boundAt: timestamp(boundMs),
      }));
    return sendJson(reply, 200, { items });
  }),

  handleKeyless(accountSpec.unbind, async ({ context, reply, params }, origin) => {
    const email = emailKeyOf(params.name);
    await context.controlPlane.readBarrier();
    if (context.unredactedView.security.account(email) === undefined)
      throw new OrionError('NOT_FOUND', renderReason(['no-account', email]));
    accepted((await context.controlPlane.propose({ kind: 'account.unbind', email }, origin)).result);
    return reply.code(204).send();
  }),
];

/** Binds the user's email if it has a role and no account yet. Returns whether it belongs to another account. */
export async function claimEmail(
  { context, request }: Pick<Call, 'context' | 'request'>,
  options: OidcOptions,
  user: User,
): Promise<boolean> {
  const { controlPlane, unredactedView: view } = context;
  const { subject, username } = user;
  const email = emailKeyOf(user.email ?? '');
  if (view.level < 6 || !user.isEmailVerified || !grantedEmailsOf(options).has(email)) return false;
  if (
    subject.length <= oidcLimits.subjectCharsMax &&
    boundAccount(view.security, options, email) === undefined
  ) {
    const account = {
      email,
      scope: subjectScopeOf(options),
      subject,
      username: username && quoted(username),
    };
    const origin = { ...keylessOrigin(request), actor: nameOf(user) };
    accepted((await controlPlane.propose({ kind: 'account.bind', account }, origin)).result);
    await controlPlane.readBarrier(); // A follower may not have applied it yet.
  }
  return boundAccount(view.security, options, email)?.subject !== subject;
}
