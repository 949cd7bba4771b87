// Selects the cluster for a command: the one named explicitly, else the `orion dev` of this directory, else
// the current context, else a local peer.
//
// The directory comes before the context so that experiments with a dev cluster cannot change the user's real
// one.

import { OrionError } from '../../lib/errors.ts';
import { readOr } from '../../platform/process/proc-files.ts';
import { didYouMean } from '../../views/nearest.ts';
import { parseUrls } from '../arguments.ts';
import { readDevState } from '../dev/dev-state.ts';
import { type Environment, readContexts } from './context-file.ts';
import { credentialsFor, type UserCredentials } from './credentials.ts';
import { withMovedPeer } from './moved-peer.ts';

/** Where `orion dev` keeps its cluster, relative to the working directory. */
export const defaultDevDirectory = '.orion/dev';

/** The API of a peer started by hand with the ports of the example. */
const defaultPeer = 'http://127.0.0.1:6060';

export interface Wanted {
  /** `--peers` */
  readonly peers: string | undefined;
  /** `--context` */
  readonly context: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Default {@link defaultDevDirectory}. */
  readonly devDirectory?: string;
}

export interface Found {
  readonly peers: readonly string[];
  /** The context that names them. */
  readonly context?: string;
  /** The directory of the `orion dev` that they belong to. */
  readonly devDirectory?: string;
  /** Nothing names a cluster. */
  readonly isDefault?: true;
  readonly credentials: UserCredentials;
}

/** Throws `USAGE`, UNAUTHENTICATED on an installed machine without a login, or CONFIG_INVALID for an unreadable or invalid file. */
export function findPeers(wanted: Wanted): Found {
  const found = placesOf(wanted);
  return { ...found, credentials: credentialsFor(found.context, wanted.env) };
}

function placesOf({
  peers,
  context,
  env,
  devDirectory = defaultDevDirectory,
}: Wanted): Omit<Found, 'credentials'> {
  if (peers !== undefined && context !== undefined) {
    throw new OrionError('USAGE', 'give --peers or --context, not both');
  }
  if (context !== undefined) return inContext(context, env);
  const given = peers ?? (env['ORION_PEERS'] || undefined); // empty counts as unset
  if (given !== undefined) return { peers: parseUrls(given, '--peers (or ORION_PEERS)') };
  const dev = readDevState(devDirectory);
  if (dev !== undefined) return { peers: dev.peers.map((peer) => peer.api), devDirectory };
  const { current } = readContexts(env);
  return current === undefined
    ? { peers: peersOfThisMachine(env) ?? [defaultPeer], isDefault: true }
    : inContext(current, env);
}

function inContext(context: string, env: Wanted['env']): Omit<Found, 'credentials'> {
  const contexts = readContexts(env);
  const peers = contexts.peers.get(context);
  if (peers !== undefined) return { peers: withMovedPeer(peers, ownPeerIn(installedVariables())), context };
  throw absentContext(context, [...contexts.peers.keys()]);
}

export function absentContext(name: string, names: readonly string[]): OrionError {
  const meant = didYouMean(name, names);
  const all = names.length === 0 ? 'there are none' : `there are ${names.join(', ')}`;
  return new OrionError('USAGE', `"${name}" is not a context${meant === '' ? `: ${all}` : meant}`);
}

/**
 * Finds the cluster of an installed machine, for a user who has no context. Undefined unless `orion cluster init` or `join` has
 * installed units here. Throws UNAUTHENTICATED without ORION_TOKEN. It reads their files itself, because every command loads this
 * module, and the installer is large.
 */
export function peersOfThisMachine(env: Environment, root = ''): readonly string[] | undefined {
  const variables = installedVariables(root);
  const role = valueIn(variables, 'ORION_ROLE');
  const peers = valueIn(variables, 'ORION_PEERS')?.split(',');
  if (role === undefined || peers === undefined) return undefined;
  if (env['ORION_TOKEN']) return peers;
  const login =
    role === 'agent'
      ? `run \`orion login ${peers.at(-1)}\` with a token from \`orion token create\` on a machine with a peer`
      : `run \`orion login\`, which needs sudo, or \`orion login ${peers[0]}\` with a token`;
  const hint = env['SUDO_USER']
    ? `each user has their own login, so omit sudo. If that fails too, ${login}`
    : login;
  throw new OrionError(
    'UNAUTHENTICATED',
    `not logged in to cluster ${valueIn(variables, 'ORION_CLUSTER')}: ${hint}`,
  );
}

/** The URL that the peer of this machine had at its setup. */
const ownPeerIn = (variables: string): string | undefined =>
  valueIn(variables, 'ORION_ROLE') === 'agent' ? undefined : valueIn(variables, 'ORION_PEERS')?.split(',')[0];

const installedVariables = (root = ''): string =>
  readOr(valueIn(readOr(`${root}/etc/systemd/system/orion-agent.service`), 'EnvironmentFile') ?? '');

const valueIn = (text: string, key: string): string | undefined =>
  new RegExp(`^${key}=(.*)$`, 'm').exec(text)?.[1];
