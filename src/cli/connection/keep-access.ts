// Stores a context with its credentials, and makes it the current one.

import { type Environment, readContexts, writeContexts } from './context-file.ts';
import { keepCredentials, type UserCredentials } from './credentials.ts';

/** Throws CONFIG_INVALID. */
export function keepAccess(
  context: string,
  { peers, credentials }: { readonly peers: readonly string[]; readonly credentials: UserCredentials },
  env: Environment,
): void {
  const contexts = readContexts(env);
  keepCredentials(context, credentials, env);
  writeContexts(env, { current: context, peers: new Map([...contexts.peers, [context, peers]]) });
}
