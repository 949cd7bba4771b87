// What agents report about addresses, and the ARP probes that they run for the leader.
// Owns: the last report and heartbeat of each node.

import type { Clock } from '../../lib/clock.ts';
import type {
  AddressReport,
  AddressSpec,
  KeptReport,
  ProbeResult,
} from '../../model/network/address-schema.ts';
import { probeAddress } from '../../protocol/agent/address.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';

export class AddressReports {
  readonly #agents: Agents;
  readonly #clock: Clock;
  readonly #reports = new Map<string, { readonly report: AddressReport; readonly atMs: number }>();
  readonly #heardMs = new Map<string, number>();
  readonly #kept = new Map<string, KeptReport>();
  #beganMs = 0;

  constructor(agents: Agents, clock: Clock) {
    this.#agents = agents;
    this.#clock = clock;
    agents.onReport('heartbeat', (node) => this.#heardMs.set(node, clock.monotonicMs()));
    agents.onReport('address', (node, { report }) => {
      this.#heardMs.set(node, clock.monotonicMs());
      this.#reports.set(node, { report, atMs: clock.monotonicMs() });
    });
    agents.onReport('address.kept', (node, { report }) => this.#kept.set(node, report));
    const resetSilence = (): void => {
      this.#beganMs = clock.monotonicMs();
      this.#heardMs.clear();
    };
    agents.onSession({
      onEnd: (node) => {
        this.#reports.delete(node);
        const links = this.linksOf(node);
        if (links !== undefined) this.#kept.set(node, { links, addresses: {} });
      },
      onChanges: (changes) => {
        for (const { before, after } of changes)
          if (before?.kind === 'Node' && after === undefined) this.#kept.delete(before.metadata.name);
      },
      onTerm: () => {
        resetSilence();
        this.#kept.clear();
      },
      onPause: resetSilence,
    });
  }

  silentMs(node: string): number {
    return this.#clock.monotonicMs() - (this.#heardMs.get(node) ?? this.#beganMs);
  }

  /** Agents report only changes, so `ageMs` is how long the report has been true. */
  of(node: string, specId: string): (AddressReport & { readonly ageMs: number }) | undefined {
    const known = this.#reports.get(node);
    if (known?.report.specId !== specId) return undefined;
    return { ...known.report, ageMs: this.#clock.monotonicMs() - known.atMs };
  }

  /** They outlast its session. */
  linksOf(node: string): KeptReport['links'] | undefined {
    return this.#kept.get(node)?.links;
  }

  keptBy(node: string): KeptReport['addresses'] {
    return this.#kept.get(node)?.addresses ?? {};
  }

  /** Asks `node` which device replies to ARP for the address within `waitMs`. */
  async probe(node: string, spec: AddressSpec, waitMs: number): Promise<ProbeResult> {
    const agents = this.#agents;
    if (!agents.isConnected(node)) return { problem: 'the agent is not connected' };
    const response = await agents.call(node, probeAddress, { spec, waitMs }, { extraMs: waitMs });
    return response?.result ?? { problem: noResponse };
  }
}
