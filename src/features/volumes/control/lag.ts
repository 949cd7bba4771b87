// Keeps a bound in the log on the writes that each copy lacks, so that a new leader can fail over to a copy that is merely old.
//
// After a long power cut, a copy is hours old, and the new leader does not know when the owner last ran. But a fenced owner writes only
// while it has a lease. So `lagSeconds` bounds the time for which leaders have renewed that lease since the copy was made. The leader
// grants that time in advance, one step at a time, and goes back to one step when the copy is fresh. Copies that arrive in time
// therefore cause no entries. A bound beyond `maxAgeSeconds` is useless, and is removed.
//
// Users that the fence spares also write without a leader. The bound includes that time once their node is back. If it never returns,
// nothing tells that time from a power cut, and the group fails over.

import { limits } from '../../../lib/limits.ts';
import type { Volume } from '../../../model/objects.ts';
import { secondsSince } from '../../../model/volumes/ages.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { automaticFailoverOf, policyOf, reliesOnCopy } from '../../../model/volumes/policy.ts';
import { isDown, volumeEpoch, type VolumeFacts, type VolumeStep } from './copies.ts';
import { copyIn } from './states.ts';

/** A holder that falls behind causes at most this many entries. */
const stepsMax = 4;
const stepSecondsMin = 30;

interface LagScale {
  readonly stepSeconds: number;
  readonly secondsMax: number;
  readonly leaseSeconds: number;
}

/**
 * For how many seconds of writes the copy on `holder` can be behind. Infinite if the log has no bound for one
 * of the volumes.
 */
export const lagSecondsOf = (volumes: readonly Volume[], holder: string): number =>
  Math.max(
    ...volumes.map(
      ({ status: { lagSeconds = {} } }) => new Map(Object.entries(lagSeconds)).get(holder) ?? Infinity,
    ),
  );

/** The controller asks it in each pass for the `volume.lag` commands of each group. */
export class LagBounds {
  readonly #facts: VolumeFacts;
  readonly #nowMs: () => number;
  /** By group and holder: the bound that this leader has proposed last, and when the step that it added ends. */
  readonly #grants = new Map<string, { readonly seconds: number; readonly untilMs: number }>();

  constructor(facts: VolumeFacts, nowMs: () => number) {
    this.#facts = facts;
    this.#nowMs = nowMs;
  }

  stepsOf(group: VolumeGroup): readonly VolumeStep[] {
    const { states } = this.#facts;
    const isRenewing = states.hadContact(group.node) && states.silentMs(group.node) < limits.nodeUnknownMs;
    const volumes = group.volumes.filter(reliesOnCopy);
    if (!isRenewing || volumes[0]?.status.fence?.acknowledged !== true) return [];
    for (const [key, { untilMs }] of this.#grants)
      if (untilMs + limits.nodeUnknownMs <= this.#nowMs()) this.#grants.delete(key);
    const scale = lagScaleOf(group);
    const bounds = holdersOf(group)
      .map((holder) => [holder, this.#boundOf(volumes, holder, scale)] as const)
      .filter(([, seconds]) => seconds <= scale.secondsMax);
    const isRecorded = ({ status: { lagSeconds = {} } }: Volume): boolean =>
      Object.keys(lagSeconds).length === bounds.length &&
      bounds.every(([holder, seconds]) => lagSeconds[holder] === seconds);
    if (volumes.every(isRecorded)) return [];
    return [{ kind: 'volume.lag', volumes: volumes.map(volumeEpoch), seconds: Object.fromEntries(bounds) }];
  }

  #boundOf(volumes: readonly Volume[], holder: string, { stepSeconds, leaseSeconds }: LagScale): number {
    const { view, states } = this.#facts;
    const recorded = lagSecondsOf(volumes, holder);
    const isAboutToReport =
      !states.last.has(holder) && !isDown(holder, view) && states.ledMs() < limits.nodeDownMs;
    if (isAboutToReport) return recorded;
    const ageSeconds = Math.max(...volumes.map((volume) => ageSecondsOf(volume, holder, this.#facts)));
    if (ageSeconds < stepSeconds) return stepSeconds;
    if (recorded === Infinity) return recorded;
    const key = `${volumes[0]?.metadata.uid} ${holder}`;
    const last = this.#grants.get(key);
    const isContinued = last?.seconds === recorded;
    if (ageSeconds < recorded || (isContinued && this.#nowMs() < last.untilMs)) return recorded;
    // Since the last step ended, the owner may have run on its lease without a leader.
    const unseenSeconds = volumes[0]?.status.fence?.spared === undefined ? leaseSeconds : Infinity;
    const gapSeconds = isContinued ? 0 : Math.min(unseenSeconds, ageSeconds - recorded);
    const seconds = recorded + gapSeconds + stepSeconds;
    this.#grants.set(key, { seconds, untilMs: this.#nowMs() + stepSeconds * 1_000 });
    return seconds;
  }
}

/** A step is longer than the interval between copies, even if it then exceeds the maximum. */
function lagScaleOf({ volumes }: VolumeGroup): LagScale {
  const { maxAgeSeconds = 0 } = automaticFailoverOf(volumes) ?? {};
  const { leaseSeconds = 0 } = volumes[0]?.status.fence ?? {};
  const secondsMax = maxAgeSeconds - leaseSeconds;
  const interval = Math.min(...volumes.filter(reliesOnCopy).map(({ spec }) => policyOf(spec).everySeconds));
  const generous = Math.max(secondsMax / stepsMax, 2 * interval, stepSecondsMin);
  return {
    secondsMax,
    leaseSeconds,
    stepSeconds: Math.floor(Math.max(1.25 * interval, Math.min(generous, secondsMax))),
  };
}

function ageSecondsOf({ metadata, status }: Volume, holder: string, { states }: VolumeFacts): number {
  const copy = copyIn(states.last.get(holder), metadata);
  if (copy?.epoch !== status.epoch || states.times.isAgeUnknown(holder, metadata.uid)) return Infinity;
  return secondsSince(copy.time, states.wallMs());
}
