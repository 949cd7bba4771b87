// Names under which keys of the cluster itself are among its secrets. No secret of a user has such a name, and no agent gets one of these.

/** The account with a public certificate authority (src/features/certificates/controller.ts). */
export const accountSecret = 'acme/account';

/** The authorities that sign certificates for local names (src/features/certificates/local-cas.ts). */
export const localCasSecret = 'authorities/local';
