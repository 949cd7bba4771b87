// Decides the role of a user whom the provider has authenticated. A refusal says which claims came, and what to change.

import { OrionError } from '../../lib/errors.ts';
import { emailKeyOf } from '../../model/security/accounts.ts';
import {
  grantsOf,
  type OidcOptions,
  oidcSetting,
  type RoleGrant,
} from '../../model/security/oidc-options.ts';
import { roles } from '../../model/security/roles.ts';
import type { Rows } from '../../server/state/rows.ts';
import { nameOf, quoted, type User } from './claims.ts';
import { type Callback, exposureOf } from './exposure.ts';

/** Returns the entry of `roles` with the user's highest role. `isTaken`: the email is bound to another account. Throws FORBIDDEN. */
export function admit(
  rows: Rows,
  options: OidcOptions,
  claimed: User,
  callback: Callback,
  isTaken = false,
): { readonly name: string; readonly grant: RoleGrant } {
  const user = isTaken ? { ...claimed, isEmailVerified: false } : claimed;
  const matching = grantsOf(options).filter((one) => matches(one, user));
  const [grant] = matching
    .filter(({ list }) => list === 'groups' || user.isEmailVerified)
    .toSorted((a, b) => roles.indexOf(b.role) - roles.indexOf(a.role));
  if (grant === undefined) {
    const hint = isTaken
      ? `Another account has logged in with this email first. If that was yours, an admin can run \`orion token revoke --account ${quoted(user.email ?? '')}\`.`
      : matching.length > 0
        ? `Have the provider send email_verified: true, or grant the role to a group in ${oidcSetting}.`
        : hintFor(user);
    throw new OrionError('FORBIDDEN', `You have no role in this cluster. ${describeClaims(claimed)} ${hint}`);
  }
  const exposure = grant.role === 'admin' ? exposureOf(rows, options, callback) : undefined;
  if (exposure !== undefined) throw new OrionError('FORBIDDEN', `${exposure} ${describeClaims(claimed)}`);
  return { name: nameOf(user), grant };
}

const matches = ({ list, key }: RoleGrant, { groups = [], email = '' }: User): boolean =>
  list === 'groups' ? groups.includes(key) : emailKeyOf(key) === emailKeyOf(email);

function describeClaims({ subject, username, email, isEmailVerified, groups = [] }: User): string {
  const address = `the ${isEmailVerified ? 'verified' : 'unverified'} email ${quoted(email ?? '')}`;
  const parts = [
    `the user ${quoted(username ?? subject)}`,
    email === undefined ? 'no email' : address,
    `and ${groups.length === 0 ? 'no groups' : `the groups ${quoted(groups.join(', '))}`}`,
  ];
  return `The provider sent ${parts.join(', ')}.`;
}

function hintFor({ groups, isEmailVerified }: User): string {
  const add = `An admin can add a group${isEmailVerified ? ' or the email' : ''} to \`roles\` in ${oidcSetting}.`;
  return groups === undefined ? `${add} For groups, the provider must send the claim \`groups\`.` : add;
}
