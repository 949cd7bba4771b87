// The feature registry, peer part: the controllers of each feature, in the order in which they start.

import { scalingControllers } from '../features/autoscaling/wiring.ts';
import { certificateController } from '../features/certificates/wiring.ts';
import { dnsRecordController, dnsZonesOf } from '../features/dns-records/wiring.ts';
import { queueControllers } from '../features/queues/wiring.ts';
import type { Controller } from './control/leader-loop.ts';
import type { FeatureHost } from './feature.ts';

export function featureControllers(host: FeatureHost): readonly Controller[] {
  const dnsZones = dnsZonesOf(host);
  return [
    dnsRecordController(host, dnsZones),
    certificateController(host, dnsZones),
    ...scalingControllers(host),
    ...queueControllers(host),
  ];
}
