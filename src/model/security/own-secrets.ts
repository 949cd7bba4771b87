// Reserved secret names for the cluster's own keys. Users cannot use these names, and agents never receive these
// secrets.

/** The account with a public CA (src/features/certificates/controller.ts). */
export const accountSecret = 'acme/account';

/** The CAs that sign certificates for local names (src/features/certificates/local-cas.ts). */
export const localCasSecret = 'authorities/local';

/** The key with which a member opens the link to its hub (src/features/federation/). */
export const linkKeySecret = 'federation/key';
