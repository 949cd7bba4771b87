// Binds each email in `orion-oidc` to the first account of the provider that logs in with it. Users can often edit their email, and a
// provider may tell apart two spellings that are one address here. Only the subject identifies an account.

/** The part of `orion-oidc` that matters here. */
interface OidcOptions {
  readonly issuer: string;
  readonly clientId: string;
  readonly roles: { readonly emails: object };
}

interface Account {
  /** See {@link emailKeyOf}. */
  readonly email: string;
  /** See {@link subjectScopeOf}. */
  readonly scope: string;
  readonly subject: string;
  /** At its first login, for an admin to recognise it. */
  readonly username?: string | undefined;
}

export interface AccountRow extends Account {
  readonly kind: 'Account';
  readonly boundMs: number;
}

export type AccountCommand =
  /** It changes nothing if the email is bound already. */
  | { readonly kind: 'account.bind'; readonly account: Account }
  | { readonly kind: 'account.unbind'; readonly email: string };

/** `toLowerCase` alone would turn the Kelvin sign into the `k` of another address. */
export const emailKeyOf = (email: string): string => email.replaceAll(/[A-Z]/g, (one) => one.toLowerCase());

/** A subject has its meaning only at one provider, which may give each client other ones. */
export const subjectScopeOf = ({ issuer, clientId }: OidcOptions): string => `${issuer} ${clientId}`;

/** The emails that have a role, as keys. */
export const grantedEmailsOf = ({ roles }: OidcOptions): ReadonlySet<string> =>
  new Set(Object.keys(roles.emails).map(emailKeyOf));

/** The account of the current provider that has `email`. */
export function boundAccount(
  security: { account(email: string): AccountRow | undefined },
  options: OidcOptions,
  email: string,
): AccountRow | undefined {
  const row = security.account(emailKeyOf(email));
  return row?.scope === subjectScopeOf(options) ? row : undefined;
}
