// Converts `spec.routes` of a manifest to the form that commands carry, and back.

import { isOrionError, type Issue } from '../../lib/errors.ts';
import type { ManifestRoute } from '../command.ts';
import type { SourceDocument } from '../documents/document.ts';
import { isRaw } from '../documents/raw.ts';
import { nameOfRoute } from '../network/route-names.ts';
import type { RouteSpec } from '../network/route-schema.ts';
import type { FormTools } from './hooks.ts';
import type { WrittenRoute } from './route-schema.ts';
import { issueAt, routesOf } from './rules.ts';

/** Fields at their defaults are not stored. */
export function storedRoute({ name, ...written }: WrittenRoute): ManifestRoute {
  const { path, headers, requestHeaders, allow } = written;
  const fields: Record<string, unknown> = {
    ...written,
    path: path.replace(/(?<=.)\/$/, ''),
    headers: filled(headers),
    requestHeaders: filled(requestHeaders),
    allow: allow?.length === 0 ? undefined : allow,
  };
  const own = Object.entries(fields).filter(([, value]) => value !== undefined && value !== false);
  const spec = Object.fromEntries(own) as RouteSpec;
  return { name: name ?? nameOfRoute(spec), spec };
}

const filled = <T extends object>(map: T | undefined): T | undefined =>
  map === undefined || Object.keys(map).length === 0 ? undefined : map;

/** As a manifest has it: the name only where it does not follow from the others. */
export const writtenRoute = ({ name, spec }: ManifestRoute): object =>
  name === nameOfRoute(spec) ? spec : { name, ...spec };

/** Puts the text of each error page in the place of its file. `readPage` throws an OrionError for one that it cannot read. */
export function resolvePages(
  document: SourceDocument,
  readPage: ((path: string) => string) | undefined,
): readonly Issue[] {
  return routesOf(document.value).flatMap((route, at) => {
    const page = isRaw(route) ? route['errorPage'] : undefined;
    if (typeof page !== 'string' || page.includes('<')) return [];
    const reject = (message: string): readonly Issue[] => [
      issueAt(document, ['spec', 'routes', at, 'errorPage'], message),
    ];
    if (readPage === undefined) return reject('HTML is expected here: only the command line reads files');
    try {
      const text = readPage(page);
      if (!text.includes('<')) return reject(`the file ${page} holds no HTML`);
      Object.assign(route as object, { errorPage: text });
      return [];
    } catch (error) {
      if (isOrionError(error)) return reject(error.message);
      throw error;
    }
  });
}

/** Short forms of a route. */
export const routeForms = ({
  text,
  whole,
  pairs,
  object,
}: FormTools): Readonly<Record<string, FormTools['text']>> => ({
  name: text,
  host: (host, at) => lowerCase(text(host, at)),
  path: text,
  service: text,
  port: text,
  tls: text,
  auth: text,
  headers: pairs,
  requestHeaders: pairs,
  allow: (allow) => (typeof allow === 'string' ? [allow] : allow),
  timeoutSeconds: whole,
  canary: (canary, at) => object(canary, at, { service: text, percent: whole }),
});

/** Names of hosts are the same in upper case. */
const lowerCase = (host: unknown): unknown => (typeof host === 'string' ? host.toLowerCase() : host);
