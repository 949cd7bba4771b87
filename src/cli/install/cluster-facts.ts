// Cluster state for `orion doctor`, fetched with the credentials of this machine's peer.

import { OrionClient } from '../../client/client.ts';
import { isLoopback } from '../../lib/address.ts';
import type { ApiEndpoint } from '../../lib/endpoint.ts';
import { isOrionError } from '../../lib/errors.ts';
import type { Http, HttpRequest } from '../../lib/http.ts';
import { hasOneContainer } from '../../model/network/client-source.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import { addressName } from '../../model/network/shared-address.ts';
import type { Node, Service, Volume } from '../../model/objects.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { type OpenObject, openToDevelopers } from '../../model/security/privileges.ts';
import { nodeHttp } from '../../platform/net/node-http.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import type { Port } from './firewall/rules.ts';
import { type InstalledMachine, peerDirectory } from './machine.ts';

export interface ClusterFacts {
  /** Of this machine's peer, agent and proxy, as far as they run. Null: a release that does not report its build. */
  readonly builds: Readonly<Record<string, string | null>>;
  /** As this machine's agent reported them. */
  readonly proxyProblems: readonly string[];
  readonly openToDevelopers: readonly OpenObject[];
  /** This machine only votes, so it needs nothing that apps need. */
  readonly isWitness?: boolean;
  readonly nodes?: readonly Node[];
  readonly volumes?: readonly Volume[];
  /** The ports of services and routes that this machine serves to others. */
  readonly published?: readonly Port[];
  readonly hasBackupTargets?: boolean;
  readonly followsRepositories?: boolean;
  /** The shared address, and why this machine cannot hold it. */
  readonly address?: { readonly address: string; readonly problem: string | undefined };
}

/** Undefined on a machine without a peer, or if the cluster does not respond, which other checks report. */
export async function askCluster(
  machine: InstalledMachine,
  directory: string,
): Promise<ClusterFacts | undefined> {
  if (machine.role === 'agent') return undefined;
  try {
    const client = clientOfPeer(machine, directory);
    const [
      stats,
      { spec, status },
      nodes,
      services,
      jobs,
      routes,
      settings,
      targets,
      repositories,
      shared,
      volumes,
    ] = await Promise.all([
      client.stats(),
      client.get('nodes', machine.name),
      client.listAll('nodes'),
      client.listAll('services'),
      client.listAll('jobs'),
      client.listAll('routes'),
      client.listAll('settings', { fieldSelector: 'metadata.name=orion-mounts' }),
      client.listAll('backuptargets').catch(() => undefined),
      client.listAll('repositories').catch(() => undefined),
      client.get('addresses', addressName).catch(() => undefined),
      client.listAll('volumes').catch(() => undefined),
    ]);
    const peer = stats.cluster.peers.find(({ id }) => id === machine.name);
    const node = stats.nodes[machine.name];
    const { guarded = [] } = status.proxy ?? {};
    return {
      builds: {
        ...(peer !== undefined && { peer: peer.version }),
        ...(node !== undefined && { agent: node.version ?? null }),
        ...(node?.proxy !== undefined && { proxy: node.proxy }),
      },
      proxyProblems: status.proxy?.problems ?? [],
      isWitness: isWitness({ spec }),
      nodes: nodes.items,
      volumes: volumes?.items ?? [],
      published: publishedPorts(
        services.items.filter(
          ({ metadata, spec }) => !hasOneContainer(spec) || guarded.includes(metadata.name),
        ),
        routes.items.length > 0 ? status.proxy?.routePorts : undefined,
      ),
      openToDevelopers: openToDevelopers([...services.items, ...jobs.items], settings.items[0]?.spec.data),
      ...(targets !== undefined && { hasBackupTargets: targets.items.length > 0 }),
      ...(repositories !== undefined && { followsRepositories: repositories.items.length > 0 }),
      ...(shared !== undefined && {
        address: { address: shared.spec.address, problem: shared.status.problems[machine.name] },
      }),
    };
  } catch (error) {
    if (isOrionError(error)) return undefined;
    throw error;
  }
}

const publishedPorts = (
  services: readonly Service[],
  routePorts: Readonly<Record<string, number>> = {},
): readonly Port[] => [
  ...Object.values(routePorts).map((port): Port => ({ protocol: 'tcp', port })),
  ...services
    .flatMap(({ spec }) => servicePorts(spec))
    .flatMap(({ publish: port, protocol, address = '' }) =>
      port === undefined || isLoopback(address) ? [] : { protocol, port },
    ),
];

/** A peer may name the caller on whose behalf it sends a request. */
export function clientOfPeer({ peers }: InstalledMachine, directory: string, caller = 'doctor'): OrionClient {
  const { current: security } = new CredentialFile(peerDirectory(directory));
  const asCaller = ({ target }: ApiEndpoint, request: HttpRequest): [ApiEndpoint, HttpRequest] => [
    { target, security },
    { ...request, headers: { ...request.headers, 'orion-caller': `admin ${caller}` } },
  ];
  const http: Http = {
    text: (endpoint, request) => nodeHttp.text(...asCaller(endpoint, request)),
    stream: (endpoint, request) => nodeHttp.stream(...asCaller(endpoint, request)),
  };
  return new OrionClient({ peers }, http);
}
