// The user who ran the command, also through `sudo`, and who gets a context with an access token.

import { userInfo } from 'node:os';
import { type Environment, readContexts, writeContexts } from '../connection/context-file.ts';
import { caIn, credentialsFor } from '../connection/credentials.ts';
import { keepAccess } from '../connection/keep-access.ts';
import type { System } from './system.ts';

export interface Caller {
  /** As a part of names in the cluster. */
  readonly name: string;
  readonly env: Environment;
  /** Files that `act` makes belong to the caller. */
  readonly as: <T>(act: () => T) => T;
}

export function callerOf(env: Environment, system: System): Caller {
  const { SUDO_USER: user, SUDO_UID: uid, SUDO_GID: gid } = env;
  if (!system.isRoot || user === undefined || user === 'root') {
    return { name: nameOf(userInfo().username), env, as: (act) => act() };
  }
  const home = system.run('getent', 'passwd', user).split(':')[5] ?? '';
  return {
    name: nameOf(user),
    env: { HOME: home },
    as: (act) => {
      process.setegid?.(Number(gid));
      process.seteuid?.(Number(uid));
      try {
        return act();
      } finally {
        process.seteuid?.(0);
        process.setegid?.(0);
      }
    },
  };
}

const nameOf = (user: string): string =>
  user
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '')
    .slice(0, 30) || 'user';

export interface Access {
  readonly cluster: string;
  readonly peers: readonly string[];
  readonly token: string;
}

/** The tokens of the caller's contexts that have one of these CAs and `peers`. They may have been revoked. */
export function tokensOf(
  { env }: Caller,
  authorities: readonly string[],
  peers: readonly string[],
): readonly string[] {
  const { HOME, XDG_CONFIG_HOME } = env; // without tokens for scripts
  return [...readContexts(env).peers]
    .filter(([, urls]) => urls.some((url) => peers.includes(url)))
    .flatMap(([name]) => credentialsFor(name, { HOME, XDG_CONFIG_HOME }).token ?? [])
    .filter((token) => authorities.includes(caIn(token) ?? ''));
}

/** Makes the cluster the caller's current context, as `orion login` does. Returns the context's name. */
export function addContext(caller: Caller, { cluster, peers, token }: Access): string {
  return caller.as(() => {
    const { peers: known } = readContexts(caller.env);
    let name = cluster;
    // A context with these peers belongs to an earlier cluster on this machine, and is replaced.
    const isOther = (urls: readonly string[] = peers): boolean => !urls.some((url) => peers.includes(url));
    for (let next = 2; isOther(known.get(name)); next += 1) name = `${cluster}-${next}`;
    keepAccess(name, { peers, credentials: { token } }, caller.env);
    return name;
  });
}

/** Puts `url` first in the caller's contexts that have one of `peers`, but lack it. Throws CONFIG_INVALID. */
export function addToContexts(caller: Caller, url: string, peers: readonly string[]): void {
  caller.as(() => {
    const contexts = readContexts(caller.env);
    const changed = new Map(contexts.peers);
    const lacking = [...changed].filter(
      ([, urls]) => !urls.includes(url) && urls.some((one) => peers.includes(one)),
    );
    for (const [name, urls] of lacking) changed.set(name, [url, ...urls]);
    if (lacking.length > 0) writeContexts(caller.env, { ...contexts, peers: changed });
  });
}
