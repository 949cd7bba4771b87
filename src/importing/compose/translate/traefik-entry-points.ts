// Decides which restrictions a router has from Traefik's entry points. Labels name these, but only Traefik's own configuration says
// at which address one listens, and which middlewares and redirections it has.
//
// E1. An entry point is known if an admin has defined it, as the middleware `NAME@entrypoint`.
// E2. A router needs one known entry point. Without one, it gets no route while there is a Traefik.
// E3. If there is none, but the file was written for one, the route serves only private clients.
// E4. A route that the app has already may stay as open as it is.

import { defaultEntryPoint, entryPointKey, type Middlewares } from '../../../model/network/middlewares.ts';
import { middlewaresSetting } from '../../../model/network/setting-names.ts';
import { type App, type Member } from './app.ts';
import { nodesWith, sharedNetworksOf } from './shared-networks.ts';
import { isSecure, isWeb } from './traefik-labels.ts';

/** The options of middlewares and entry points, by their full names in lower case. */
export type Shared = ReadonlyMap<string, Middlewares[string]>;

/** What a router without a known entry point was behind. */
export type Front =
  /** `where` completes "a Traefik". */
  | { readonly kind: 'unread'; readonly where: string }
  /** `isExpected`: the container is on a network of another project. */
  | { readonly kind: 'none'; readonly isExpected: boolean };

export type Entry =
  /** `key`: the definition that applies, if any. */
  | { readonly kind: 'known'; readonly key: string | undefined; readonly isSecure: boolean }
  /** E2, E3. `doubt` says what orion lacks, and `hint` how to supply it. */
  | {
      readonly kind: 'closed' | 'private';
      readonly isSecure: boolean;
      readonly doubt: string;
      readonly hint: string;
      /** An existing route may stay as it is (E4). */
      readonly mayStay: boolean;
    };

/** For a container that no listed proxy serves. */
export function frontOf(member: Member, app: App): Front {
  const networks = sharedNetworksOf(member, app);
  const existing = networks.find((one) => nodesWith(app, one).length > 0);
  const name = app.cluster?.localTraefik ?? app.cluster?.stacks?.traefiks?.[0];
  const where = name === undefined ? existing && `on the network ${existing.name}` : `such as ${name}`;
  return where === undefined
    ? { kind: 'none', isExpected: networks.some(({ kind }) => kind === 'external') }
    : { kind: 'unread', where };
}

/** `names`: the entry points of a router. It has the default ones if it names none. */
export function entryOf(names: readonly string[], front: Front, shared: Shared): Entry {
  const wanted = names.length === 0 ? [defaultEntryPoint] : names.filter((one) => one !== defaultEntryPoint);
  const restrictionsOf = (name: string): number =>
    Object.keys({ ...shared.get(entryPointKey(name)), ...(isSecure(name) && { tls: 'auto' }) }).length;
  // The site was as open as the most open of them.
  const [known] = wanted
    .filter((name) => shared.has(entryPointKey(name)))
    .sort((a, b) => restrictionsOf(a) - restrictionsOf(b));
  if (known !== undefined) return { kind: 'known', key: entryPointKey(known), isSecure: isSecure(known) };
  const usual = names.filter((one) => isWeb(one) || isSecure(one));
  const isUsual = names.length === 0 || usual.length > 0;
  const isOnlySecure = usual.length > 0 && usual.every(isSecure);
  const isOpen = front.kind === 'none' && !front.isExpected && names.length === 0;
  if (isUsual && isOpen) return { kind: 'known', key: undefined, isSecure: isOnlySecure };
  const subject = names.length === 0 ? 'the default entry point' : `the entry point ${names.join(', ')}`;
  return {
    kind: isUsual && front.kind === 'none' ? 'private' : 'closed',
    isSecure: isOnlySecure,
    doubt: front.kind === 'unread' ? `${subject} of a Traefik ${front.where}` : subject,
    hint: `add "${entryPointKey(usual.find(isSecure) ?? wanted[0] ?? defaultEntryPoint)}: {}" to the setting ${middlewaresSetting}`,
    mayStay: isUsual,
  };
}
