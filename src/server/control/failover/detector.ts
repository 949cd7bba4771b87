// Declares a machine unreachable, so that its stateless replicas are replaced before its node is down.
// Does not own: which replicas those are (src/model/services/early-failover.ts), and when a node is down (liveness.ts).
// F1. A late heartbeat only starts the probes. The verdict rests on the machine's kernel, so an agent that is busy, paused or
//     restarting moves nothing. A new leader has no heartbeats yet, and starts at once.
// F2. The probes fail for longer than 2 s, so a brief freeze of the whole machine moves nothing either.
// F3. Every other node that is not down confirms the silence, and there is at least one. A node that is disconnected or late
//     confirms nothing.
// F4. Any response or heartbeat ends the suspicion.

import { isOrionError, passingCodes } from '../../../lib/errors.ts';
import type { CommandBody } from '../../../model/command.ts';
import type { MachineProbe, ProbeOutcome } from '../../../model/network/machine-probe.ts';
import { failsOverEarly } from '../../../model/services/early-failover.ts';
import { probeNode } from '../../../protocol/agent/checks.ts';
import type { BodyOf, ResultOf } from '../../../protocol/agent/declare.ts';
import type { View } from '../../state/view.ts';
import type { Controller } from '../leader-loop.ts';
import { failoverLimits } from './limits.ts';
import type { Survey, Target } from './survey.ts';

const { suspectMs, leaderAttempts, jointAttempts, suspectsMax } = failoverLimits;

interface ProbeCalls {
  /** Resolves with undefined if the agent does not respond. */
  ask(
    call: typeof probeNode,
    body: BodyOf<typeof probeNode>,
  ): Promise<ResultOf<typeof probeNode> | undefined>;
}

export interface DetectorOptions {
  readonly view: View;
  readonly survey: Pick<Survey, 'targetOf'>;
  /** The time of a node's last heartbeat in this term. */
  readonly heardMs: (node: string) => number | undefined;
  readonly probe: (probe: MachineProbe) => Promise<ProbeOutcome>;
  /** Undefined without a session. */
  readonly callsOf: (node: string) => ProbeCalls | undefined;
  readonly propose: (term: number, body: CommandBody) => Promise<unknown>;
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

export class FailureDetector implements Controller {
  readonly #options: DetectorOptions;
  readonly #suspects = new Set<string>();
  #term: number | undefined;

  constructor(options: DetectorOptions) {
    this.#options = options;
  }

  start(term: number): void {
    this.#term = term;
    this.tick(); // F1
  }

  stop(): void {
    this.#term = undefined;
  }

  tick(): void {
    const { view, survey, heardMs, nowMs, onError } = this.#options;
    if (this.#term === undefined) return;
    for (const node of view.nodes.values()) {
      const { name } = node.metadata;
      if (this.#suspects.size >= suspectsMax) return;
      if (nowMs() - (heardMs(name) ?? -Infinity) <= suspectMs || this.#suspects.has(name)) continue;
      const target = survey.targetOf(node);
      if (target === undefined || !this.#hasMovableReplica(name)) continue;
      this.#suspects.add(name);
      void this.#investigate(this.#term, name, target)
        .catch((error: unknown) => isOrionError(error, ...passingCodes) || onError(error))
        .finally(() => this.#suspects.delete(name));
    }
  }

  /** False once the node is down, because its replicas are lost. */
  #hasMovableReplica(node: string): boolean {
    const { view } = this.#options;
    return view
      .assignmentsOfNode(node)
      .some((one) => failsOverEarly(one, view.services.get(one.spec.service)));
  }

  async #investigate(term: number, node: string, target: Target): Promise<void> {
    const { view, heardMs, probe, propose } = this.#options;
    const lastHeardMs = heardMs(node);
    const isSuspect = (): boolean =>
      this.#term === term && heardMs(node) === lastHeardMs && this.#hasMovableReplica(node);
    if ((await probe({ ...target, attempts: leaderAttempts })) !== 'silent') return;
    const joint = { ...target, attempts: jointAttempts };
    while (isSuspect()) {
      const [own, others] = await Promise.all([probe(joint), this.#askOthers(node, joint)]);
      if (own !== 'silent' || others.includes('responds') || !isSuspect()) return; // F4
      if (others.length === 0 || others.includes('failed')) continue; // They may be reconnecting.
      const resourceVersion = view.nodes.get(node)?.metadata.resourceVersion ?? '';
      await propose(term, { kind: 'node.unreachable', fence: { term }, node, resourceVersion });
      return;
    }
  }

  /** F3. Empty unless all of them can be asked. */
  async #askOthers(suspect: string, probe: MachineProbe): Promise<readonly ProbeOutcome[]> {
    const { view, callsOf } = this.#options;
    const agents = [...view.nodes.values()]
      .filter(({ metadata, status }) => metadata.name !== suspect && status.state !== 'down')
      .map((node) => callsOf(node.metadata.name));
    if (!agents.every((agent) => agent !== undefined)) return [];
    const responses = await Promise.all(agents.map((agent) => agent.ask(probeNode, { probe })));
    return responses.map((response) => response?.outcome ?? 'failed');
  }
}
