// A command's connection to a cluster.
//
// A1. Each command updates its context with the peers that the cluster reports, the peer that responded and the
//     shared address. A failure to write the file does not fail the command.

import type { ConnectionOptions } from '../../client/connection.ts';
import type { OrionClient } from '../../client/index.ts';
import { isOrionError, messageOf } from '../../lib/errors.ts';
import { unknownCa } from '../../model/security/security.ts';
import { readContexts, writeContexts } from './context-file.ts';
import { claimIn, replaceToken } from './credentials.ts';
import { findPeers, type Found, type Wanted } from './find-peers.ts';
import { openClient } from './open-client.ts';

export class ClusterAccess {
  readonly #env: Wanted['env'];
  readonly #found: Found;
  readonly #options: Omit<ConnectionOptions, 'peers'>;
  readonly #members = new Map<string, OrionClient>();
  readonly client: OrionClient;

  /** Throws what {@link findPeers} throws. */
  constructor(wanted: Wanted, options: Pick<ConnectionOptions, 'startedMs' | 'userAgent'> = {}) {
    this.#env = wanted.env;
    this.#found = findPeers(wanted);
    this.#options = { ...this.#found.credentials, ...options };
    this.client = openClient(this.#found.peers, this.#options);
  }

  /** The client for a member of this cluster's federation, or else {@link client}. */
  clientOf(member: string | undefined): OrionClient {
    if (member === undefined) return this.client;
    const client =
      this.#members.get(member) ?? openClient(this.client.peers, { ...this.#options, cluster: member });
    this.#members.set(member, client);
    return client;
  }

  /** The context that the cluster was found by. */
  get context(): string | undefined {
    return this.#found.context;
  }

  /** Whether the user keeps access once the cluster requires tokens. */
  get hasToken(): boolean {
    return this.#found.credentials.token !== undefined;
  }

  /** The name in the token in use. */
  get tokenName(): string | undefined {
    return claimIn(this.#found.credentials.token, 'sub');
  }

  /** Stores the successor of the token in use. Returns the contexts that have it now. Throws CONFIG_INVALID. */
  replaceToken(after: string): readonly string[] {
    const { token: before } = this.#found.credentials;
    return before === undefined ? [] : replaceToken({ before, after }, this.#env);
  }

  /** A hint for when no peer of a context or an `orion dev` responds. */
  advise(error: unknown): string | undefined {
    const { context, devDirectory } = this.#found;
    if (!isOrionError(error, 'UNREACHABLE')) return undefined;
    if (messageOf(error).includes(unknownCa))
      return 'The token is for another cluster, or `orion cert rotate --finish` has revoked it: log in with a new one (orion login URL)';
    if (devDirectory !== undefined)
      return `This is the cluster of orion dev in ${devDirectory}: start it again, or name another one with --context`;
    if (this.#found.isDefault === true && !this.hasToken)
      return 'You are not logged in to a cluster: orion login URL';
    if (context === undefined) return undefined;
    return `If all peers have new addresses, name one of them: orion context add ${context} ${this.hasToken ? 'https' : 'http'}://ADDRESS:6060 --replace`;
  }

  /** Runs after the command (A1). Returns a warning if the update failed. */
  refresh(): string | undefined {
    const { context } = this.#found;
    const { clusterPeers, sharedUrl = [] } = this.client;
    const reported = [...new Set([clusterPeers, sharedUrl].flat())];
    if (context === undefined || reported.length === 0) return undefined;
    try {
      const contexts = readContexts(this.#env);
      const known = contexts.peers.get(context);
      if (known === undefined || known.toSorted().join(' ') === reported.toSorted().join(' '))
        return undefined;
      writeContexts(this.#env, { ...contexts, peers: new Map([...contexts.peers, [context, reported]]) });
      return undefined;
    } catch (error) {
      return `the peers of context ${context} could not be updated: ${messageOf(error)}`;
    }
  }
}
