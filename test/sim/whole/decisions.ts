// Judges what the controllers of one peer decide, in the moment in which they do, by the state that they see.
//
// D1. They never stop a ready replica that a service needs to keep `unavailable` of its rollout (test/control/limits.ts). Where a new
//     replica has no place beside the old one, one replica at a time may go first.
// D2. They spread a service only while all of its replicas are ready, and none is moving.

import type { CommandBody } from '../../../src/model/command.ts';
import type { Service } from '../../../src/model/objects.ts';
import { isRecreated } from '../../../src/model/services/recreate.ts';
import { isLive, isReady } from '../../../src/model/services/replica.ts';
import { rolloutRules } from '../../../src/model/services/rollout-policy.ts';
import type { View } from '../../../src/server/state/view.ts';
import { stopsBelowLimit } from '../../control/limits.ts';
import { Violation } from '../observation.ts';
import { stateOf } from './workload.ts';

export class Decisions {
  readonly #view: View;
  /** Ids of assignments whose stop is on its way. */
  readonly #stopping = new Set<string>();

  constructor(view: View) {
    this.#view = view;
  }

  /** Throws a {@link Violation}. The answer is to be called once `body` has settled. */
  proposed(body: CommandBody): () => void {
    if (body.kind === 'assignment.create' && body.spreads === true) this.#checkSpread(body.service);
    if (body.kind !== 'assignment.stop') return () => {};
    const { assignmentId, generation } = body;
    this.#stopping.add(assignmentId);
    const row = this.#view.assignments.get(assignmentId);
    const service = row && this.#view.services.get(row.spec.service);
    const isJudged =
      service?.metadata.generation === generation && !isRecreated(service) && service.spec.stopped !== true;
    if (isJudged) {
      const unavailable = this.#allowedToLack(service);
      const [needed] = stopsBelowLimit(service, this.#stopping, { view: this.#view, unavailable });
      if (needed !== undefined) {
        throw new Violation(
          `limits: ${needed} is stopped, though ${service.metadata.name} may lack ${unavailable}: ${stateOf(service, this.#view)}`,
        );
      }
    }
    return () => void this.#stopping.delete(assignmentId);
  }

  /** A replica may move only while all of its service are ready (D2). */
  #checkSpread(name: string): void {
    const live = this.#view.assignmentsOfService(name).filter(isLive);
    if (live.length !== this.#view.services.get(name)?.spec.replicas || !live.every(isReady))
      throw new Violation(`spread: a replica of ${name} moves while another is missing or moving`);
  }

  /** Replicas that are apart, or have a volume, may have no place beside the old ones. Those that have no place at all hold up no other. */
  #allowedToLack({ metadata, spec }: Service): number {
    const { unavailable } = rolloutRules(spec);
    if (spec.placement.apart !== true && spec.volumes === undefined) return unavailable;
    const live = this.#view.assignmentsOfService(metadata.name).filter(isLive);
    const placed = new Set(live.map((row) => row.spec.index));
    const homeless = Array.from({ length: spec.replicas }, (_, index) => index).filter(
      (index) => !placed.has(index),
    );
    return Math.max(1, unavailable) + homeless.length;
  }
}
