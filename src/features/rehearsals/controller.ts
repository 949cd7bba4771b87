// Carries out the requested rehearsals, one at a time, and requests those that the schedule asks for.
// Owns: the attempt in flight, and for how long each request has waited. A new leader begins both again.
//
// One rehearsal runs at a time. It gives way to updates, rollouts, moves, restores and backups, and is impossible after waiting for 5
// minutes. It reads each copy for at most 5 minutes, and has a damaged one repaired. A mirror cannot be read while it is in use, so a
// synchronous volume is rehearsed on the node with its copy.

import type { Clock } from '../../lib/clock.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import { rehearsalSetting } from '../../model/rehearsal-schedule.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { RowChange } from '../../server/state/view.ts';
import { appIn } from '../updates/state/facts.ts';
import { Attempt, type AttemptParts } from './attempt.ts';
import { otherWorkOn } from './control/other-work.ts';
import { rehearsalLimits } from './limits.ts';
import { planRehearsal, type Stage } from './plan.ts';
import { dueApp } from './schedule.ts';
import { type Verdict } from './schema.ts';
import { rehearsalsOf, revisionsOf } from './state/records.ts';

export interface RehearsalParts extends AttemptParts {
  readonly propose: Propose;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly newId: () => string;
  readonly onError: (error: unknown) => void;
}

interface Request {
  readonly term: number;
  readonly app: AppMembers;
  readonly id: string;
}

interface Patience {
  attempts: number;
  /** Since when it has been waiting, in monotonic milliseconds. */
  sinceMs?: number | undefined;
}

type Step = () => Promise<unknown>;

/** Changes with a stop, a start, and the failover or move of a volume. */
const placesOf = ({ services }: AppMembers): string =>
  JSON.stringify(services.map(({ spec, status }) => [spec.stopped, status.volumes]));

export class RehearsalController extends LeaderLoop {
  readonly #parts: RehearsalParts;
  /** By the id of a request. */
  #patience = new Map<string, Patience>();
  #running: (Request & { readonly ended: AbortController }) | undefined;
  /** False once a look has found no request, so that an idle cluster reads no service. */
  #mayHaveRequests = true;
  #lookMs = 0;

  constructor(parts: RehearsalParts) {
    super(parts.onError);
    this.#parts = parts;
  }

  override start(term: number): void {
    this.stop();
    super.start(term);
  }

  override stop(): void {
    super.stop();
    this.#running?.ended.abort();
    this.#patience.clear();
    this.#mayHaveRequests = true;
  }

  onChanges(changes: readonly RowChange[]): void {
    this.#mayHaveRequests ||= changes.some(
      ({ after }) => after?.kind === 'Service' && after.status.rehearsal?.run !== undefined,
    );
  }

  override tick(): void {
    if (this.#running !== undefined && this.#mustGiveWay(this.#running)) this.#running.ended.abort();
    super.tick();
  }

  /** Whether the attempt must end, because its request is gone, or the app has changed or is busy (R2). */
  #mustGiveWay({ app: before, id }: Request): boolean {
    const { view } = this.#parts;
    const app = appIn(rowsOf(view), before.name);
    if (app === undefined || rehearsalsOf(app).run?.id !== id) return true;
    const hasChanged = revisionsOf(app) !== revisionsOf(before) || placesOf(app) !== placesOf(before);
    return hasChanged || otherWorkOn(view, app) !== undefined;
  }

  protected next(term: number): Step | undefined {
    const { view, clock, propose, newId } = this.#parts;
    const isUnused = !this.#mayHaveRequests && view.settings.get(rehearsalSetting) === undefined;
    if (isUnused || clock.monotonicMs() < this.#lookMs) return undefined;
    this.#lookMs = clock.monotonicMs() + rehearsalLimits.lookMs;
    const requests = this.#requests(term);
    this.#mayHaveRequests = requests.length > 0;
    this.#patience = new Map(requests.map(({ id }) => [id, this.#patience.get(id) ?? { attempts: 0 }]));
    for (const request of requests) {
      const step = this.#stepFor(request);
      if (step !== undefined) return step;
    }
    const name = requests.length === 0 ? dueApp(view, clock.wallMs()) : undefined;
    return name === undefined
      ? undefined
      : () => propose(term, { kind: 'rehearsal.start', name, id: newId() });
  }

  #requests(term: number): readonly Request[] {
    const rows = rowsOf(this.#parts.view);
    const requesting = rows.all('service').filter(({ status }) => status.rehearsal?.run !== undefined);
    return [...new Set(requesting.map(appNameOf))].flatMap((name) => {
      const app = appIn(rows, name);
      const id = app && rehearsalsOf(app).run?.id;
      return app === undefined || id === undefined ? [] : { term, app, id };
    });
  }

  #stepFor(request: Request): Step | undefined {
    const nowMs = this.#parts.clock.monotonicMs();
    const patience = this.#patience.get(request.id) ?? { attempts: 0 };
    const plan = planRehearsal(this.#parts, request.app);
    if (plan.kind === 'decided') return () => this.#end(request, plan.verdict);
    if (plan.kind === 'waits') {
      const activity = `waiting for ${plan.awaited}`;
      if (nowMs - (patience.sinceMs ??= nowMs) > rehearsalLimits.waitMs)
        return () => this.#end(request, { result: 'impossible', message: `it gave up ${activity}` });
      const isNoted = rehearsalsOf(request.app).run?.activity === activity;
      return isNoted ? undefined : () => this.#note(request, activity);
    }
    if (patience.attempts >= rehearsalLimits.attemptsMax) {
      const message = `it was interrupted ${patience.attempts} times, by other work or by the agent of ${plan.node}`;
      return () => this.#end(request, { result: 'impossible', node: plan.node, message });
    }
    patience.attempts += 1;
    patience.sinceMs = undefined;
    return () => this.#rehearse(request, plan);
  }

  async #rehearse(request: Request, stage: Stage): Promise<void> {
    const { propose, newId } = this.#parts;
    const ended = new AbortController();
    this.#running = { ...request, ended };
    try {
      const outcome = await new Attempt(this.#parts, {
        app: request.app,
        stage,
        signal: ended.signal,
        onActivity: (activity) => this.#note(request, activity),
        // No failover can use a damaged copy, so its repair does not wait for the interval.
        onDamage: (name) =>
          propose(request.term, { kind: 'volume.startTask', name, id: newId(), task: 'copy' }),
      }).run();
      // A node that gives up its copy for other work may respond before the next tick has seen that work.
      if (outcome === 'interrupted' || (outcome.result === 'impossible' && this.#mustGiveWay(request)))
        return;
      await this.#end(request, { ...outcome, node: stage.node });
    } finally {
      this.#running = undefined;
    }
  }

  #note({ term, app: { name }, id }: Request, activity: string): Promise<unknown> {
    return this.#parts.propose(term, { kind: 'rehearsal.note', fence: { term }, name, id, activity });
  }

  #end({ term, app, id }: Request, verdict: Verdict): Promise<unknown> {
    const about = { fence: { term }, name: app.name, id, revisions: revisionsOf(app) };
    return this.#parts.propose(term, { kind: 'rehearsal.end', ...about, verdict });
  }
}
