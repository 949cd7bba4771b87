// Sends agents the configuration of the OpenTelemetry export, and collects the statistics of all exporters.

import { otelUse } from '../../model/security/secret-uses.ts';
import type { ExportStats, OtelConfig } from '../../protocol/agent/otel.ts';
import type { Deliver } from '../../server/dispatcher/secrets.ts';
import type { Session } from '../../server/dispatcher/session.ts';
import type { View } from '../../server/state/view.ts';

export interface ExportReport extends ExportStats {
  /** `node/NAME` or `peer/ID`. */
  readonly exporter: string;
}

interface OtelFeedOptions {
  readonly view: View;
  readonly sessionOf: (node: string) => Pick<Session, 'capabilities' | 'send' | 'exportStats'> | undefined;
  readonly deliver: Deliver | undefined;
}

export class OtelFeed {
  /** Set by the leader's own export while it runs. */
  ownReports: (() => readonly ExportReport[]) | undefined;
  readonly #options: OtelFeedOptions;
  /** By session: the inputs of the configuration that it has. */
  readonly #sent = new WeakMap<object, string>();

  constructor(options: OtelFeedOptions) {
    this.#options = options;
  }

  get reports(): readonly ExportReport[] {
    const { view, sessionOf } = this.#options;
    if (this.ownReports === undefined) return [];
    const reports = [...this.ownReports()];
    for (const {
      metadata: { name },
    } of view.nodes.values())
      for (const stats of sessionOf(name)?.exportStats ?? [])
        reports.push({ ...stats, exporter: `node/${name}` });
    return reports;
  }

  /** Updates the agents that lack `config`. An agent that misses the end of the export learns of it with its next report. */
  publish(config: OtelConfig | undefined): void {
    const { view, sessionOf, deliver } = this.#options;
    const name = config?.secret?.name;
    const shared = JSON.stringify([config, name && view.table('secret').get(name)?.metadata.resourceVersion]);
    for (const {
      metadata: { name: node },
    } of view.nodes.values()) {
      const session = sessionOf(node);
      const inputs = shared + (view.security.credential('agent', node)?.box ?? '');
      if (session?.capabilities.has('level3') !== true || this.#sent.get(session) === inputs) continue;
      this.#sent.set(session, inputs);
      const secret = name === undefined ? undefined : { name, sealed: deliver?.(node, otelUse(name)) };
      session.send({ type: 'otel.config', config: config && { ...config, secret } });
    }
  }
}
