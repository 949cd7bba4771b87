// What agents report about the shared address, and the ARP probes that they run for the leader.
// Owns: the last report and heartbeat of each node.

import type { Clock } from '../../lib/clock.ts';
import type { AddressReport, AddressSpec, ProbeResult } from '../../model/network/address-schema.ts';
import { probeAddress } from '../../protocol/agent/address.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { Session } from '../../server/dispatcher/session.ts';

type SessionOf = (node: string) => Pick<Session, 'capabilities' | 'calls'> | undefined;

export class AddressReports {
  /** Called after each report. */
  onChange: () => void = () => {};
  readonly #clock: Clock;
  readonly #sessionOf: SessionOf;
  readonly #reports = new Map<string, { readonly report: AddressReport; readonly atMs: number }>();
  readonly #heardMs = new Map<string, number>();
  #beganMs = 0;

  constructor(clock: Clock, sessionOf: SessionOf) {
    this.#clock = clock;
    this.#sessionOf = sessionOf;
  }

  /** Counts every node's silence from now: a term has begun, or this peer was paused. */
  excuse(): void {
    this.#beganMs = this.#clock.monotonicMs();
    this.#heardMs.clear();
  }

  onContact(node: string): void {
    this.#heardMs.set(node, this.#clock.monotonicMs());
  }

  onReport(node: string, report: AddressReport): void {
    this.onContact(node);
    this.#reports.set(node, { report, atMs: this.#clock.monotonicMs() });
    this.onChange();
  }

  /** Its session has ended. */
  forget(node: string): void {
    this.#reports.delete(node);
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

  /** Asks `node` which device replies to ARP for the address within `waitMs`. */
  async probe(node: string, spec: AddressSpec, waitMs: number): Promise<ProbeResult> {
    const session = this.#sessionOf(node);
    if (session === undefined) return { problem: 'the agent is not connected' };
    if (!session.capabilities.has(probeAddress.capability))
      return { problem: 'the agent is too old: upgrade it' };
    const response = await session.calls.ask(probeAddress, { spec, waitMs }, { extraMs: waitMs });
    return response?.result ?? { problem: noResponse };
  }
}
