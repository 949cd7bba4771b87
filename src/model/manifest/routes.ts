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
  const { path, headers, requestHeaders, allow, forwardAuth } = written;
  const fields: Record<string, unknown> = {
    ...written,
    path: path.replace(/(?<=.)\/$/, ''),
    headers: filled(headers),
    requestHeaders: filled(requestHeaders),
    allow: allow?.length === 0 ? undefined : allow,
    forwardAuth:
      forwardAuth && withoutDefaults({ ...forwardAuth, copyHeaders: filled(forwardAuth.copyHeaders) }),
  };
  const spec = withoutDefaults(fields) as RouteSpec;
  return { name: name ?? nameOfRoute(spec), spec };
}

/** `verify` is the only flag that is on by default. */
const withoutDefaults = (fields: object): object =>
  Object.fromEntries(
    Object.entries(fields).filter(([field, value]) => value !== undefined && value !== (field === 'verify')),
  );

const filled = <T extends object>(map: T | undefined): T | undefined =>
  map === undefined || Object.keys(map).length === 0 ? undefined : map;

/** As a manifest has it: the name only where it does not follow from the others. */
export const writtenRoute = ({ name, spec }: ManifestRoute): object =>
  name === nameOfRoute(spec) ? spec : { name, ...spec };

/** Fields that hold either a text, which contains `mark`, or the path of a file with it. */
export const routeFileFields = [
  { within: undefined, field: 'errorPage', format: 'HTML', mark: '<' },
  { within: undefined, field: 'ca', format: 'PEM', mark: '-----BEGIN' },
  { within: 'forwardAuth', field: 'ca', format: 'PEM', mark: '-----BEGIN' },
] as const;

/** Replaces the paths of error pages and CAs with their texts. `readFile` throws an OrionError for a file that it cannot read. */
export function resolveRouteFiles(
  document: SourceDocument,
  readFile: ((path: string) => string) | undefined,
): readonly Issue[] {
  return routesOf(document.value).flatMap((route, at) =>
    routeFileFields.flatMap(({ within, field, format, mark }) => {
      const owner = within !== undefined && isRaw(route) ? route[within] : route;
      const file = isRaw(owner) ? owner[field] : undefined;
      if (typeof file !== 'string' || file.includes(mark)) return [];
      const path = ['spec', 'routes', at, within, field].filter((key) => key !== undefined);
      const reject = (message: string): readonly Issue[] => [issueAt(document, path, message)];
      if (readFile === undefined)
        return reject(`${format} is expected here: only the command line reads files`);
      try {
        const text = readFile(file);
        if (!text.includes(mark)) return reject(`the file ${file} holds no ${format}`);
        Object.assign(owner as object, { [field]: text });
        return [];
      } catch (error) {
        if (isOrionError(error)) return reject(error.message);
        throw error;
      }
    }),
  );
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
  forwardAuth: (auth, at) => object(auth, at, { service: text, port: text, copyHeaders: asList }),
  models: (models) => (models === '*' ? models : asList(models)),
  allow: asList,
  timeoutSeconds: whole,
  canary: (canary, at) => object(canary, at, { service: text, percent: whole }),
});

const asList = (value: unknown): unknown => (typeof value === 'string' ? [value] : value);

/** Names of hosts are the same in upper case. */
const lowerCase = (host: unknown): unknown => (typeof host === 'string' ? host.toLowerCase() : host);
