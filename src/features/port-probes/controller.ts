// Lets the agents probe the ports that they need on other machines, in rounds. Only a change enters the log.
//
// B1. A port is blocked once it has failed twice in a row, so that the restart of a program or a link is not reported.
// B2. A node keeps its condition while one of its probes is undecided. So a new leader neither drops nor repeats it.

import type { Address } from '../../lib/address.ts';
import { groupBy } from '../../lib/group-by.ts';
import { type PortOutcome, probedPortsMax } from '../../model/network/machine-probe.ts';
import { blockedPorts } from '../../model/scheduling/node.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { portProbeLimits } from './limits.ts';
import { blockageOf, planProbes, type PortFacts, portText, type Probe } from './plan.ts';
import type { PortCommand } from './schema.ts';

interface PortControllerOptions extends Omit<PortFacts, 'cluster'> {
  readonly cluster: () => PortFacts['cluster'];
  /** Resolves with undefined if the agent does not respond, and never rejects. */
  readonly ask: (node: string, addresses: Address[]) => Promise<readonly PortOutcome[] | undefined>;
  readonly propose: (term: number, command: PortCommand) => Promise<unknown>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

/** A probe has none if its agent did not respond. */
type Outcomes = ReadonlyMap<Probe, PortOutcome | undefined>;

const keyOf = ({ from, target }: Probe): string => `${from} ${portText(target)}`;

export class PortController extends LeaderLoop {
  readonly #options: PortControllerOptions;
  #dueMs = 0;
  /** The keys of the probes that failed in the last round. */
  #suspects: ReadonlySet<string> = new Set();

  constructor(options: PortControllerOptions) {
    super(options.onError);
    this.#options = options;
  }

  override start(term: number): void {
    super.start(term);
    this.#pause([]); // The agents connect and report their ports meanwhile.
  }

  protected next(term: number): (() => Promise<void>) | undefined {
    const { nowMs } = this.#options;
    return nowMs() < this.#dueMs ? undefined : () => this.#round(term);
  }

  async #round(term: number): Promise<void> {
    const { view, cluster, agentPorts, propose } = this.#options;
    const probes = planProbes({ view, cluster: cluster(), agentPorts });
    const outcomes = await this.#probe(probes);
    const failed = probes.filter((probe) => hasFailed(probe, outcomes));
    const undecided = new Set(
      [
        ...probes.filter((probe) => outcomes.get(probe) === undefined),
        ...failed.filter((probe) => !this.#suspects.has(keyOf(probe))), // B1
      ].map(({ subject }) => subject),
    );
    this.#pause(failed);
    const bySubject = groupBy(failed, ({ subject }) => subject);
    const commands = [...view.nodes.values()].flatMap((node): PortCommand | [] => {
      const { name } = node.metadata;
      if (undecided.has(name) || node.status.state === 'unknown') return []; // B2
      const blockage = blockageOf(bySubject.get(name) ?? []);
      if (blockage?.message === blockedPorts(node)?.message) return [];
      return { kind: 'node.ports', fence: { term }, node: name, blockage };
    });
    for (const command of commands) await this.attempt(() => propose(term, command));
  }

  async #probe(probes: readonly Probe[]): Promise<Outcomes> {
    const calls = [...groupBy(probes, ({ from }) => from)].map(async ([node, own]) => {
      const addresses = own.slice(0, probedPortsMax).map(({ target }) => target.address);
      const outcomes = await this.#options.ask(node, addresses);
      return own.map((probe, at) => [probe, outcomes?.[at]] as const);
    });
    return new Map((await Promise.all(calls)).flat());
  }

  #pause(failed: readonly Probe[]): void {
    this.#suspects = new Set(failed.map(keyOf));
    this.#dueMs = this.#options.nowMs() + portProbeLimits.pauseMs;
  }
}

/** A firewall may also refuse connections. A peer that counts as down still runs if one of its ports accepts them. */
function hasFailed(probe: Probe, outcomes: Outcomes): boolean {
  if (outcomes.get(probe) !== 'refused') return outcomes.get(probe) === 'silent';
  const { machine, mayBeClosed } = probe.target;
  return (
    !mayBeClosed ||
    [...outcomes].some(
      ([{ target }, outcome]) => outcome === 'open' && target.machine === machine && target.mayBeClosed,
    )
  );
}
