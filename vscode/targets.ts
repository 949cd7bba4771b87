// The clusters that the user can reach, and how the client and the CLI address each of them.
//
// ORION_TOKEN and ORION_CA apply only to ORION_PEERS. The extension watches every context, and must not send one cluster's
// token to the others.

import { basename, join } from 'node:path';
import { type Environment, readContexts } from '../src/cli/connection/context-file.ts';
import { defaultDevDirectory, findPeers } from '../src/cli/connection/find-peers.ts';
import { readDevState } from '../src/cli/dev/dev-state.ts';
import type { ConnectionOptions } from '../src/client/connection.ts';

export interface Target {
  /** Unique, and stable across restarts. */
  readonly id: string;
  readonly name: string;
  readonly source:
    | { readonly kind: 'environment' | 'dev'; readonly peers: string }
    | { readonly kind: 'context'; readonly context: string };
  /** A member of the federation whose hub is `source`. */
  readonly member?: string;
}

export interface Targets {
  readonly all: readonly Target[];
  /** The one that the CLI would use. */
  readonly preferred: Target | undefined;
}

/** `directories` may have an `orion dev`. Throws CONFIG_INVALID. */
export function findTargets(env: Environment, directories: readonly string[]): Targets {
  const local: Target[] = [];
  if (env['ORION_PEERS']) {
    const peers = env['ORION_PEERS'];
    local.push({ id: 'environment', name: 'ORION_PEERS', source: { kind: 'environment', peers } });
  }
  for (const directory of directories) {
    const dev = readDevState(join(directory, defaultDevDirectory));
    if (dev === undefined) continue;
    const peers = dev.peers.map(({ api }) => api).join(',');
    local.push({
      id: `dev:${directory}`,
      name: `dev (${basename(directory)})`,
      source: { kind: 'dev', peers },
    });
  }
  const { peers, current } = readContexts(env);
  const contexts = [...peers.keys()].map((context): Target => ({
    id: `context:${context}`,
    name: context,
    source: { kind: 'context', context },
  }));
  return {
    all: [...local, ...contexts],
    preferred: local[0] ?? contexts.find(({ name }) => name === current),
  };
}

export const memberOf = (hub: Target, member: string): Target => ({
  id: `${hub.id}\n${member}`,
  name: `${hub.name}/${member}`,
  source: hub.source,
  member,
});

/** The inverse of `id`. Undefined if the cluster, or its hub, is not among `all`. */
export function targetById(all: readonly Target[], id: string): Target | undefined {
  const [hubId, member] = id.split('\n');
  const hub = all.find((target) => target.id === hubId);
  return hub === undefined || member === undefined ? hub : memberOf(hub, member);
}

export const flagsOf = ({ source, member }: Target): readonly string[] => [
  source.kind === 'context' ? `--context=${source.context}` : `--peers=${source.peers}`,
  ...(member === undefined ? [] : [`--cluster=${member}`]),
];

/** Overrides for the environment. An empty variable counts as unset. */
export const variablesOf = ({ source }: Target): Record<string, string> =>
  source.kind === 'environment' ? {} : { ORION_TOKEN: '', ORION_CA: '' };

/** Reads the current addresses and credentials. Throws USAGE or CONFIG_INVALID. */
export function connectionOf(target: Target): ConnectionOptions {
  const env = { ...process.env, ...variablesOf(target) };
  const { peers, credentials } = findPeers({ peers: undefined, context: undefined, ...target.source, env });
  return { peers, ...credentials, cluster: target.member };
}
