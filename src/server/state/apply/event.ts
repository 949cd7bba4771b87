// Events, as written by the leader's recorder. They are for operators; no decision depends on them.
// E1. A repeated event of the same object is counted, not stored twice: an event's name is derived from its
//     content.
// E2. At most `eventLimits.keptMax` are kept; the least recently seen are dropped first.

import { digest128 } from '../../../lib/hash.ts';
import { eventLimits } from '../../../lib/limits.ts';
import type { ApplyResult, SeenEvent } from '../../../model/command.ts';
import type { Event, Service } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { byCodeUnits } from '../row.ts';
import type { CommandOf } from './validate.ts';

export function recordEvents(overlay: Overlay, command: CommandOf<'event.record'>): ApplyResult {
  for (const seen of command.events) record(overlay, seen);
  evictOldest(overlay);
  return { kind: 'done' };
}

/** Records an event that apply itself causes. */
export function recordEvent(overlay: Overlay, event: Event['spec']): void {
  record(overlay, { ...event, count: 1, firstSeen: overlay.time, lastSeen: overlay.time });
  evictOldest(overlay);
}

/** Records that `service` is scaled to `replicas` for the reason `why`. */
export function recordScaling(overlay: Overlay, service: Service, replicas: number, why: string): void {
  const { name, uid } = service.metadata;
  recordEvent(overlay, {
    regarding: { kind: 'Service', name, uid },
    type: 'Normal',
    reason: 'Scaled',
    message: `scaled from ${service.spec.replicas} to ${replicas} replicas: ${why}`,
    source: 'scheduler',
  });
}

/** Counts a repeated event instead of storing it twice (E1). */
function record(overlay: Overlay, seen: SeenEvent): void {
  const { count, firstSeen, lastSeen, ...spec } = seen;
  const name = nameOf(spec);
  const existing = overlay.get('event', name);
  overlay.put(
    'event',
    existing === undefined
      ? {
          kind: 'Event',
          metadata: overlay.metadata({ name, labels: {} }),
          spec,
          status: { count, firstSeen, lastSeen },
        }
      : { ...existing, status: { ...existing.status, count: existing.status.count + count, lastSeen } },
  );
}

/** A DNS label: the object's name as far as it fits, and a digest of the event's content. */
function nameOf({ regarding, type, reason, message, source }: Event['spec']): string {
  const content = [regarding.kind, regarding.name, regarding.uid, type, reason, message, source];
  const digest = digest128(JSON.stringify(content)).toString(16).padStart(32, '0');
  return `${regarding.name.slice(0, 40)}-${digest.slice(0, 16)}`;
}

/** Drops the least recently seen events beyond the limit (E2). */
function evictOldest(overlay: Overlay): void {
  const events = overlay.events();
  const excess = events.length - eventLimits.keptMax;
  if (excess <= 0) return;
  const oldestFirst = events.toSorted(
    (a, b) =>
      byCodeUnits(a.status.lastSeen, b.status.lastSeen) || byCodeUnits(a.metadata.name, b.metadata.name),
  );
  for (const event of oldestFirst.slice(0, excess)) overlay.delete(event);
}
