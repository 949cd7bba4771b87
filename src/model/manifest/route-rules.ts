// Validates the host names, paths, addresses and mutually exclusive fields of a route in a manifest.

import { isRaw, type Raw } from '../documents/raw.ts';
import type { RuleIssue } from './service-rules.ts';

const hostPattern = /^(\*\.)?([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$/;

export function hostProblem(host: string): string | undefined {
  if (hostPattern.test(host) && host.length <= 253) return undefined;
  if (host === '*') return 'leave host out for every host';
  const [, inner = ''] = /^(?:[a-z]+:\/\/)?([^/:]+)(?::\d+)?(?:\/.*)?$/i.exec(host) ?? [];
  const meant = inner.toLowerCase().replace(/\.$/, '');
  const form = 'a host is a name, as shop.example.org or *.example.org, without scheme, port and path';
  return hostPattern.test(meant) ? `${form}: write ${meant}` : form;
}

export function pathProblem(path: string): string | undefined {
  const plain = `/${path.replace(/\/?\*+$/, '').replace(/^\/+/, '')}`;
  if (!path.startsWith('/')) return `must begin with a slash: write ${plain}`;
  if (path.endsWith('*')) return `everything below a path belongs to it: write ${plain}`;
  if (/[?#]/.test(path)) return 'must not contain ? or #';
  if (!/^[\w\-.~!$&'()+,;=:@%/]*$/.test(path)) return 'a path is written as in a URL, with %20 for a space';
  if (/\/\/|\/\.{1,2}(\/|$)/.test(path)) return 'path segments must not be empty, . or ..';
  return undefined;
}

export function redirectProblem(url: string): string | undefined {
  if (/^https?:\/\/[^\s/]+/i.test(url) && URL.canParse(url) && !/\s/.test(url)) return undefined;
  return 'a URL with https:// or http://';
}

/** Validates a client address such as `10.0.0.0/8`, `fd00::/8`, or a single IP. */
export function clientAddressProblem(range: string): string | undefined {
  const [, address = '', bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(range) ?? [];
  const parts = address.split('.');
  const isFour = parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && +part <= 255);
  const isSix =
    /^[0-9a-f:.]+$/i.test(address) && address.includes(':') && URL.canParse(`http://[${address}]`);
  if ((isFour || isSix) && Number(bits ?? 0) <= (isFour ? 32 : 128)) return undefined;
  return 'an address, or a range of them, as 10.0.0.0/8 or fd00::/8';
}

/** Fields that need a service behind the route. */
const serviceFields = ['port', 'strip', 'requestHeaders', 'timeoutSeconds', 'sticky', 'compress', 'canary'];

/** Cross-field rules. Paths are relative to the route. */
export function routeIssues(route: Raw): readonly RuleIssue[] {
  const { service, redirect, host, tls, canary } = route;
  const issues: RuleIssue[] = [];
  const add = (field: string | undefined, message: string): void => {
    issues.push({ path: field === undefined ? [] : [field], message });
  };
  if ((service === undefined) === (redirect === undefined))
    add(undefined, 'exactly one of service and redirect is needed');
  if (redirect !== undefined && service === undefined) {
    for (const field of serviceFields)
      if (route[field] !== undefined) add(field, 'only allowed on a route to a service');
  }
  if (tls === 'auto' && host === undefined)
    add('tls', 'a certificate needs a name: add a host, or write the name of a certificate');
  if (tls === 'true' || tls === 'false') add('tls', `write ${tls === 'true' ? 'auto' : 'off'}`);
  if (isRaw(canary) && canary['service'] !== undefined && canary['service'] === service)
    issues.push({ path: ['canary', 'service'], message: 'it is the service of the route: name another one' });
  return issues;
}
