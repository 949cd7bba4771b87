// Asks each agent whether its node has the paths that services and jobs mount. Only a change enters the log.
//
// Q1. The first reports about a new path go into one command, so that the fastest node does not get every replica.
// Q2. A node is asked at once when its agent connects, and when a spec with such a path changes. One that lacks a path is also asked when
//     a replica starts, gets ready or ends there, since that may have created it.
// Q3. A poll leaves out the paths that were present, except every few minutes, and after a replica that needs one has started or ended.
//
// A new path counts within 30 s. One that vanishes is noticed within 7 minutes, and stops no replica.

import type { Assignment, Node } from '../../model/objects.ts';
import { pathLimits, type PathState, type RequiredPath } from '../../model/scheduling/path-schema.ts';
import { reportedPaths, askedPaths } from '../../model/scheduling/paths.ts';
import { guardedDirectories, mountsSetting } from '../../model/security/privileges.ts';
import type { BodyOf } from '../../protocol/agent/declare.ts';
import type { checkPaths } from '../../protocol/agent/paths.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { byCodeUnits } from '../../server/state/row.ts';
import { same } from '../../server/state/same.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { pollLimits } from './limits.ts';
import type { PathCommand } from './schema.ts';

interface PathControllerOptions {
  readonly view: View;
  readonly isConnected: (node: string) => boolean;
  /** Resolves with undefined if the agent does not respond, and never rejects. */
  readonly ask: (
    node: string,
    request: BodyOf<typeof checkPaths>,
  ) => Promise<readonly PathState[] | undefined>;
  readonly propose: (term: number, command: PathCommand) => Promise<unknown>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

/** The requests about one list of paths. Responses about an earlier list end up in a survey that nothing reads. */
interface Survey {
  readonly paths: RequiredPath[];
  readonly startedMs: number;
  /** By node. One without an entry is due. */
  readonly dueMs: Map<string, number>;
  readonly pending: Set<string>;
  /** The last states by node, and until when present paths need no check (Q3). */
  readonly known: Map<string, { readonly states: readonly PathState[]; readonly untilMs: number }>;
  /** The responses that the rows may not have yet, by node. */
  readonly reports: Map<string, readonly PathState[]>;
}

export class PathController extends LeaderLoop {
  readonly #options: PathControllerOptions;
  #survey: Survey | undefined;

  constructor(options: PathControllerOptions) {
    super(options.onError);
    this.#options = options;
  }

  override stop(): void {
    super.stop();
    this.#survey = undefined;
  }

  /** Makes a node that has just connected due for a check of its paths (Q2). */
  onSession(node: string): void {
    this.#survey?.dueMs.delete(node);
    this.#survey?.known.delete(node);
  }

  /** Makes nodes due for a check when a spec or a replica may have changed their paths (Q2). */
  onChanges(changes: readonly RowChange[]): void {
    if (this.#survey === undefined) return;
    if (changes.some(changesPaths)) {
      this.#survey = undefined;
      queueMicrotask(() => this.tick());
    }
    for (const { before, after } of changes) {
      if (before?.kind !== 'Assignment' || after?.kind !== 'Assignment' || !hasAdvanced(before, after))
        continue;
      if (askedPaths(after.spec.workload).length > 0) this.#survey?.known.delete(after.spec.node); // Q3
      const { paths = [] } = this.#options.view.nodes.get(after.spec.node)?.status ?? {};
      if (paths.some(({ state }) => state === 'missing')) this.#survey?.dueMs.delete(after.spec.node);
    }
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, propose, nowMs } = this.#options;
    const survey = (this.#survey ??= this.#newSurvey());
    const { paths, pending } = survey;
    for (const node of view.nodes.values()) {
      if (this.#isDue(survey, node)) void this.attempt(() => this.#ask(survey, node.metadata.name));
    }
    if (pending.size > 0 && nowMs() < survey.startedMs + pollLimits.gatherMs) return undefined; // Q1
    for (const [node, states] of survey.reports) {
      const stored = view.nodes.get(node)?.status.paths;
      if (stored === undefined || same(stored, reportedPaths(paths, states))) survey.reports.delete(node);
    }
    if (survey.reports.size === 0) return undefined;
    const reports = [...survey.reports]
      .slice(0, pollLimits.reportsMax)
      .map(([node, states]) => ({ node, states }));
    return () => propose(term, { kind: 'node.paths', fence: { term }, paths, reports });
  }

  #newSurvey(): Survey {
    const { view, nowMs } = this.#options;
    const all = [...view.services.values(), ...view.table('job').values()].flatMap(({ spec }) =>
      askedPaths(spec),
    );
    const paths = [...new Map(all.map((one) => [JSON.stringify(one), one]))]
      .sort(([a], [b]) => byCodeUnits(a, b))
      .slice(0, pathLimits.pathsMax)
      .map(([, one]) => one);
    return {
      paths,
      startedMs: nowMs(),
      dueMs: new Map(),
      pending: new Set(),
      known: new Map(),
      reports: new Map(),
    };
  }

  #isDue({ paths, dueMs, pending }: Survey, { metadata: { name }, status }: Node): boolean {
    const { isConnected, nowMs } = this.#options;
    if (status.paths === undefined || status.paths.length + paths.length === 0) return false;
    return !pending.has(name) && (dueMs.get(name) ?? -Infinity) <= nowMs() && isConnected(name);
  }

  async #ask({ paths, dueMs, pending, known, reports }: Survey, node: string): Promise<void> {
    const { view, ask, nowMs } = this.#options;
    const directories = developerDirectories(view);
    dueMs.set(node, nowMs() + pollLimits.pollMs);
    const last = known.get(node);
    const cached = last !== undefined && nowMs() < last.untilMs ? last : undefined;
    const asked = paths.filter((_, at) => cached?.states[at] !== 'present'); // Q3
    if (cached !== undefined && asked.length === 0) return;
    pending.add(node);
    const found = await ask(node, { paths: asked, directories });
    pending.delete(node);
    if (found?.length === asked.length) {
      const states = paths.map((one) => found[asked.indexOf(one)] ?? 'present');
      reports.set(node, states);
      if (known.get(node) === last)
        known.set(node, { states, untilMs: cached?.untilMs ?? nowMs() + pollLimits.recheckMs });
    } else dueMs.set(node, nowMs() + pollLimits.retryMs);
    this.tick();
  }
}

/** Those in which developers may have planted links; none in an insecure cluster. */
export const developerDirectories = ({ security, settings }: View): string[] =>
  security.cluster?.mode === 'locked' ? [...guardedDirectories(settings.get(mountsSetting)?.spec.data)] : [];

function changesPaths({ before, after }: RowChange): boolean {
  const specs = [before, after].map((row) =>
    row?.kind === 'Service' || row?.kind === 'Job' ? row.spec : undefined,
  );
  return specs[0] !== specs[1] && specs.some((spec) => spec !== undefined && askedPaths(spec).length > 0);
}

const hasAdvanced = ({ status: before }: Assignment, { status: after }: Assignment): boolean =>
  before.state !== after.state || before.ready !== after.ready;
