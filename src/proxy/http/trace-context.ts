// Continues the W3C trace context of a request (https://www.w3.org/TR/trace-context/).
//
// Only a hop within the cluster decides whether its request is sampled. Any other client could flood the receiver by setting the
// flag or by choosing trace ids, also through a trusted proxy, so its requests are sampled at random.

import { randomId } from '../../lib/hash.ts';
import type { RequestTrace } from '../../protocol/agent/otel.ts';
import type { Exchange, TraceContext } from './exchange.ts';
import { headChangesOf } from './request-head.ts';

/** A longer `tracestate` is forwarded, but not exported. */
const stateCharsMax = 512;

const parentPattern =
  /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-[^,]*)?$/;

/** Undefined for a missing, invalid or repeated header. Later versions may append fields. */
function parseParent(header = ''): RequestTrace | undefined {
  const [, version, traceId, spanId = '', flags = '', more] = parentPattern.exec(header) ?? [];
  if (traceId === undefined || (version === '00' && more !== undefined)) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}

/** At 0 percent the headers stay unchanged, so that services keep their own sampling. The client's ids still reach the access log. */
export function traceContextOf(
  exchange: Exchange,
  percent: number,
  random: () => number,
): TraceContext | undefined {
  const parent = parseParent(exchange.header('traceparent'));
  if (percent === 0) return parent && { trace: { ...parent, isSampled: false } };
  const isSampled =
    parent !== undefined && exchange.requester.via === 'hop' ? parent.isSampled : random() * 100 < percent;
  const traceId = parent?.traceId ?? randomId();
  const spanId = randomId().slice(-16);
  const state = parent && exchange.header('tracestate');
  const traceState = state !== undefined && state.length <= stateCharsMax ? state : undefined;
  const traceparent = ['traceparent', `00-${traceId}-${spanId}-${isSampled ? '01' : '00'}`] as const;
  return {
    trace: { traceId, spanId, parentSpanId: parent?.spanId, traceState, isSampled },
    headChanges: headChangesOf(parent === undefined ? [traceparent, ['tracestate', '']] : [traceparent]),
  };
}
