// Traefik's middlewares as options of a route.
//
// M1. Only middlewares that are known to grant no access may be dropped. Any other one may be a login, and becomes a guard.
// M2. A redirect is also a way to close a path, such as /admin.

import type { Middlewares } from '../../../model/network/middlewares.ts';
import { protections } from '../../../model/network/stack-facts.ts';
import { type Groups, type Labels, listIn } from './traefik-labels.ts';

export interface Effects {
  readonly options: Record<string, unknown>;
  readonly prefixes: string[];
  /** What may restrict access, and has no equivalent (M1). */
  readonly guards: string[];
  readonly dropped: string[];
}

export interface Definitions {
  /** Such as `docker`. A name without a provider is one of its own. */
  readonly provider: string;
  /** Those of that provider. */
  readonly own: Groups;
  /** For the others, by their full names in lower case. */
  readonly shared: ReadonlyMap<string, Middlewares[string]>;
}

interface Context extends Definitions {
  /** May throw. */
  readonly spend: (cost: { readonly values: number; readonly chars: number }) => void;
  /** Undefined unless the settings are those of a `forwardauth` with an exact equivalent. */
  readonly forwardAuthOf: (settings: Labels) => object | undefined;
}

/** Adds the effects of the middlewares `names`, in their order. */
export function addMiddlewares(effects: Effects, names: readonly string[], context: Context): void {
  const { provider, own, shared, spend, forwardAuthOf } = context;
  const seen = new Set<string>();
  const pending = names.toReversed();
  for (let middleware = pending.pop(); middleware !== undefined; middleware = pending.pop()) {
    const [name = '', from = provider] = middleware
      .toLowerCase()
      .replace(/@swarm$/, '@docker')
      .split('@');
    const fullName = `${name}@${from}`;
    if (seen.has(fullName)) continue;
    seen.add(fullName);
    const settings = (from === provider && own.get(name)) || new Map<string, string>();
    // Many routers may share a middleware, or a chain of them.
    for (const [key, value] of settings)
      spend({ values: 1 + listIn(value).length, chars: middleware.length + key.length + value.length });
    const forwardAuth = forwardAuthOf(settings);
    const options = forwardAuth === undefined ? undefined : { forwardAuth };
    if (settings.size === 0) addOptions(effects, middleware, shared.get(fullName));
    else if (options !== undefined && isUnchanged(effects)) addOptions(effects, middleware, options);
    else {
      for (const [key, value] of settings) {
        if (key === 'chain.middlewares') for (const next of listIn(value).toReversed()) pending.push(next);
        else if (key === 'redirectregex.regex' && namesPath(value))
          effects.guards.push(`the middleware ${middleware} (redirectregex)`); // M2
        else addSetting(effects, middleware, key, value);
      }
    }
  }
}

const namesPath = (regex: string): boolean =>
  !regex.includes('well-known') && /\/[(?:]*\w/.test(regex.replace(/:(?:\\?\/){2}/, ''));

/** A route asks one login server, about the unchanged request. */
const isUnchanged = ({ options, prefixes }: Effects): boolean =>
  prefixes.length === 0 && !('forwardAuth' in options || 'requestHeaders' in options);

function addOptions(effects: Effects, middleware: string, added: object | undefined): void {
  const { options, guards } = effects;
  if (added === undefined) return void guards.push(`the middleware ${middleware}`);
  if ('forwardAuth' in added && !isUnchanged(effects))
    guards.push(`the middleware ${middleware} (forwardAuth)`);
  for (const [key, value] of Object.entries(added)) {
    const before = options[key];
    if (
      protections.some((one) => one === key) &&
      before !== undefined &&
      JSON.stringify(before) !== JSON.stringify(value)
    )
      guards.push(`the middleware ${middleware} (${key})`);
    else options[key] = /headers$/i.test(key) ? Object.assign({}, before, value) : value;
  }
}

const harmless =
  /^(?:buffering|circuitbreaker|compress|contenttype|errors|headers|inflightreq|ratelimit|redirectregex|redirectscheme|retry|stripprefix)(?:\.|$)/;

function addSetting(
  { options, prefixes, guards, dropped }: Effects,
  middleware: string,
  key: string,
  value: string,
): void {
  const [, side, header] = /^headers\.custom(request|response)headers\.(.+)$/.exec(key) ?? [];
  if (/^ip(?:allow|white)list\.sourcerange$/.test(key) && !('allow' in options) && listIn(value).length > 0)
    options['allow'] = listIn(value);
  else if (key === 'stripprefix.prefixes')
    for (const prefix of listIn(value)) prefixes.push(prefix.replace(/\/$/, ''));
  else if (key === 'redirectscheme.scheme' && value === 'https') options['tls'] = 'auto';
  else if (key === 'compress') options['compress'] = value !== 'false';
  else if (key === 'buffering.maxrequestbodybytes' && Number(value) > 0) options['bodyMax'] = Number(value);
  else if (header !== undefined && value !== '') {
    const field = side === 'request' ? 'requestHeaders' : 'headers';
    options[field] = Object.assign(options[field] ?? {}, { [header]: value });
  } else if (harmless.test(key)) dropped.push(`${middleware}.${key}`);
  else guards.push(`the middleware ${middleware} (${key.split('.')[0]})`);
}
