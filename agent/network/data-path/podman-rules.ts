// Restores the firewall rules of this agent's containers with `podman network reload`, which Podman's API lacks.
// It attaches a container again with the same addresses.

import { isAppNetwork } from '../../runtimes/containers/app-bridges.ts';
import { configure } from '../tools.ts';
import type { BridgePort, EngineRules, Loss } from './bridge-ports.ts';
import type { Ruleset } from './ruleset.ts';

/** A container that has no rules after this many reloads in a row is not meant to have any, as with `firewall_driver = "none"`. */
const reloadsMax = 2;

/** A network of the user may be internal, and then has no rules. Its container also has another network. */
const isShared = (network: string): boolean =>
  !isAppNetwork(network) && network !== 'podman' && network !== 'bridge';

export class PodmanRules implements EngineRules {
  readonly hint = 'sudo podman network reload --all';
  /** By container, since it last had its rules. */
  readonly #reloads = new Map<string, number>();

  async findLoss(ruleset: Ruleset, all: readonly BridgePort[]): Promise<Loss | undefined> {
    const lacking = withoutRules(ruleset, all).filter(
      ({ assignmentId, network }) => assignmentId !== undefined && !isShared(network),
    );
    for (const id of this.#reloads.keys())
      if (!lacking.some(({ container }) => container === id)) this.#reloads.delete(id);
    const ports = lacking.filter(({ container }) => (this.#reloads.get(container) ?? 0) < reloadsMax);
    return ports.length === 0 ? undefined : { ports, restore: () => this.#reload(ports) };
  }

  async #reload(ports: readonly BridgePort[]): Promise<void> {
    // The variables name Podman's configuration. With these two, it would be a remote client, which lacks the command.
    const { CONTAINER_HOST: _host, CONTAINER_CONNECTION: _connection, ...env } = process.env;
    const failures: unknown[] = [];
    for (const id of new Set(ports.map(({ container }) => container))) {
      await configure('podman', ['network', 'reload', id], { env }).then(
        () => this.#reloads.set(id, (this.#reloads.get(id) ?? 0) + 1),
        (error: unknown) => failures.push(error),
      );
    }
    if (failures.length > 0) throw failures[0];
  }
}

/**
 * Each of Podman's backends names the subnet for the way out, and the address for published ports. It also adds one of them to a zone
 * of firewalld, which forgets that in a reload.
 */
export function withoutRules(
  { iptables, nftables }: Ruleset,
  ports: readonly BridgePort[],
): readonly BridgePort[] {
  const translated = addressesIn(
    [iptables['nat']?.filter((line) => /NETAVARK|CNI-/.test(line)), nftables['inet netavark']].flat(),
  );
  const zones = nftables['inet firewalld'];
  const trusted = zones && addressesIn(zones);
  return ports.filter(
    ({ subnet, address, isPublished }) =>
      !translated.has(subnet) ||
      (isPublished && !translated.has(address)) ||
      (trusted !== undefined && !trusted.has(subnet) && !trusted.has(address)),
  );
}

const addressesIn = (lines: readonly (string | undefined)[]): ReadonlySet<string> =>
  new Set(lines.join('\n').match(/\b\d+(\.\d+){3}(\/\d+)?/g));
