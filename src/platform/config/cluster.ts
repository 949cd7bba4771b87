// cluster.toml: the bootstrap peers and their addresses. All of them use the same file.
// Owns: the schema and the constraints between its values. Does not own: a peer's own flags.
// C1. All problems of a file are reported at once, each with its path and, if known, its line.
// C2. A configuration that loads can run: ids and addresses are distinct, ports are valid, and the number of bootstrap peers is
//     odd.

import { readFileSync } from 'node:fs';
import { z } from 'zod';
import {
  apiAddress,
  formatAddress,
  isDialable,
  isLoopback,
  isWildcard,
  parseAddress,
  type Address,
} from '../../lib/address.ts';
import { messageOf, OrionError, type Issue } from '../../lib/errors.ts';
import { decodeText } from '../../lib/text-encoding.ts';
import { TomlPlaces } from '../../model/documents/toml-places.ts';
import { parseToml } from '../../model/documents/toml.ts';
import { partsOf } from '../../model/documents/value-path.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { type PluginConfig, pluginsSchema } from './plugins.ts';

const apiSchema = z
  .string()
  .refine(
    (url) => apiAddress(url) !== undefined,
    'not a URL of the form http://HOST:PORT or https://HOST:PORT',
  );

const raftSchema = z
  .string()
  .refine((text) => isDialable(parseAddress(text)), 'not of the form HOST:PORT, with a port from 1 to 65535');

const peerSchema = z.strictObject({
  /** The name of the peer, and what `--id` names. */
  id: nameSchema,
  /** URL at which users and agents reach it. */
  api: apiSchema,
  /** `host:port` at which the other peers reach it. */
  raft: raftSchema,
  /** `low`: it leads only when no other peer can. */
  priority: z.enum(['normal', 'low']).default('normal'),
});

const clusterSchema = z.strictObject({
  cluster: z.strictObject({
    /** Peers with a different cluster name are refused. */
    name: nameSchema,
    /** Lets a peer without credentials listen on non-loopback addresses, which gives everyone on that network full access. */
    insecure: z.boolean().default(false),
    /** Peers and agents whose addresses have changed find each other by multicast. */
    discovery: z.boolean().default(true),
  }),
  peer: z.array(peerSchema),
  plugin: pluginsSchema,
});

type PeerConfig = z.infer<typeof peerSchema>;

export interface ClusterConfig {
  readonly name: string;
  readonly insecure: boolean;
  readonly discovery: boolean;
  /** In file order. 1, 3 or 5 for a bootstrap; any number for a peer that joins. */
  readonly peers: readonly PeerConfig[];
  readonly plugins: readonly PluginConfig[];
}

export interface ClusterOptions {
  /** The peer joins a running cluster: the file may list any number of peers. Default false. */
  readonly joins?: boolean;
  /** The peer has credentials, and so speaks TLS; or nothing listens. Default false. */
  readonly isEncrypted?: boolean;
}

/** Reads and checks a file. Throws `USAGE` when it cannot be read, `CONFIG_INVALID` with every problem found. */
export function loadCluster(file: string, options: ClusterOptions = {}): ClusterConfig {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    const hint = 'create it from cluster.example.toml, or pass another file with --config';
    throw new OrionError('USAGE', `cannot read ${file}: ${messageOf(error)}; ${hint}`, {
      cause: error,
    });
  }
  return parseCluster(decodeText(bytes, file), file, options);
}

/** Checks the text of a file; `fileName` is for messages only. Throws `CONFIG_INVALID` with every problem found. */
export function parseCluster(
  text: string,
  fileName: string,
  { joins = false, isEncrypted = false }: ClusterOptions = {},
): ClusterConfig {
  const document = parseToml(text);
  if (document.kind === 'broken') {
    const { line, why } = document;
    throw invalid(fileName, [{ path: '', ...(line === undefined ? {} : { line }), message: why }]);
  }
  const parsed = clusterSchema.safeParse(document.value, {
    error: ({ input }) => (input === undefined ? 'it is required' : undefined),
  });
  const problems = parsed.success
    ? relationProblems(parsed.data, { joins, isEncrypted })
    : parsed.error.issues.flatMap(schemaProblems);
  if (!parsed.success || problems.length > 0) {
    const places = new TomlPlaces(text);
    throw invalid(
      fileName,
      problems.map((problem) => placed(problem, places)),
    );
  }
  return { ...parsed.data.cluster, peers: parsed.data.peer, plugins: parsed.data.plugin };
}

/** Adds the line of the problem's key, or of the nearest enclosing key or table. */
function placed({ path, message }: Issue, places: TomlPlaces): Issue {
  const line = places.lineOf(partsOf(path));
  return line === undefined ? { path, message } : { path, line, message };
}

function invalid(fileName: string, issues: readonly Issue[]): OrionError {
  const reported = issues.map(({ path, line, message }) => {
    const place = line === undefined ? fileName : `${fileName}:${line}`;
    return path === '' ? `${place}: ${message}` : `${place}: ${path}: ${message}`;
  });
  return new OrionError('CONFIG_INVALID', reported.join('\n'), { issues });
}

function schemaProblems(issue: z.core.$ZodIssue): Issue[] {
  const path = dotted(issue.path);
  if (issue.code !== 'unrecognized_keys') return [{ path, message: issue.message }];
  return issue.keys.map((key) => ({ path: dotted([...issue.path, key]), message: 'unknown key; remove it' }));
}

function dotted(path: readonly PropertyKey[]): string {
  return path.reduce<string>((text, key) => {
    if (typeof key === 'number') return `${text}[${key}]`;
    return text === '' ? String(key) : `${text}.${String(key)}`;
  }, '');
}

/** Checks across values: the number of peers, duplicates, and exposure to the network. */
function relationProblems(
  { cluster, peer: peers }: z.infer<typeof clusterSchema>,
  { joins, isEncrypted }: Required<ClusterOptions>,
): Issue[] {
  const problems: Issue[] = [];
  if (!joins && ![1, 3, 5].includes(peers.length)) {
    const message = `${peers.length} peers; have 1 (to try things out), 3 (survives the loss of one) or 5 (of two)`;
    problems.push({ path: 'peer', message });
  }
  const seen = new Map<string, string>();
  for (const [at, peer] of peers.entries()) {
    const id = `peer[${at}].id`;
    const twin = seen.get(peer.id);
    if (twin !== undefined) problems.push({ path: id, message: `${peer.id} is ${twin} already` });
    seen.set(peer.id, id);
    if (/^https:/i.test(peer.api) && !isEncrypted) {
      const message =
        'this peer has no credentials, and so no https: create them with `orion cluster init --config FILE --data-dir DIR`, or let it join with `orion cluster join`';
      problems.push({ path: `peer[${at}].api`, message });
    }
    for (const [key, address] of [
      ['api', apiAddress(peer.api)],
      ['raft', parseAddress(peer.raft)],
    ] as const) {
      if (address === undefined) continue;
      const path = `peer[${at}].${key}`;
      problems.push(
        ...addressProblems({ path, address, mayBeReached: cluster.insecure || isEncrypted, seen }),
      );
    }
  }
  return problems;
}

function addressProblems(options: {
  readonly path: string;
  readonly address: Address;
  readonly mayBeReached: boolean;
  /** The addresses and ids seen so far, with their paths. `address` is added. */
  readonly seen: Map<string, string>;
}): Issue[] {
  const { path, address, mayBeReached, seen } = options;
  const problems: Issue[] = [];
  const text = formatAddress(address);
  const twin = seen.get(text);
  if (twin !== undefined) problems.push({ path, message: `${text} is ${twin} already` });
  seen.set(text, path);
  if (isWildcard(address.host)) {
    problems.push({
      path,
      message: `${address.host} is a wildcard address; use the address of that machine`,
    });
  } else if (!mayBeReached && !isLoopback(address.host)) {
    const message = `other machines reach ${address.host}, and this peer has no credentials: let it join a secure cluster with \`orion cluster join\`, or set insecure = true in [cluster] if that network is yours alone`;
    problems.push({ path, message });
  }
  return problems;
}
