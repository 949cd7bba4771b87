// Reserved secret names for the cluster's own keys. Users cannot use these names, and agents never receive these
// secrets.

/** The account with a public certificate authority (src/features/certificates/controller.ts). */
export const accountSecret = 'acme/account';

/** The authorities that sign certificates for local names (src/features/certificates/local-cas.ts). */
export const localCasSecret = 'authorities/local';
