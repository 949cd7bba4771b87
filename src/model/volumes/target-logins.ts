// The credentials that each kind of repository needs, for `orion target add` and the dashboard. Loads without zod.

/** By the prefix of a repository: restic's variables, and their labels. The last one is the secret. */
const logins = new Map<string | undefined, Readonly<Record<string, string>>>([
  ['s3', { AWS_ACCESS_KEY_ID: 'Access key ID', AWS_SECRET_ACCESS_KEY: 'Secret access key' }],
  ['b2', { B2_ACCOUNT_ID: 'Key ID', B2_ACCOUNT_KEY: 'Application key' }],
  ['azure', { AZURE_ACCOUNT_NAME: 'Account name', AZURE_ACCOUNT_KEY: 'Account key' }],
  ['gs', { GOOGLE_PROJECT_ID: 'Project ID', GOOGLE_ACCESS_TOKEN: 'Access token' }],
  ['rest', { RESTIC_REST_USERNAME: 'Server user', RESTIC_REST_PASSWORD: 'Server password' }],
  [
    'swift',
    {
      OS_AUTH_URL: 'Authentication URL',
      OS_APPLICATION_CREDENTIAL_ID: 'Credential ID',
      OS_APPLICATION_CREDENTIAL_SECRET: 'Credential secret',
    },
  ],
]);

export const loginFieldsOf = (repository: string): readonly (readonly [variable: string, label: string])[] =>
  Object.entries(logins.get(repository.split(':')[0]) ?? {});

/** A REST server may be open to all. */
export const isLoginOptional = (repository: string): boolean => repository.startsWith('rest:');

/** The manifest that owns what is set up without one. */
export const setupOwner = 'cluster-setup';
