// The variables that a target's secret of credentials may set for restic.
//
// Only listed names pass. Others, such as RESTIC_PASSWORD_COMMAND, LD_PRELOAD or AWS_PROFILE, make restic run programs or read files.

export const credentialNames: readonly string[] = [
  'AWS_ACCESS_KEY_ID',
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AWS_DEFAULT_REGION',
  'AWS_REGION',
  'AZURE_ACCOUNT_NAME',
  'AZURE_ACCOUNT_KEY',
  'AZURE_ACCOUNT_SAS',
  'AZURE_ENDPOINT_SUFFIX',
  'B2_ACCOUNT_ID',
  'B2_ACCOUNT_KEY',
  'GOOGLE_PROJECT_ID',
  'GOOGLE_ACCESS_TOKEN',
  'OS_AUTH_URL',
  'OS_REGION_NAME',
  'OS_APPLICATION_CREDENTIAL_ID',
  'OS_APPLICATION_CREDENTIAL_SECRET',
  'RESTIC_REST_USERNAME',
  'RESTIC_REST_PASSWORD',
];

/** Parses lines NAME=VALUE. Its errors name lines by number, because any part of a line may be secret. */
export function parseCredentials(secret: string, text: string): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [at, line] of text.split('\n').entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [, name = '', , value = ''] =
      /^(?:export\s+)?(\w+)\s*=\s*(["']?)([^\0]*)\2$/.exec(line.trim()) ?? [];
    if (!credentialNames.includes(name))
      throw new Error(
        `line ${at + 1} of the secret "${secret}" must be NAME=VALUE with one of ${credentialNames.join(', ')}`,
      );
    variables[name] = value;
  }
  return variables;
}

/** Before 0.16, restic takes the credentials of a REST server only from its URL. */
export function withRestCredentials(
  location: string,
  variables: Readonly<Record<string, string | undefined>>,
): string {
  const { RESTIC_REST_USERNAME: user, RESTIC_REST_PASSWORD: password = '' } = variables;
  if (user === undefined) return location;
  const userInfo = `${encodeURIComponent(user)}:${encodeURIComponent(password)}@`;
  return location.replace(/^rest:https?:\/\//, (start) => `${start}${userInfo}`);
}
