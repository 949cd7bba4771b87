// Bounds of DNS records, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { MiB } from '../../lib/limits.ts';

export const dnsRecordLimits = {
  /** For one request to a DNS provider, in milliseconds. */
  dnsProviderMs: 10_000,
  /** Between two requests to a DNS provider on average, in milliseconds. */
  dnsRequestMs: 250,
  /** So many go at once after a pause. */
  dnsBurst: 4,
  /** After this peer became the leader, until it writes the first record, in milliseconds: requests of the last leader have ended. */
  dnsTakeOverMs: 12_000,
  /** Between two looks whether somebody changed the records, in milliseconds. */
  dnsLookMs: 600_000,
  /** The same while the provider does not take the records of some host, in milliseconds. */
  dnsRefusedMs: 60_000,
  /** After a change of nodes or routes, until the records follow, in milliseconds: further changes come along. */
  dnsSettleMs: 1_000,
  /** After a failure at a DNS provider, until the next try, in milliseconds; twice as long after each further one. */
  dnsRetryMs: 5_000,
  dnsRetryMaxMs: 600_000,
  /** The longest pause that a DNS provider may ask for, in milliseconds. */
  dnsPauseMaxMs: 3_600_000,
  /** Of one answer of a DNS provider. */
  dnsResponseBytesMax: 4 * MiB,
  /** Records of a zone that the cluster keeps records in. */
  dnsZoneRecordsMax: 10_000,
} as const;

assert(dnsRecordLimits.dnsProviderMs < dnsRecordLimits.dnsTakeOverMs, 'one leader at a time writes records');
