// Node scores from scheduling plugins (`placement.plugin`). The scheduler is synchronous and a plugin is
// another process, so the leader requests scores before it plans a workload, and caches them.
// S1. A workload waits only for its own scores, and the plugin's runner limits that time.
// S2. Without a response, the built-in strategy decides alone, and an event gives the reason.
// S3. Scores are valid for one generation of the workload. They expire with time, and when a node appears or
//     changes its labels, but only after one plan, so a cluster whose nodes change constantly still places
//     replicas.

import { messageOf } from '../../../lib/errors.ts';
import { jobNameOf } from '../../../model/jobs/jobs.ts';
import type { Resources, Service } from '../../../model/objects.ts';
import type { NodeScores, ScoreQuestion } from '../../../protocol/plugin-messages.ts';
import type { RowChange, View } from '../../state/view.ts';
import type { EventSpec } from '../event-rules.ts';
import { controlLimits } from '../limits.ts';

export interface PluginScoresOptions {
  readonly view: Pick<View, 'nodes'>;
  /** Rejects with the reason if the plugin returns no scores in time. */
  readonly ask: (plugin: string, question: ScoreQuestion) => Promise<NodeScores>;
  readonly onEvent: (event: EventSpec) => void;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
}

/**
 * The score of `node` for one more replica, given that it already has `replicas` of the workload. The highest
 * wins.
 */
export type Score = (node: string, replicas: number) => number;

interface Entry {
  readonly generation: number;
  state: 'asked' | 'answered' | 'used';
  expiresMs: number;
  score: Score | undefined;
  /** The last failure that an event reported. */
  failure: string | undefined;
}

export class PluginScores {
  readonly #options: PluginScoresOptions;
  /** By the uid of the workload. */
  readonly #entries = new Map<string, Entry>();
  #asking = 0;

  constructor(options: PluginScoresOptions) {
    this.#options = options;
  }

  /**
   * Whether `workload` can be planned now. If not, a request to its plugin is in flight: call again at the
   * next tick.
   */
  prepare(workload: Service): boolean {
    const { plugin } = workload.spec.placement;
    if (plugin === undefined) return true;
    const { uid, generation } = workload.metadata;
    const nowMs = this.#options.nowMs();
    const known = this.#entries.get(uid);
    if (known?.state === 'asked') return false;
    if (known?.generation === generation && (known.state === 'answered' || nowMs < known.expiresMs)) {
      known.state = 'used'; // S3
      return true;
    }
    if (this.#asking >= controlLimits.scoreQuestionsMax) return false;
    const expiresMs = nowMs + controlLimits.scoresKeptMs;
    const entry: Entry = { generation, state: 'asked', expiresMs, score: undefined, failure: known?.failure };
    this.#entries.set(uid, entry);
    void this.#ask(plugin, workload, entry);
    return false;
  }

  of({ metadata, spec }: Service): Score | undefined {
    return spec.placement.plugin === undefined ? undefined : this.#entries.get(metadata.uid)?.score;
  }

  clear(): void {
    this.#entries.clear();
  }

  onChanges(changes: readonly RowChange[]): void {
    if (this.#entries.size === 0) return;
    for (const { before, after } of changes) {
      if (before !== undefined && after === undefined) this.#entries.delete(before.metadata.uid);
      if (after?.kind !== 'Node' || before?.metadata.labels === after.metadata.labels) continue;
      for (const entry of this.#entries.values()) entry.expiresMs = 0; // S3
    }
  }

  async #ask(plugin: string, workload: Service, entry: Entry): Promise<void> {
    const { ask, view, onEvent } = this.#options;
    this.#asking += 1;
    try {
      entry.score = scoreBy(await ask(plugin, questionOf(workload, view)));
      entry.failure = undefined;
    } catch (error) {
      const { metadata, spec } = workload;
      const regarding = { ...subjectOf(workload), uid: metadata.uid };
      const message = `plugin ${plugin} gave no scores, so the strategy ${spec.placement.strategy} decides: ${messageOf(error)}`;
      if (message !== entry.failure)
        onEvent({ regarding, type: 'Warning', reason: 'NotScored', message, source: 'scheduler' }); // S2
      entry.failure = message;
    }
    this.#asking -= 1;
    entry.state = 'answered';
  }
}

function scoreBy(scores: NodeScores): Score {
  const lists = new Map(Object.entries(scores).map(([node, score]) => [node, [score].flat()]));
  return (node, replicas) => lists.get(node)?.[replicas] ?? lists.get(node)?.at(-1) ?? 0;
}

/** The scheduler sees a job as a service (src/model/jobs/jobs.ts). */
function subjectOf({ metadata: { name } }: Service): Pick<ScoreQuestion['workload'], 'kind' | 'name'> {
  const job = jobNameOf(name);
  return job === undefined ? { kind: 'Service', name } : { kind: 'Job', name: job };
}

const amounts = ({ cpu, memory }: Resources): Resources => ({ cpu, memory });

function questionOf(workload: Service, view: Pick<View, 'nodes'>): ScoreQuestion {
  const { metadata, spec } = workload;
  return {
    workload: {
      ...subjectOf(workload),
      labels: metadata.labels,
      replicas: spec.replicas,
      resources: amounts(spec.resources),
    },
    nodes: [...view.nodes.values()].map(({ metadata: { name, labels }, status }) => ({
      name,
      labels,
      capacity: amounts(status.capacity),
      allocated: amounts(status.allocated),
    })),
  };
}
