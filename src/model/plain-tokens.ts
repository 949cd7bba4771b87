// Finds the servers to which the token of a repository would go unencrypted. That needs the user's consent.

import { isLoopback } from '../lib/address.ts';
import { serviceZone } from './network/service-address.ts';

export interface TokenUse {
  readonly url: string;
  /** Absent without a token. */
  readonly credentials?: string | undefined;
  readonly forge?: string | undefined;
  readonly forgeUrl?: string | undefined;
}

/** The proxy encrypts the way to a service. Agents verify that its name leads there (agent/git/access.ts). */
export const isServiceHost = (host: string): boolean => host.toLowerCase().endsWith(`.${serviceZone}`);

/** Such as `http://nas.lan:3000`. Undefined unless `url` leaves this machine as plain HTTP. */
export function plainOriginOf(url: string): string | undefined {
  const [origin, host = ''] = /^http:\/\/(?:[^/]*@)?(\[[^\]]*\]|[^/:]*)[^/]*/i.exec(url) ?? [];
  const isLocal = isLoopback(host.toLowerCase().replaceAll(/[[\]]/g, '')) || isServiceHost(host);
  return isLocal ? undefined : origin?.replace(/\/\/.*@/, '//').toLowerCase();
}

/** What the user must agree to. Undefined if nothing, or only what `before` does already. */
export function plainTokenWarning(use: TokenUse, before?: TokenUse): string | undefined {
  const known = before !== undefined && before.credentials === use.credentials ? originsOf(before) : [];
  const added = [...new Set(originsOf(use))].filter((one) => !known.includes(one));
  return added.length === 0 ? undefined : `the token goes unencrypted to ${added.join(' and ')}`;
}

const originsOf = ({ url, credentials, forge, forgeUrl = '' }: TokenUse): readonly string[] =>
  credentials === undefined
    ? []
    : [url, forge === 'none' ? '' : forgeUrl].flatMap((one) => plainOriginOf(one) ?? []);
