// Names routes by their host and path.

import { fnv1a } from '../../lib/fnv.ts';
import type { RouteSpec } from './route-schema.ts';

type Place = Pick<RouteSpec, 'host' | 'path'>;

/** `shop.example.org/api`; `*` for every host. */
export const placeOfRoute = ({ host = '*', path }: Place): string => `${host}${path}`;

const nameCharsMax = 63;

/**
 * The default name of a route: `shop-example-org-api` for shop.example.org/api, `any` for every host. To make
 * collisions rare, a literal `-` is doubled, and a name that is too long or loses part of the host or path
 * ends with a digest.
 */
export function nameOfRoute(place: Place): string {
  const host = (place.host ?? 'any').replace(/^\*/, 'wildcard');
  const text = `${host}${place.path}`;
  const name = text
    .toLowerCase()
    .replaceAll('-', '--')
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .replaceAll(/^-+|-+$/g, '');
  if (name.length <= nameCharsMax && /^[a-z0-9-]+(\.[a-z0-9-]+)*(\/[a-z0-9-]+)*\/?$/.test(text)) return name;
  const digest = fnv1a(placeOfRoute(place)).toString(36);
  return `${name.slice(0, nameCharsMax - 1 - digest.length).replace(/-+$/, '')}-${digest}`;
}

/** Whether a certificate for `covered` is valid for `host`. `*` matches one label. */
export const coversHost = (covered: string, host: string): boolean =>
  covered === host || (covered.startsWith('*.') && covered.slice(1) === host.replace(/^[^.]+/, ''));
