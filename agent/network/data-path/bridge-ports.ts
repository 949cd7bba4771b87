// Lists the running containers on the bridges of this machine, and declares the repair of an engine's rules for them.

import { statSync } from 'node:fs';
import { sourceAddressTo } from '../../../src/platform/net/interfaces.ts';
import { isLinkName } from '../../runtimes/containers/app-bridges.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import type { ContainerRuntime } from '../../runtimes/containers/container-runtime.ts';
import { subnetAround } from '../../runtimes/containers/subnets.ts';
import type { Ruleset } from './ruleset.ts';

/** One container on one bridge. */
export interface BridgePort {
  readonly container: string;
  /** Undefined unless it is a replica of this agent. */
  readonly assignmentId: string | undefined;
  readonly network: string;
  readonly address: string;
  readonly subnet: string;
  readonly gateway: string;
  readonly isPublished: boolean;
}

export interface EngineRules {
  /** The containers that have lost rules. Undefined if no rule is lost. `ports` must have been read after `ruleset`. */
  findLoss(ruleset: Ruleset, ports: readonly BridgePort[]): Promise<Loss | undefined>;
}

export interface Loss {
  readonly ports: readonly BridgePort[];
  /** What the user can do if `restore` fails. */
  readonly hint: string;
  /** What the repair leaves to the user. */
  readonly warning?: string;
  /** Restarts no container. Rejects with a message for the user. */
  restore(): Promise<void>;
}

interface Listed {
  readonly Id: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly Ports?: readonly { readonly PublicPort?: number }[] | null;
  readonly NetworkSettings?: {
    readonly Networks?: Readonly<
      Record<string, { readonly IPAddress: string; readonly IPPrefixLen: number; readonly Gateway: string }>
    > | null;
  } | null;
}

/** The bridges of a rootless engine are in another namespace, and so are left out. One in `known` stays if it loses its address. */
export async function listBridgePorts(
  { engine, kept }: Pick<ContainerRuntime, 'engine' | 'kept'>,
  agentId: string,
  known: readonly BridgePort[],
): Promise<readonly BridgePort[]> {
  if (statSync(engine.socket).uid !== 0) return [];
  const containers = await engine.ask<readonly Listed[]>({ path: '/containers/json', isBackground: true });
  const ports = containers.flatMap(({ Id, Labels, Ports, NetworkSettings }) => {
    const isReplica = Labels?.[labelNames.agent] === agentId && !(labelNames.command in Labels);
    return Object.entries(NetworkSettings?.Networks ?? {})
      .filter(([network, { Gateway }]) => Boolean(Gateway) && !isLinkName(network)) // Engines have no rules for a link.
      .map(([network, { IPAddress, IPPrefixLen, Gateway }]) => ({
        container: Id,
        assignmentId: isReplica ? (kept.holderOf(Id) ?? Labels[labelNames.assignment]) : undefined,
        network,
        address: IPAddress,
        subnet: subnetAround(IPAddress, IPPrefixLen),
        gateway: Gateway,
        isPublished: Ports?.some(({ PublicPort = 0 }) => PublicPort > 0) === true,
      }));
  });
  const own = new Set(known.map(({ gateway }) => gateway));
  for (const { gateway } of ports)
    if (!own.has(gateway) && (await sourceAddressTo(gateway)) === gateway) own.add(gateway);
  return ports.filter(({ gateway }) => own.has(gateway));
}
