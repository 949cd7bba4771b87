// Restores the firewall rules of this agent's containers with `podman network reload`, which Podman's API lacks.
// It attaches a container again with the same addresses.
//
// In Podman 6.1, that command fails for a container with a fixed address, and leaves it without any network. So from version 6 on,
// the container is disconnected from each bridge and connected again.

import { type Engine, ignoreMissing, isPodmanBefore } from '../../../src/platform/engine/engine.ts';
import { isAppNetwork } from '../../runtimes/containers/app-bridges.ts';
import { configure } from '../tools.ts';
import type { BridgePort, EngineRules, Loss } from './bridge-ports.ts';
import type { Ruleset } from './ruleset.ts';

/** A container that has no rules after this many reloads in a row is not meant to have any, as with `firewall_driver = "none"`. */
const reloadsMax = 2;

/** A network of the user may be internal, and then has no rules. Its container also has another network. */
const isShared = (network: string): boolean =>
  !isAppNetwork(network) && network !== 'podman' && network !== 'bridge';

interface Endpoint {
  readonly Aliases?: readonly string[] | null;
  readonly MacAddress?: string;
}

interface Inspected {
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, Endpoint>> };
}

export class PodmanRules implements EngineRules {
  readonly #engine: Engine;
  /** By container, since it last had its rules. */
  readonly #reloads = new Map<string, number>();
  /** By container: a port that is yet to be connected again. The engine no longer lists it. */
  readonly #detached = new Map<string, { readonly port: BridgePort; readonly config: object }>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  async findLoss(ruleset: Ruleset, all: readonly BridgePort[]): Promise<Loss | undefined> {
    const lacking = withoutRules(ruleset, all).filter(
      ({ assignmentId, network }) => assignmentId !== undefined && !isShared(network),
    );
    for (const id of this.#reloads.keys())
      if (!lacking.some(({ container }) => container === id)) this.#reloads.delete(id);
    // A request may have failed after it had taken effect.
    for (const { container, network } of all)
      if (this.#detached.get(container)?.port.network === network) this.#detached.delete(container);
    const ports = [
      ...[...this.#detached.values()].map(({ port }) => port),
      ...lacking.filter(({ container }) => (this.#reloads.get(container) ?? 0) < reloadsMax),
    ];
    if (ports.length === 0) return undefined;
    const canReload = isPodmanBefore(await this.#engine.kind(), 6, 0);
    const attach = (id: string): Promise<void> => (canReload ? reload(id) : this.#reconnect(id, all));
    const hint = canReload ? 'sudo podman network reload --all' : 'orion restart SERVICE';
    return { ports, hint, restore: () => this.#restore(ports, attach) };
  }

  async #restore(ports: readonly BridgePort[], attach: (id: string) => Promise<void>): Promise<void> {
    const failures: unknown[] = [];
    for (const id of new Set(ports.map(({ container }) => container))) {
      await attach(id).then(
        () => this.#reloads.set(id, (this.#reloads.get(id) ?? 0) + 1),
        (error: unknown) => failures.push(error),
      );
    }
    if (failures.length > 0) throw failures[0];
  }

  async #reconnect(id: string, all: readonly BridgePort[]): Promise<void> {
    await this.#connectDetached(id);
    const { NetworkSettings } = await this.#engine.ask<Inspected>({ path: `/containers/${id}/json` });
    for (const port of all.filter(({ container }) => container === id)) {
      const { Aliases, MacAddress } = NetworkSettings.Networks[port.network] ?? {};
      const config = {
        Aliases: Aliases?.filter((alias) => alias !== id.slice(0, 12)), // Podman adds this one.
        MacAddress,
        IPAMConfig: { IPv4Address: port.address },
      };
      await this.#post(port, 'disconnect');
      this.#detached.set(id, { port, config });
      await this.#connectDetached(id);
    }
  }

  async #connectDetached(id: string): Promise<void> {
    const detached = this.#detached.get(id);
    if (detached === undefined) return;
    await this.#post(detached.port, 'connect', { EndpointConfig: detached.config }).catch(ignoreMissing);
    this.#detached.delete(id);
  }

  #post({ container, network }: BridgePort, action: string, fields = {}): Promise<void> {
    const body = { Container: container, ...fields };
    return this.#engine.perform({ method: 'POST', path: `/networks/${network}/${action}`, body });
  }
}

function reload(id: string): Promise<void> {
  // The variables name Podman's configuration. With these two, it would be a remote client, which lacks the command.
  const { CONTAINER_HOST: _host, CONTAINER_CONNECTION: _connection, ...env } = process.env;
  return configure('podman', ['network', 'reload', id], { env });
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
