// Sends agents the configuration of the OpenTelemetry export, and collects the statistics of all exporters.

import { otelOptionsOf, otelSetting } from '../../model/otel-options.ts';
import { otelUse } from '../../model/security/secret-uses.ts';
import type { ExportStats, OtelConfig } from '../../protocol/agent/otel.ts';
import { type FeatureHost, sharedPart } from '../../server/feature.ts';

export interface ExportReport extends ExportStats {
  /** `node/NAME` or `peer/ID`. */
  readonly exporter: string;
}

export const otelFeedOf = sharedPart((host) => new OtelFeed(host));

export class OtelFeed {
  /** Set by the leader's own export while it runs. */
  ownReports: (() => readonly ExportReport[]) | undefined;
  readonly #host: FeatureHost;
  /** By node: the inputs of the configuration that its session has. */
  readonly #sent = new Map<string, string>();
  readonly #stats = new Map<string, readonly ExportStats[]>();

  constructor(host: FeatureHost) {
    const { peer, agents } = host;
    this.#host = host;
    agents.onReport('otel.stats', (node, { stats }) => {
      this.#stats.set(node, stats);
      if (otelOptionsOf(peer.view.settings.get(otelSetting)) === undefined)
        agents.send(node, { type: 'otel.config' });
    });
    agents.onSession({ onEnd: (node) => [this.#sent, this.#stats].forEach((map) => map.delete(node)) });
  }

  get reports(): readonly ExportReport[] {
    if (this.ownReports === undefined) return [];
    const reports = [...this.ownReports()];
    for (const { metadata } of this.#host.peer.view.nodes.values())
      for (const stats of this.#stats.get(metadata.name) ?? [])
        reports.push({ ...stats, exporter: `node/${metadata.name}` });
    return reports;
  }

  /** Updates the agents that lack `config`. An agent that misses the end of the export learns of it with its next report. */
  publish(config: OtelConfig | undefined): void {
    const { peer, agents, deliver } = this.#host;
    const { view } = peer;
    const name = config?.secret?.name;
    const shared = JSON.stringify([config, name && view.table('secret').get(name)?.metadata.resourceVersion]);
    for (const { metadata } of view.nodes.values()) {
      const node = metadata.name;
      const inputs = shared + (view.security.credential('agent', node)?.box ?? '');
      if (!agents.isConnected(node) || this.#sent.get(node) === inputs) continue;
      this.#sent.set(node, inputs);
      const secret = name === undefined ? undefined : { name, sealed: deliver(node, otelUse(name)) };
      agents.send(node, { type: 'otel.config', config: config && { ...config, secret } });
    }
  }
}
