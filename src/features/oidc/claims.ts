// Reads a user from the claims of a provider. Providers differ in where they send a claim, and the user may have chosen its value.

import { oidcUserPrefix } from '../../model/security/oidc-options.ts';
import { oidcLimits } from './limits.ts';

export interface User {
  readonly subject: string;
  readonly username: string | undefined;
  readonly email: string | undefined;
  readonly isEmailVerified: boolean;
  /** Undefined without the claim. */
  readonly groups: readonly string[] | undefined;
}

type Claims = Readonly<Record<string, unknown>>;

export function userOf(idToken: Claims & { readonly sub: string }, userinfo: Claims): User {
  const claims: Claims = { ...idToken, ...userinfo };
  const email = claims['email'];
  // `email_verified` holds only for the address that came with it. Gitea sends it only in the ID token.
  const [isVerified] = [userinfo, idToken].flatMap((one) =>
    one['email'] === email ? (one['email_verified'] ?? []) : [],
  );
  const groups = claims['groups'] ?? undefined;
  return {
    subject: idToken.sub,
    username: textOf(claims['preferred_username']),
    email: textOf(email),
    isEmailVerified: isVerified === true || isVerified === 'true', // Cognito sends a string.
    groups: groups === undefined ? undefined : [groups].flat().flatMap((one) => textOf(one) ?? []),
  };
}

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value !== '' ? value : undefined;

/** The name in the audit and in events: printable ASCII without spaces. It has an `@` only if it is a verified email. */
export function nameOf({ subject, username, email, isEmailVerified }: User): string {
  const name =
    isEmailVerified && email !== undefined
      ? escaped(email, /[^\w.+@-]/gu)
      : escaped(username ?? subject, /[^\w.-]/gu);
  return (oidcUserPrefix + name).slice(0, oidcLimits.nameCharsMax);
}

const escaped = (text: string, others: RegExp): string =>
  text.replaceAll(others, (one) => Buffer.from(one).toString('hex').replaceAll(/../g, '%$&'));

/** A text of the provider, for a message. */
export function quoted(text: string): string {
  const plain = text.replaceAll(/\p{C}+/gu, ' ');
  return plain.length > oidcLimits.quotedCharsMax ? `${plain.slice(0, oidcLimits.quotedCharsMax)}…` : plain;
}
