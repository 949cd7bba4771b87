// The spans of a deployment that has ended. All ids derive from the service's uid and revision.
//
// - `deploy NAME` lasts from the start of the command to the end of the rollout. Its `orion.rollout.result` is `complete`,
//   `failed`, `superseded` or `deleted`.
// - `request` lasts from the start of the command, so it includes uploads, to the commit.
// - `commit` lasts from the leader's proposal to its first action on the committed revision.
// - `replica` lasts from the commit until the replica is ready. Within it, `schedule` ends with the placement, `prepare`
//   with the first process, and `start` when it is ready.

import { hash128 } from '../../lib/hash.ts';
import { deploymentTraceId } from '../../model/otel-options.ts';
import type { Span } from '../../platform/otlp/encoding.ts';
import type { Deployment, ReplicaTimes } from './deployments.ts';

interface Step extends Omit<Span, 'traceId' | 'spanId'> {
  /** Distinguishes it from siblings with the same name. */
  readonly key?: string;
  readonly steps?: readonly (Step | undefined)[];
}

/** The root span comes last. */
export function spansOf(deployment: Deployment): readonly Span[] {
  const traceId = deploymentTraceId(deployment.uid, deployment.revision);
  const flatten = ({ key, steps = [], ...span }: Step, parentSpanId?: string): Span[] => {
    const spanId = hash128(`${parentSpanId ?? traceId} ${key ?? span.name}`).slice(0, 16);
    const children = steps.flatMap((step) => (step === undefined ? [] : flatten(step, spanId)));
    return [...children, { ...span, traceId, spanId, parentSpanId }];
  };
  return flatten(rootOf(deployment));
}

function rootOf(deployment: Deployment): Step {
  const { service, revision, result, error, request, proposedMs, endMs, committedMs = endMs } = deployment;
  const startMs = proposedMs - (request?.clientMs ?? 0);
  return {
    name: `deploy ${service}`,
    startMs,
    endMs,
    error,
    attributes: { 'orion.service': service, 'orion.revision': revision, 'orion.rollout.result': result },
    steps: [
      request && {
        name: 'request',
        kind: 'client',
        startMs,
        endMs: committedMs,
        attributes: {
          'http.request.method': request.method,
          'url.path': request.path,
          'client.address': request.from,
          'user.name': request.actor,
          'orion.operation.id': request.id,
        },
      },
      {
        name: 'commit',
        startMs: proposedMs,
        endMs: committedMs,
        attributes: { 'orion.log.index': deployment.index },
      },
      ...Array.from(deployment.replicas.values(), (replica) => replicaStep(replica, committedMs, deployment)),
    ],
  };
}

function replicaStep(replica: ReplicaTimes, startMs: number, deployment: Deployment): Step {
  const { id, index, node, placedMs, startedMs, readyMs, removedMs, failure } = replica;
  const endMs = readyMs ?? removedMs ?? deployment.endMs;
  const error = readyMs === undefined ? (failure ?? (deployment.error && 'not ready')) : undefined;
  const attributes = { 'orion.replica.id': id, 'orion.replica.index': index, 'orion.node': node };
  const schedule = { name: 'schedule', startMs, endMs: placedMs, attributes };
  const prepare = { name: 'prepare', startMs: placedMs, endMs: startedMs ?? endMs, attributes };
  const steps =
    startedMs === undefined
      ? [schedule, { ...prepare, error }]
      : [schedule, prepare, { name: 'start', startMs: startedMs, endMs, attributes, error }];
  return { name: 'replica', key: id, startMs, endMs, attributes, error, steps };
}
