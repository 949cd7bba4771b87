// On the leader: gathers the facts for plan.ts, asks witnesses, and commits the result.

import { keptAddressLevel } from '../../model/network/kept-address.ts';
import { sharedAddressIn, specIdOf } from '../../model/network/shared-address.ts';
import type { SharedAddress } from '../../model/objects.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { same } from '../../server/state/same.ts';
import { addressLimits } from './limits.ts';
import { type AddressPlan, planAddress } from './plan.ts';
import type { AddressReports } from './reports.ts';

type Peer = Pick<ControlPlane, 'view' | 'proposeAsLeader'>;

export class AddressController extends LeaderLoop {
  readonly #peer: Peer;
  readonly #reports: AddressReports;

  constructor(peer: Peer, reports: AddressReports, onError: (error: unknown) => void) {
    super(onError);
    this.#peer = peer;
    this.#reports = reports;
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const address = sharedAddressIn(this.#peer.view);
    if (address === undefined) return undefined;
    return async () => {
      const { status: planned, cause } = await this.#decide(address);
      const { rival: _rival, ...ofLevel5 } = planned;
      const status = this.#peer.view.level >= keptAddressLevel ? planned : ofLevel5;
      if (same(status, address.status)) return;
      await this.#peer.proposeAsLeader(term, {
        kind: 'address.report',
        fence: { term },
        resourceVersion: address.metadata.resourceVersion,
        status,
        ...(cause !== undefined && { cause }),
      });
    };
  }

  async #decide(address: SharedAddress): Promise<AddressPlan> {
    const plan = this.#plan(address, false);
    if (plan.witness === undefined) return plan;
    const { mac, problem } = await this.#reports.probe(plan.witness, address.spec, addressLimits.witnessMs);
    return this.#plan(address, mac === undefined && problem === undefined);
  }

  #plan(address: SharedAddress, isVacant: boolean): AddressPlan {
    // A holder that has become a witness leaves like one that is drained.
    const concerned = [...this.#peer.view.nodes.values()].filter(
      (node) =>
        !isWitness(node) || [address.status.holder, address.status.previous].includes(node.metadata.name),
    );
    const nodes = concerned.map(({ metadata: { name }, spec, status }) => ({
      name,
      address: status.address,
      isReady: status.state === 'ready',
      isDraining: spec.drain !== undefined || isWitness({ spec }),
      silentMs: this.#reports.silentMs(name),
      report: this.#reports.of(name, specIdOf(address)),
    }));
    const byName = nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return planAddress(address.status, byName, isVacant);
  }
}
