// On the leader: gathers the facts, evaluates them (evaluate.ts), and commits the changes of incidents (transitions.ts).

import type { Clock } from '../../lib/clock.ts';
import { hasRule, isAbandoned, isExpired } from '../../model/alerts/incident.ts';
import type { UsageSource } from '../../protocol/agent/usage.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { CheckRule, OutsideChecks } from './checks.ts';
import { evaluate, type Evaluation } from './evaluate.ts';
import { findInCluster } from './find-cluster.ts';
import type { Facts, Finding } from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';
import { type Alert, type AlertCommand } from './schema.ts';
import { type TrafficSource, TrafficWindow } from './traffic-window.ts';
import { planUpdates, type Timers } from './transitions.ts';

export interface AlertControllerOptions extends Pick<
  Facts,
  'view' | 'states' | 'lastPoll' | 'dnsProblems' | 'peerAheadMs'
> {
  readonly cluster: () => Facts['cluster'];
  readonly usage: Pick<UsageSource, 'now'>;
  readonly traffic: TrafficSource;
  readonly checks: Pick<OutsideChecks, 'run' | 'verdict' | 'reset'>;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly propose: (term: number, command: AlertCommand) => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

export class AlertController extends LeaderLoop {
  readonly #options: AlertControllerOptions;
  readonly #traffic: TrafficWindow;
  #timers: Timers = new Map();
  #evaluatedMs = -Infinity;

  constructor(options: AlertControllerOptions) {
    super(options.onError);
    this.#options = options;
    this.#traffic = new TrafficWindow(options.traffic);
  }

  override stop(): void {
    super.stop();
    this.#timers = new Map();
    this.#traffic.reset();
    this.#options.checks.reset();
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const { view, clock } = this.#options;
    const isUsed = (['channel', 'alert', 'silence'] as const).some((table) => view.table(table).size > 0);
    const elapsedMs = clock.monotonicMs() - this.#evaluatedMs;
    if (elapsedMs < (isUsed ? alertLimits.evaluateEveryMs : alertLimits.unusedEveryMs)) return undefined;
    if (elapsedMs > alertLimits.pauseMs) this.#timers = new Map();
    this.#evaluatedMs = clock.monotonicMs();
    return () => this.#step(term);
  }

  async #step(term: number): Promise<void> {
    const { view, clock, propose } = this.#options;
    const now = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs(), timers: this.#timers };
    const { updates, timers } = planUpdates(view.table('alert'), this.#evaluate(), now);
    this.#timers = timers;
    const fence = { term };
    for (let at = 0; at < updates.length; at += alertLimits.updatesMax)
      await propose(term, {
        kind: 'alert.update',
        fence,
        updates: updates.slice(at, at + alertLimits.updatesMax),
      });
    const hasExpired =
      [...view.table('silence').values()].some((one) => isExpired(one, now.wallMs)) ||
      [...view.table('alert').values()].some(({ status }) =>
        status.incidents.some((one) => isAbandoned(one, now.wallMs)),
      );
    if (hasExpired) await propose(term, { kind: 'alert.expire', fence });
  }

  #evaluate(): Evaluation {
    const { view, states, lastPoll, dnsProblems, peerAheadMs, cluster, usage, checks, clock } = this.#options;
    const rules = [...view.table('alert').values()].filter(hasRule);
    checks.run(rules.flatMap(checkOf));
    if (rules.some(({ spec }) => spec.metric?.startsWith('requests.')))
      this.#traffic.sample(clock.monotonicMs());
    else this.#traffic.reset();
    const facts = { view, cluster: cluster(), nowMs: clock.wallMs() };
    const isWatched = rules.length + view.table('channel').size > 0;
    const always = isWatched ? [] : findInCluster(facts);
    const evaluation = evaluate({
      ...facts,
      states,
      lastPoll,
      dnsProblems,
      peerAheadMs,
      usage: usage.now(),
      traffic: this.#traffic,
      verdictOf: (rule) => checks.verdict(rule),
    });
    // The first finding of a subject counts.
    return isWatched
      ? evaluation
      : { ...evaluation, findings: [...always, ...evaluation.findings.flatMap(unwatched)] };
  }
}

/** Without a channel or a rule, incidents serve only `orion status` and the UIs. News and short problems are then not worth a write. */
function unwatched(finding: Finding): Finding | [] {
  if (finding.kind !== 'problem') return finding;
  if (finding.severity === 'info') return [];
  return { ...finding, forMs: Math.max(finding.forMs, builtInDelayMs.unwatched), skipsPending: true };
}

function checkOf({ metadata: { name }, spec }: Alert): readonly CheckRule[] {
  const { http, tcp, verify, everySeconds = alertLimits.checkSeconds } = spec;
  if (tcp !== undefined) return [{ name, everySeconds, target: { tcp } }];
  return http === undefined
    ? []
    : [{ name, everySeconds, target: { http, ...(verify === false && { verify }) } }];
}
