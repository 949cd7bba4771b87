// Follows what the firewall of this machine does to the ports of containers, for its own rules and for the other nodes.
//
// O1. The last rules still count until the engine has its chains: after a boot, the other nodes must not open a port meanwhile.
// O2. Rules that a flush has removed count until the chain has rules again, or the agent restarts. Docker's own ports stay closed then,
//     too (D4 of ../data-path/docker-rules.ts).

import type { Firewall } from '../../../src/model/network/port-facts-schema.ts';
import type { Ruleset } from '../data-path/ruleset.ts';
import { forwardFirewallOf, hasDockerRules, inputFirewallOf } from './host-firewall.ts';

interface Sight {
  readonly ruleset: Ruleset;
  /** Undefined while no engine responds. */
  readonly engine: 'docker' | 'podman' | 'rootless' | undefined;
  readonly links: Firewall['links'];
  readonly wasFlushed: boolean;
}

export class OwnFirewall {
  /** The rules that the kernel has. */
  live: Firewall | undefined;
  /** Those that count. */
  reported: Firewall | undefined;
  /** The engine serves its ports by a program, so orion leaves them to its proxy (H2 of host-firewall.ts). */
  isProxied = false;
  #hadDockerRules: boolean;
  #keepsFormer = false;

  constructor(saved: Firewall | undefined) {
    this.reported = saved;
    this.#hadDockerRules = saved?.chain === 'DOCKER-USER';
  }

  see({ ruleset, engine, links, wasFlushed }: Sight): void {
    const isIntact = hasDockerRules(ruleset);
    this.#hadDockerRules ||= isIntact;
    this.#keepsFormer ||= wasFlushed;
    if (engine === undefined) return; // O1
    this.isProxied = engine === 'rootless' || (engine === 'docker' && !this.#hadDockerRules);
    const isLost = engine === 'docker' && !this.isProxied && !isIntact;
    if (this.isProxied) this.live = inputFirewallOf(ruleset, links);
    else this.live = isLost ? undefined : forwardFirewallOf(ruleset, links);
    this.#keepsFormer =
      (this.#keepsFormer || isLost) && this.live === undefined && this.reported !== undefined; // O2
    if (!this.#keepsFormer) this.reported = this.live;
  }
}
