// On the leader: gathers the facts for kept-plan.ts, and commits the result.

import { isLoopback } from '../../lib/address.ts';
import { isKeptAddress, type KeptAddress, keptAddressLevel } from '../../model/network/kept-address.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import type { Node } from '../../model/objects.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { adoptedLabel } from '../../model/volumes/conversion.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { same } from '../../server/state/same.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { type Demand, type Machine, planKept, wantedAddresses } from './kept-plan.ts';
import type { AddressReports } from './reports.ts';
import type { KeptChange } from './schema.ts';

type Peer = Pick<ControlPlane, 'view' | 'proposeAsLeader'>;

export class KeptController extends LeaderLoop {
  readonly #peer: Peer;
  readonly #reports: AddressReports;
  /** Undefined after a change of a service. */
  #demand: Demand | undefined;
  #isDue = true;

  constructor(peer: Peer, reports: AddressReports, onError: (error: unknown) => void) {
    super(onError);
    this.#peer = peer;
    this.#reports = reports;
  }

  override start(term: number): void {
    super.start(term);
    this.#demand = undefined;
    this.#isDue = true;
  }

  onChanges(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      const { kind } = after ?? before ?? {};
      const isNewService = kind === 'Service' && before?.metadata.generation !== after?.metadata.generation;
      if (isNewService || (kind === 'Service' && before?.metadata.labels !== after?.metadata.labels))
        this.#demand = undefined;
      this.#isDue ||= this.#demand === undefined || kind === 'Node' || kind === 'Address';
    }
  }

  onReport(): void {
    this.#isDue = true;
    this.tick();
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const { view } = this.#peer;
    if (!this.#isDue || view.level < keptAddressLevel) return undefined;
    const changes = this.#changesIn(view);
    this.#isDue = changes.length > 0;
    if (!this.#isDue) return undefined;
    return () => this.#peer.proposeAsLeader(term, { kind: 'address.follow', fence: { term }, changes });
  }

  #changesIn(view: View): readonly KeptChange[] {
    const demand = (this.#demand ??= demandIn(view));
    const kept = [...view.table('address').values()].filter(isKeptAddress);
    if (kept.length + demand.homes.size + demand.named.size === 0) return [];
    const existing = new Map<string, KeptAddress>(kept.map((one) => [one.metadata.name, one]));
    const machines = [...view.nodes.values()]
      .map((node) => this.#machineOf(node))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    const specs = new Map([...existing].map(([name, { spec }]) => [name, spec]));
    const wanted = wantedAddresses(specs, machines, demand);
    return [...new Set([...existing.keys(), ...wanted.keys()])].flatMap((name): KeptChange | readonly [] => {
      const [before, spec] = [existing.get(name), wanted.get(name)];
      const resourceVersion = before?.metadata.resourceVersion;
      if (spec === undefined) return { name, resourceVersion };
      const status = planKept(spec, before?.status, machines, demand);
      if (same(spec, before?.spec) && same(status, before?.status)) return [];
      return { name, resourceVersion, after: { spec, status } };
    });
  }

  #machineOf({ metadata: { name }, spec, status }: Node): Machine {
    return {
      name,
      address: status.address,
      state: status.state,
      isLeaving: status.leaving === true || status.removing === true,
      isDraining: spec.drain !== undefined,
      isWitness: isWitness({ spec }),
      links: isLoopback(status.address) ? undefined : this.#reports.linksOf(name),
      reports: this.#reports.keptBy(name),
      listening: status.proxy?.listening?.map(({ service }) => service) ?? [],
    };
  }
}

function demandIn(view: View): Demand {
  const services = [...view.services.values()];
  return {
    named: new Set(
      services.flatMap(({ spec }) => servicePorts(spec).flatMap(({ address }) => address ?? [])),
    ),
    homes: new Set(services.flatMap(({ metadata }) => metadata.labels[adoptedLabel] ?? [])),
    onHost: new Map(
      services
        .filter(({ spec }) => spec.container?.network === 'host' && spec.everyNode !== true)
        .map(({ metadata }) => [metadata.name, metadata.labels[adoptedLabel]]),
    ),
  };
}
