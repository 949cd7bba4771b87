// Addresses a member of a federation, whose API every peer of the hub serves under a prefix.

import { OrionError } from '../lib/errors.ts';
import type { Http } from '../lib/http.ts';
import { namePattern } from '../model/names.ts';

/** Empty without a member. Throws USAGE for a name such as `..`, which would lead to the hub's own API. */
export function memberPrefix(member: string | undefined): string {
  if (member === undefined) return '';
  if (!namePattern.test(member)) throw notMember(member);
  return `/clusters/${member}`;
}

export const withPrefix = (http: Http, prefix: string): Http => ({
  text: (endpoint, request) => http.text(endpoint, { ...request, path: prefix + request.path }),
  stream: (endpoint, request) => http.stream(endpoint, { ...request, path: prefix + request.path }),
});

/** Not NOT_FOUND, which callers take for an absent object. */
export const notMember = (name: string): OrionError =>
  new OrionError('USAGE', `The hub has no member "${name}": see orion get clusters.`);
