// Writes an agent's reports about its proxy to the state.
// P1. The newest report wins. One that the state already has is not written again.
// P2. At most one command per node within `proxyReportMs`, however often a proxy changes.

import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { NodeProxy } from '../../model/network/network-rows.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import { same } from '../state/same.ts';
import { dispatcherLimits } from './limits.ts';

export interface ReportingHost {
  readonly controlPlane: Pick<ControlPlane, 'view' | 'proposeAsLeader'>;
  readonly clock: Clock;
  readonly log: Log;
}

export class ProxyReports {
  readonly #session: { readonly term: number; readonly isClosed: boolean };
  readonly #host: ReportingHost;
  #waiting: NodeProxy | undefined;
  #engineNetworks: readonly string[] | undefined;
  #isPaused = false;

  constructor(session: { readonly term: number; readonly isClosed: boolean }, host: ReportingHost) {
    this.#session = session;
    this.#host = host;
  }

  onReport(node: string, proxy: NodeProxy, engineNetworks?: readonly string[]): void {
    const {
      held: _held,
      firewall: _firewall,
      input: _input,
      guarded: _guarded,
      listening: _listening,
      subnets: _subnets,
      ...ofLevel5
    } = proxy;
    this.#engineNetworks = engineNetworks;
    this.#waiting = this.#host.controlPlane.view.level >= 6 ? proxy : ofLevel5;
    if (!this.#isPaused) void this.#report(node);
  }

  async #report(node: string): Promise<void> {
    const { controlPlane, clock, log } = this.#host;
    const proxy = this.#waiting;
    this.#waiting = undefined;
    if (proxy === undefined || this.#session.isClosed) return;
    const { status } = controlPlane.view.nodes.get(node) ?? {};
    const engineNetworks = this.#engineNetworks;
    if (same(status?.proxy ?? {}, proxy) && String(status?.engineNetworks) === String(engineNetworks)) return; // P1
    this.#isPaused = true; // P2
    const { term } = this.#session;
    try {
      await controlPlane.proposeAsLeader(term, {
        kind: 'node.proxy',
        fence: { term },
        node,
        proxy,
        ...(engineNetworks && { engineNetworks }),
      });
    } catch (error) {
      log({ node, error: messageOf(error) }, 'failed to record the proxy status of a node; will retry');
      this.#waiting ??= proxy;
    }
    clock.after(dispatcherLimits.proxyReportMs, () => {
      this.#isPaused = false;
      void this.#report(node);
    });
  }
}
