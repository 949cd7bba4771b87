// Schedules the checks of outside targets on the leader, and counts the votes of the nodes.
// Owns: the last verdict of each rule, in memory only. A new leader starts with `unknown`.

import type { Clock } from '../../lib/clock.ts';
import { withoutUrlCredentials } from '../../lib/url-credentials.ts';
import { type CheckResult, type CheckTarget, outsideCheckLimits } from '../../model/outside-check.ts';
import { runChecks } from '../../protocol/agent/checks.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { View } from '../../server/state/view.ts';

export interface CheckRule {
  readonly name: string;
  readonly target: CheckTarget;
  readonly everySeconds: number;
}

export interface Verdict {
  readonly state: 'up' | 'down' | 'unknown';
  /** A sentence with the target and the reasons of the nodes. */
  readonly summary: string;
}

interface Options {
  readonly agents: Agents;
  readonly view: Pick<View, 'nodes'>;
  readonly clock: Clock;
}

interface Check {
  readonly rule: CheckRule;
  /** Infinite while the check runs. */
  dueMs: number;
  verdict?: Verdict;
}

interface Vote {
  readonly node: string;
  readonly result: CheckResult | undefined;
}

/** An undecided check is repeated this soon, because agents may still be connecting to a new leader. */
const retrySeconds = 10;

export class OutsideChecks {
  readonly #options: Options;
  #checks = new Map<string, Check>();
  #nextCallMs = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Starts the checks that are due. Forgets the verdicts of rules that were changed or removed. */
  run(rules: readonly CheckRule[]): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#checks = new Map(
      rules.map((rule) => {
        const known = this.#checks.get(rule.name);
        const isSame = known !== undefined && JSON.stringify(known.rule) === JSON.stringify(rule);
        return [rule.name, isSame ? known : { rule, dueMs: nowMs }];
      }),
    );
    const due = [...this.#checks.values()].filter(({ dueMs }) => dueMs <= nowMs);
    if (due.length === 0 || nowMs < this.#nextCallMs) return;
    this.#nextCallMs = nowMs + outsideCheckLimits.callGapMs;
    void this.#poll(due.toSorted((a, b) => a.dueMs - b.dueMs).slice(0, outsideCheckLimits.targetsMax), nowMs);
  }

  verdict(name: string): Verdict {
    return this.#checks.get(name)?.verdict ?? { state: 'unknown', summary: 'not checked yet' };
  }

  reset(): void {
    this.#checks.clear();
  }

  async #poll(checks: readonly Check[], startMs: number): Promise<void> {
    for (const check of checks) check.dueMs = Infinity;
    const targets = checks.map(({ rule }) => rule.target);
    const { agents } = this.#options;
    const responses = await Promise.all(
      this.#voters().map(async (node) => ({
        node,
        response: await agents.call(node, runChecks, { targets }),
      })),
    );
    for (const [index, check] of checks.entries()) {
      const { target, everySeconds } = check.rule;
      const votes = responses.map(({ node, response }) => ({ node, result: response?.results[index] }));
      check.verdict = verdictOf('tcp' in target ? target.tcp : withoutUrlCredentials(target.http), votes);
      const seconds = check.verdict.state === 'unknown' ? Math.min(everySeconds, retrySeconds) : everySeconds;
      check.dueMs = startMs + seconds * 1000;
    }
  }

  /** Chosen from the state, not from the sessions: the first agent that reaches a new leader must not decide alone. */
  #voters(): readonly string[] {
    return [...this.#options.view.nodes.values()]
      .filter((node) => node.status.state === 'ready')
      .map(({ metadata }) => metadata.name)
      .toSorted()
      .slice(0, outsideCheckLimits.nodesMax);
  }
}

/** `down` needs a majority of all voters. The verdict is `unknown` if the missing votes could complete one. */
function verdictOf(target: string, votes: readonly Vote[]): Verdict {
  if (votes.length === 0) {
    return { state: 'unknown', summary: `no ready node has an agent that can check ${target}` };
  }
  const passes = votes.filter(({ result }) => result?.passed === true).length;
  const failures = votes.filter(({ result }) => result?.passed === false).length;
  const nodes = `of ${votes.length} ${votes.length === 1 ? 'node' : 'nodes'}${reasonsOf(votes)}`;
  if (failures * 2 > votes.length)
    return { state: 'down', summary: `${target} is down for ${failures} ${nodes}` };
  if (passes * 2 >= votes.length) return { state: 'up', summary: `${target} is up for ${passes} ${nodes}` };
  return { state: 'unknown', summary: `${target} was checked by only ${passes + failures} ${nodes}` };
}

/** Such as `; pi-1, pi-2: status 503; pi-3: no result`. */
function reasonsOf(votes: readonly Vote[]): string {
  const nodesByReason = new Map<string, readonly string[]>();
  for (const { node, result } of votes) {
    if (result?.passed === true) continue;
    const reason = result?.reason ?? 'no result';
    nodesByReason.set(reason, [...(nodesByReason.get(reason) ?? []), node]);
  }
  return [...nodesByReason].map(([reason, nodes]) => `; ${nodes.join(', ')}: ${reason}`).join('');
}
