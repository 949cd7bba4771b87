// Reports to the leader that replicas were stopped because their lease had expired.
//
// Their statuses cannot do that: the next status may replace one before it is sent, and the leader drops the replicas of a node that
// returns without them. A report is repeated with each heartbeat until the leader has recorded it.

import { randomUUID } from 'node:crypto';
import { isolatedServicesMax } from '../../src/protocol/agent/replicas.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';

export class IsolationReports implements Lifecycle {
  readonly #send: ModuleHost['send'];
  readonly #unreported = new Set<string>();
  #report: { readonly id: string; readonly services: string[] } | undefined;

  constructor({ on, send }: ModuleHost) {
    this.#send = send;
    on('isolation.recorded', ({ id }) => {
      if (this.#report?.id === id) this.#report = undefined;
    });
  }

  add(service: string): void {
    if (this.#unreported.size < isolatedServicesMax) this.#unreported.add(service);
  }

  onAcknowledged(): void {
    if (this.#report === undefined && this.#unreported.size > 0) {
      this.#report = { id: randomUUID(), services: [...this.#unreported] };
      this.#unreported.clear();
    }
    if (this.#report !== undefined) this.#send({ type: 'isolation', ...this.#report });
  }
}
