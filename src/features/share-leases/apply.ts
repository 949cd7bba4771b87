// Keeps `shareLease` of each replica in line with its service (schema.ts).

import type { ApplyResult } from '../../model/command.ts';
import { servesDns } from '../../model/network/dns-servers.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { hasOneReplica } from '../../model/services/image-volumes.ts';
import { leasedBy, sharesOf } from '../../model/services/written-data.ts';
import { fenceSettingOf, isSpared } from '../../model/volumes/spared.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import type { ShareLeaseCommand } from './schema.ts';

export const shareLeaseState = {
  appliers: { 'service.leaseShares': leaseShares, 'assignment.holdLease': holdLease },
  afterCommand: markReplicas,
} satisfies FeatureState<ShareLeaseCommand>;

function leaseShares(overlay: Overlay, { name, isLeased }: CommandOf<'service.leaseShares'>): ApplyResult {
  const service = overlay.get('service', name);
  if (service === undefined) return stale(`service "${name}" is gone`);
  const status = withField(service.status, 'leasesShares', isLeased || undefined);
  overlay.put('service', { ...service, status });
  return { kind: 'done' };
}

function holdLease(overlay: Overlay, command: CommandOf<'assignment.holdLease'>): ApplyResult {
  const replica = overlay.get('assignment', command.name);
  if (replica?.metadata.resourceVersion !== command.resourceVersion)
    return stale(`assignment "${command.name}" has changed`);
  overlay.put('assignment', { ...replica, spec: { ...replica.spec, shareLease: 'held' } });
  return { kind: 'done' };
}

function markReplicas(overlay: Overlay): void {
  if (overlay.levelAfter < 6) return;
  const isChanged =
    overlay.level < overlay.levelAfter ||
    overlay.changes(
      'service',
      ({ spec, status }) => leasedBy(spec)[0] && [hasOneReplica(spec), status.leasesShares],
    ) ||
    overlay.changes('service', (service) => servesDns(service) || undefined) ||
    overlay.changes('volume', ({ spec }) => fenceSettingOf(spec)) ||
    overlay.changes('assignment', ({ spec }) => leasedBy(spec.workload)[0]);
  if (!isChanged) return;
  for (const replica of overlay.all('assignment').filter(needsLease)) {
    const service = overlay.get('service', replica.spec.service);
    if (service?.metadata.uid !== replica.spec.serviceUid) continue;
    const lease = shareLeaseOf(replica, service, overlay);
    if (lease !== replica.spec.shareLease)
      overlay.put('assignment', { ...replica, spec: withField(replica.spec, 'shareLease', lease) });
  }
}

const needsLease = ({ spec }: Assignment): boolean => leasedBy(spec.workload).length > 0;

function shareLeaseOf(
  { metadata, spec }: Assignment,
  service: Service,
  overlay: Overlay,
): Assignment['spec']['shareLease'] {
  if (!hasOneReplica(service.spec)) return undefined;
  const members = overlay.membersOf(service.spec.app ?? '');
  if (sharesOf(spec.workload).length === 0 && isSpared(members, overlay.volumes())) return undefined; // H6
  if (service.status.leasesShares !== true) return 'none'; // H3
  const isNew = overlay.before('assignment', metadata.name) === undefined;
  return isNew || spec.shareLease === 'held' ? 'held' : 'offered'; // H2
}
