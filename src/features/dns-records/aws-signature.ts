// AWS Signature Version 4, which authenticates requests to Amazon's APIs.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/create-signed-request.html

import { createHash } from 'node:crypto';
import { hmacSha256 } from '../../lib/hash.ts';

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

export interface SignedRequest {
  readonly method: string;
  readonly url: URL;
  /** Names in lower case. All are signed, and `host` with them. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The headers to send, with `x-amz-date` and `authorization`. `at`: milliseconds since 1970. */
export function signedHeaders(
  { method, url, headers, body }: SignedRequest,
  {
    credentials,
    region,
    service,
    at,
  }: {
    readonly credentials: AwsCredentials;
    readonly region: string;
    readonly service: string;
    readonly at: number;
  },
): Readonly<Record<string, string>> {
  const time = new Date(at).toISOString().replace(/[-:]|\.\d+/g, '');
  const sent = { ...headers, 'x-amz-date': time };
  const signed = Object.entries({ ...sent, host: url.host }).toSorted(byName);
  const names = signed.map(([name]) => name).join(';');
  const canonical = [
    method,
    url.pathname.split('/').map(encoded).join('/'),
    [...url.searchParams]
      .map(([name, value]) => [encoded(name), encoded(value)] as const)
      .toSorted(byName)
      .map((pair) => pair.join('='))
      .join('&'),
    ...signed.map(([name, value]) => `${name}:${value.trim().replace(/ +/g, ' ')}`),
    '',
    names,
    sha256(body),
  ].join('\n');
  const day = time.slice(0, 8);
  const scope = `${day}/${region}/${service}/aws4_request`;
  const text = ['AWS4-HMAC-SHA256', time, scope, sha256(canonical)].join('\n');
  const key = [day, region, service, 'aws4_request'].reduce<string | Buffer>(
    (last, part) => hmacSha256(last, part),
    `AWS4${credentials.secretAccessKey}`,
  );
  const signature = hmacSha256(key, text).toString('hex');
  const credential = `${credentials.accessKeyId}/${scope}`;
  const authorization = `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${names}, Signature=${signature}`;
  return { ...sent, authorization };
}

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** By code units, then by the value. */
function byName(a: readonly [string, string], b: readonly [string, string]): number {
  if (a[0] !== b[0]) return a[0] < b[0] ? -1 : 1;
  if (a[1] === b[1]) return 0;
  return a[1] < b[1] ? -1 : 1;
}

/** RFC 3986: everything but letters, digits and `-._~`. */
const encoded = (text: string): string =>
  encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
