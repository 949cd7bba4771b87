// The error for a zone that is too large to scan repeatedly.

import { dnsRecordLimits } from './limits.ts';
import { ProviderError } from './provider.ts';

export const tooMany = (zone: string): ProviderError =>
  new ProviderError(
    'TOO_LARGE',
    `the zone ${zone} has more than ${dnsRecordLimits.dnsZoneRecordsMax} records: delegate a smaller one to the cluster`,
  );
