// The export on the leader, for one term.
//
// A trace is sent when its deployment ends. An event then records the delivery, and a new leader sends the recent traces that have
// none. If that event is lost, the receiver gets identical spans twice.

import { addressOfUrl, isLoopback } from '../../lib/address.ts';
import { eventLimits } from '../../lib/limits.ts';
import { publishes, servicePorts } from '../../model/network/published-ports.ts';
import { routeFor } from '../../model/network/route-choice.ts';
import { addressOfService, hostOfService, routedAddressOf } from '../../model/network/service-address.ts';
import type { Event, Setting } from '../../model/objects.ts';
import { deploymentTraceId, type OtelOptions } from '../../model/otel-options.ts';
import { otelUse } from '../../model/security/secret-uses.ts';
import { encodeResource, encodeSpan } from '../../platform/otlp/encoding.ts';
import { Exporter, type ExporterOptions } from '../../platform/otlp/exporter.ts';
import { post } from '../../platform/otlp/receiver.ts';
import type { OtelConfig } from '../../protocol/agent/otel.ts';
import type { FeatureHost } from '../../server/feature.ts';
import type { View } from '../../server/state/view.ts';
import { clusterMetrics } from '../metrics/cluster-metrics.ts';
import { spansOf } from './deployment-spans.ts';
import { type Deployment, Deployments } from './deployments.ts';
import { ExportEvents } from './export-events.ts';
import { otelFeedOf } from './feed.ts';
import { otelLimits } from './limits.ts';
import { MetricEncoder } from './metric-encoder.ts';

interface ParsedSetting {
  readonly setting: Setting;
  readonly options: OtelOptions;
}

export class LeaderExport {
  readonly #host: FeatureHost;
  readonly #metrics: Exporter;
  readonly #traces: Exporter;
  readonly #deployments: Deployments;
  readonly #encoder = new MetricEncoder();
  readonly #events = new ExportEvents((message) => this.#hasEvent(message));
  /** Does not name the peer, so that series continue across failovers. */
  readonly #resource: string;
  #current: ParsedSetting;
  #metricsDueMs = 0;

  constructor(host: FeatureHost, current: ParsedSetting) {
    const { peer, clock, random, id } = host;
    this.#host = host;
    this.#current = current;
    const { clusterId } = peer.view;
    this.#resource = encodeResource({
      'service.name': 'orion',
      'service.instance.id': clusterId,
      'orion.cluster.id': clusterId,
    });
    this.#metrics = new Exporter('metrics', { post: this.#post, clock, random });
    this.#traces = new Exporter('traces', { post: this.#post, clock, random });
    this.#deployments = new Deployments(peer.view, (deployment) => this.#exportTrace(deployment));
    const exporter = `peer/${id}`;
    otelFeedOf(host).ownReports = () => [
      { ...this.#metrics.stats, exporter },
      { ...this.#traces.stats, exporter },
    ];
  }

  tick(current: ParsedSetting): void {
    const { clock, onEvent } = this.#host;
    const feed = otelFeedOf(this.#host);
    this.#current = current;
    feed.publish(this.#agentConfig());
    this.#deployments.advance();
    if (current.options.metrics && clock.monotonicMs() >= this.#metricsDueMs) this.#exportMetrics();
    const { name, uid } = current.setting.metadata;
    for (const event of this.#events.changesIn(feed.reports, clock.monotonicMs()))
      onEvent({ ...event, regarding: { kind: 'Setting', name, uid }, source: 'peer' });
  }

  close(): void {
    otelFeedOf(this.#host).ownReports = undefined;
    this.#metrics.close();
    this.#traces.close();
  }

  #agentConfig(): OtelConfig {
    const { endpoint, ca, secret, logs, traces, exclude } = this.#current.options;
    return {
      endpoint,
      ca,
      secret: secret === undefined ? undefined : { name: secret },
      selection: {
        logs,
        tracePercent: traces === false ? 0 : traces.percent,
        exclude: [...exclude, ...ownReceivers(this.#host.peer.view, endpoint)],
      },
      sinceMs: Date.parse(this.#current.setting.metadata.updatedAt),
    };
  }

  #exportMetrics(): void {
    const { clock } = this.#host;
    this.#metricsDueMs = clock.monotonicMs() + otelLimits.metricsEveryMs;
    for (const metric of this.#encoder.encode(clusterMetrics(this.#host), clock.wallMs()))
      this.#metrics.add({ ...metric, resource: this.#resource });
  }

  #exportTrace(deployment: Deployment): void {
    const { clock, onEvent } = this.#host;
    const { setting, options } = this.#current;
    const sinceMs = Math.max(Date.parse(setting.metadata.createdAt), clock.wallMs() - otelLimits.catchUpMs);
    if (options.traces === false || deployment.endMs < sinceMs) return;
    const receipt = receiptOf(deployment);
    if (this.#hasEvent(receipt.message)) return;
    for (const span of spansOf(deployment)) {
      const onSent = span.parentSpanId === undefined ? () => onEvent(receipt) : undefined;
      this.#traces.add({ resource: this.#resource, json: encodeSpan(span), onSent });
    }
  }

  #hasEvent(message: string): boolean {
    const stored = message.slice(0, eventLimits.messageChars);
    return [...this.#host.peer.view.events.values()].some(({ spec }) => spec.message === stored);
  }

  readonly #post: ExporterOptions['post'] = (...request) => {
    const { endpoint, ca, secret: name } = this.#current.options;
    const secret = name === undefined ? undefined : { name, text: this.#host.openSecret(otelUse(name)) };
    return post({ endpoint, ca, secret, lookup: this.#host.lookup }, ...request);
  };
}

const receiptOf = ({ service, uid, revision }: Deployment): Event['spec'] => ({
  regarding: { kind: 'Service', name: service, uid },
  type: 'Normal',
  reason: 'TraceExported',
  message: `exported the rollout of revision ${revision} as trace ${deploymentTraceId(uid, revision)}`,
  source: 'peer',
});

/** Finds the services that an endpoint leads to. Their logs and requests are not exported, because each export would cause the next. */
export function ownReceivers(view: View, endpoint: string): readonly string[] {
  const { host, port } = addressOfUrl(endpoint);
  const isNode =
    isLoopback(host) ||
    [...view.table('address').values()].some(({ spec }) => spec.address === host) ||
    [...view.nodes.values()].some(
      ({ metadata, status }) => status.address === host || metadata.name === host.split('.')[0],
    );
  const routes = [...view.table('route').values()].filter(({ spec }) => spec.host !== undefined);
  // A receiver outside the cluster may share the host name of a route, but not its ports.
  const route = [80, 443].includes(port)
    ? routeFor(host, new URL(`${endpoint}/v1/logs`).pathname, routes)
    : undefined;
  return [...view.services.values()]
    .filter(
      ({ metadata: { name }, spec }) =>
        route?.spec.service === name ||
        [hostOfService(name), addressOfService(name), routedAddressOf(name)].includes(host) ||
        (isNode && servicePorts(spec).some((one) => publishes(one, port) || one.port === port)),
    )
    .map(({ metadata }) => metadata.name);
}
