// The leader's controller that points the hosts of routes at the nodes that serve them.
// Owns: when a zone is checked, and which problems were reported. Does not own: the changes (plan.ts), providers (zones.ts).
//
// K1. One peer writes: a leader starts `dnsTakeOverMs` into its term, when the requests of the previous one have ended, and
//     aborts its own when its term ends.
// K2. The controller keeps no state that the next leader needs: each check reads the zone and changes what differs.
// K3. A zone is checked when routes, nodes or settings change its desired records, and periodically, because users edit records
//     too. Failures are retried with back-off, and not before the provider permits.
// K4. Zones do not wait for each other.

import { backoffMs } from '../../lib/backoff.ts';
import { isOrionError, messageOf } from '../../lib/errors.ts';
import { eventLimits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { dnsSetting, type DnsZone, zoneOf } from '../../model/network/dns-zones.ts';
import type { Event } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { clusterPrefixOf } from '../../model/uid.ts';
import type { Controller } from '../../server/control/leader-loop.ts';
import type { Ports } from '../../server/ports.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { dnsRecordLimits } from './limits.ts';
import { addressesFor } from './node-addresses.ts';
import { type Change, planZone } from './plan.ts';
import { type DnsProvider, ProviderError } from './provider.ts';
import type { DnsZones, Leading } from './zones.ts';

type EventSpec = Event['spec'];

export interface DnsRecordControllerOptions {
  readonly view: Pick<View, 'clusterId' | 'nodes' | 'settings' | 'table'>;
  readonly zones: Pick<DnsZones, 'all' | 'open'>;
  /** Whether this peer may decide for the cluster in `term`, right now. */
  readonly leads: (term: number) => boolean;
  readonly onEvent: (event: EventSpec) => void;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** A number in `[0, 1)`. */
  readonly random: () => number;
}

/** The state of a zone within one term. */
interface ZoneState {
  /** The serialised configuration and secret version. A change resets the back-off. */
  access: string;
  /** The serialised desired records. */
  wanted: string;
  dueMs: number;
  failures: number;
  isBusy: boolean;
  /** Reported problems that persist. Undefined before the first check. */
  reported: ReadonlySet<string> | undefined;
}

interface Run {
  readonly leading: Leading;
  readonly end: AbortController;
  /** When it begins to write. */
  readonly fromMs: number;
  /** By name of the zone. */
  readonly states: Map<string, ZoneState>;
  hasChanged: boolean;
}

const kindsThatMatter: ReadonlySet<string> = new Set(['Route', 'Node', 'Setting', 'Secret']);

export class DnsRecordController implements Controller {
  readonly #options: DnsRecordControllerOptions;
  #run: Run | undefined;

  constructor(options: DnsRecordControllerOptions) {
    this.#options = options;
  }

  start(term: number): void {
    this.stop();
    const end = new AbortController();
    const mayWrite = (): void => {
      if (end.signal.aborted || !this.#options.leads(term)) {
        throw new ProviderError('STALE', 'another peer leads the cluster now');
      }
    };
    this.#run = {
      leading: { mayWrite, signal: end.signal },
      end,
      fromMs: this.#options.nowMs() + dnsRecordLimits.dnsTakeOverMs, // K1
      states: new Map(),
      hasChanged: true,
    };
  }

  stop(): void {
    this.#run?.end.abort();
    this.#run = undefined;
  }

  problems(): ReturnType<Ports['dnsProblems']> {
    const run = this.#run;
    if (run === undefined || this.#options.nowMs() < run.fromMs) return undefined;
    return new Map(Array.from(run.states, ([zone, { reported }]) => [zone, reported && [...reported]]));
  }

  onChanges(changes: readonly RowChange[]): void {
    const run = this.#run;
    if (run === undefined || run.hasChanged) return;
    run.hasChanged = changes.some(({ before, after }) => kindsThatMatter.has((after ?? before)?.kind ?? ''));
  }

  tick(): void {
    const run = this.#run;
    const nowMs = this.#options.nowMs();
    if (run === undefined || nowMs < run.fromMs) return;
    const isDue = [...run.states.values()].some(({ dueMs, isBusy }) => !isBusy && dueMs <= nowMs);
    if (!run.hasChanged && !isDue) return;
    run.hasChanged = false;
    const zones = this.#zones();
    const names = new Set([...zones.keys()].map(({ zone }) => zone));
    for (const [name, { isBusy }] of run.states) if (!isBusy && !names.has(name)) run.states.delete(name);
    for (const [zone, hosts] of zones) this.#maybeCheck(run, zone, hosts);
  }

  /** Each with its hosts of routes. */
  #zones(): ReadonlyMap<DnsZone, ReadonlySet<string>> {
    const { view, zones, log } = this.#options;
    try {
      const { all } = zones;
      const hosts = new Map(all.map((zone) => [zone, new Set<string>()]));
      for (const { spec } of view.table('route').values()) {
        const zone = spec.host === undefined ? undefined : zoneOf(all, spec.host);
        if (zone !== undefined && spec.host !== undefined) hosts.get(zone)?.add(spec.host);
      }
      return hosts;
    } catch (error) {
      log({ error: messageOf(error) }, `the setting ${dnsSetting} cannot be used`);
      return new Map();
    }
  }

  /** Checks a zone if its desired records have changed, or its next check is due (K3). */
  #maybeCheck(run: Run, zone: DnsZone, hosts: ReadonlySet<string>): void {
    if (!('options' in zone)) return;
    const { view, nowMs } = this.#options;
    const addresses = addressesFor(zone.options.addresses, workersOf(view.nodes.values()));
    const secret = zone.secret === undefined ? undefined : view.table('secret').get(zone.secret);
    const access = JSON.stringify([zone, secret?.metadata.resourceVersion]);
    const wanted = JSON.stringify([[...hosts].toSorted(), addresses]);
    const known = run.states.get(zone.zone);
    if (known?.isBusy === true) return;
    const state =
      known?.access === access
        ? known
        : { access, wanted, dueMs: nowMs(), failures: 0, isBusy: false, reported: undefined };
    run.states.set(zone.zone, state);
    if (wanted !== state.wanted && state.failures === 0) {
      state.dueMs = Math.min(state.dueMs, nowMs() + dnsRecordLimits.dnsSettleMs);
    }
    state.wanted = wanted;
    if (state.dueMs > nowMs()) return;
    void this.#check(run, { zone, state, hosts, addresses });
  }

  async #check(
    run: Run,
    {
      zone,
      state,
      hosts,
      addresses,
    }: {
      readonly zone: DnsZone;
      readonly state: ZoneState;
      readonly hosts: ReadonlySet<string>;
      readonly addresses: ReturnType<typeof addressesFor>;
    },
  ): Promise<void> {
    const { zones, view, nowMs } = this.#options;
    state.isBusy = true;
    try {
      const provider = zones.open(zone, run.leading);
      if (provider === undefined) return;
      const { clusterId } = view;
      const records = await provider.list();
      const plan = planZone({
        records,
        hosts,
        addresses,
        clusterId,
        formerIds: this.#formerIds(),
        ttlSeconds: zone.ttl,
      });
      const refused = await this.#change(zone, provider, plan.changes);
      this.#reportProblems(state, [
        ...plan.foreign.map(
          ({ host, types }) =>
            `${host} has a record ${types.join(' and ')} that orion did not write, and leaves: remove it, and the host leads to the nodes`,
        ),
        ...[...refused].map(([host, error]) => `the records of ${host} cannot be kept: ${error.message}`),
      ]);
      state.failures = 0;
      state.dueMs = nowMs() + (refused.size > 0 ? dnsRecordLimits.dnsRefusedMs : dnsRecordLimits.dnsLookMs);
    } catch (error) {
      if (this.#run !== run) return;
      this.#onFailure(zone, state, error);
    } finally {
      state.isBusy = false;
      run.hasChanged = true; // Changes during the check were skipped.
    }
  }

  /** Objects keep their uids in a restore, and so name the clusters that this one comes from. */
  #formerIds(): readonly string[] {
    const { view } = this.#options;
    const objects = [view.settings.get(dnsSetting) ?? [], ...view.table('route').values()].flat();
    const ids = new Set(objects.map(({ metadata }) => clusterPrefixOf(metadata.uid)));
    ids.delete(clusterPrefixOf(view.clusterId));
    return [...ids];
  }

  /** Returns the provider's errors by host, so that one host does not delay others. Throws other failures. */
  async #change(
    zone: DnsZone,
    provider: DnsProvider,
    changes: readonly Change[],
  ): Promise<ReadonlyMap<string, Error>> {
    const refused = new Map<string, Error>();
    for (const change of changes) {
      if (refused.has(change.host)) continue;
      try {
        await provider.change(change.before, change.after);
        this.#reportChange(zone, change);
      } catch (error) {
        if (!isOrionError(error, 'INVALID', 'CONFLICT')) throw error;
        refused.set(change.host, error);
      }
    }
    return refused;
  }

  #onFailure({ zone }: DnsZone, state: ZoneState, error: unknown): void {
    const { nowMs, random, log } = this.#options;
    const waitMs = backoffMs(state.failures, random(), {
      baseMs: dnsRecordLimits.dnsRetryMs,
      maxMs: dnsRecordLimits.dnsRetryMaxMs,
    });
    const askedMs = error instanceof ProviderError ? (error.retryAfterMs ?? 0) : 0;
    state.failures += 1;
    state.dueMs = nowMs() + Math.max(waitMs, Math.min(askedMs, dnsRecordLimits.dnsPauseMaxMs));
    log({ zone, error: messageOf(error) }, 'cannot update the DNS records of a zone');
    if (isOrionError(error, 'STALE')) return;
    this.#reportProblems(state, [`the records of ${zone} cannot be kept: ${messageOf(error)}`]);
  }

  /** Reports each problem once while it persists. */
  #reportProblems(state: ZoneState, problems: readonly string[]): void {
    for (const message of problems)
      if (state.reported?.has(message) !== true) this.#record('Warning', 'DnsProblem', message);
    state.reported = new Set(problems);
  }

  #reportChange({ provider }: DnsZone, { before, after }: Change): void {
    const { name = '', type } = after ?? before ?? {};
    if (type === 'TXT') return;
    const message =
      after === undefined
        ? `removed record ${type} of ${name} at ${provider}`
        : `set record ${type} of ${name} at ${provider} to ${after.values.join(', ')}`;
    this.#record('Normal', 'DnsChanged', message);
  }

  #record(type: EventSpec['type'], reason: string, message: string): void {
    const setting = this.#options.view.settings.get(dnsSetting);
    if (setting === undefined) return;
    const { name, uid } = setting.metadata;
    this.#options.onEvent({
      regarding: { kind: 'Setting', name, uid },
      type,
      reason,
      message: message.slice(0, eventLimits.messageChars),
      source: 'peer',
    });
  }
}
