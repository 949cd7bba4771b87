// The names of the cluster's own keys. They are sealed like secrets, but have no Secret object, and their names have a slash, which
// no name of a user has. Only `KeptTexts` opens them; proxies get those of certificates, and agents those of
// mounted files (U3 of secret-uses.ts).

import { namePattern } from '../names.ts';

/** The account with a public CA (src/features/certificates/controller.ts). */
export const accountSecret = 'acme/account';

/** The CAs that sign certificates for local names (src/features/certificates/local-cas.ts). */
export const localCasSecret = 'authorities/local';

/** The key with which a member opens the link to its hub (src/features/federation/). */
export const linkKeySecret = 'federation/key';

/** The private key of a certificate for routes. */
export const certificateSecret = (certificate: string): string => `certificate/${certificate}`;

/** The key of an archive of mounted files, by its id. */
export const fileKeySecret = (key: string): string => `files/${key}`;

export const isFileKeySecret = (name: string): boolean => name.startsWith(fileKeySecret(''));

const earlierPrefix = 'earlier/';

/** A version of a user's secret that an import has replaced, and that a revision keeps. */
export const earlierSecret = (name: string, version: string): string => `${earlierPrefix}${name}/${version}`;

export const isEarlierSecret = (name: string): boolean => name.startsWith(earlierPrefix);

/** The name with which a stored secret was sealed. */
export const sealedNameOf = (name: string): string =>
  isEarlierSecret(name) ? (name.split('/')[1] ?? '') : name;

export type OwnKey = typeof accountSecret | typeof localCasSecret | typeof linkKeySecret;

/** Whether `name` is outside the names of users' secrets. This also covers keys that later releases add. */
export const isOwnName = (name: string): boolean => !namePattern.test(name);
