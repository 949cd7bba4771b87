// Remembers to which nodes this one can pass packets (way-probe.ts), and where each service's container has come from.

import { isDeepStrictEqual } from 'node:util';
import { agentLimits } from '../../limits.ts';
import { Updater } from '../updater.ts';
import { type Lan, probeWays } from './way-probe.ts';

export class Ways {
  /** By their addresses. */
  reachable: ReadonlySet<string> = new Set();
  readonly #onChange: () => void;
  readonly #updater = new Updater(() => this.#update());
  /** By service: the last other node that had its container, and when it last had it. */
  readonly #former = new Map<string, { readonly address: string; atMs: number | undefined }>();
  /** By address: the probes in a row that a reachable node has not answered. */
  #failures: ReadonlyMap<string, number> = new Map();
  #lan: Lan | undefined;
  /** A node that has just started gets its rules within moments, so a few early probes follow each change. */
  #earlyProbes = 0;
  #timer: NodeJS.Timeout | undefined;

  /** `onChange`: of `reachable`. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** By service: the node that has its container, or may still finish its connections (R6 of rules.ts). */
  get previous(): ReadonlyMap<string, string> {
    for (const [service, { atMs = Infinity }] of this.#former)
      if (performance.now() - atMs > agentLimits.portHandoverMs) this.#former.delete(service);
    return new Map([...this.#former].map(([service, { address }]) => [service, address]));
  }

  /** `remote`: by service, the other node that has its container now. */
  onPlan(remote: ReadonlyMap<string, string>): void {
    for (const [service, former] of this.#former) if (!remote.has(service)) former.atMs ??= performance.now();
    for (const [service, address] of remote) {
      // That node has its rules by now, so `follow` probes again.
      if (this.#former.get(service)?.address !== address && !this.reachable.has(address))
        this.#lan = undefined;
      this.#former.set(service, { address, atMs: undefined });
    }
  }

  /** Call when the rules are loaded. It probes in the background if the network has changed, or if a check `isDue`. */
  follow(lan: Lan | undefined, isDue: boolean): void {
    const hasChanged = !isDeepStrictEqual(lan, this.#lan);
    this.#lan = lan;
    if (hasChanged) this.#earlyProbes = agentLimits.wayProbesEarly;
    if (hasChanged || isDue) this.#updater.request();
  }

  /** A probe that cannot be sent finds no way. */
  async probe(lan: Lan | undefined): Promise<void> {
    const answered = (lan && (await probeWays(lan).catch(() => undefined))) ?? new Set<string>();
    const silent = (lan?.neighbours ?? []).filter((one) => this.reachable.has(one) && !answered.has(one));
    const counts = silent.map((one) => [one, (this.#failures.get(one) ?? 0) + 1] as const);
    this.#failures = new Map(counts.filter(([, count]) => count < agentLimits.wayFailuresMax));
    this.reachable = new Set([...answered, ...this.#failures.keys()]);
  }

  close(): void {
    this.#lan = undefined;
    clearTimeout(this.#timer);
  }

  async #update(): Promise<void> {
    const before = this.reachable;
    await this.probe(this.#lan);
    if (!isDeepStrictEqual(before, this.reachable)) this.#onChange();
    clearTimeout(this.#timer);
    const isEarly = this.#earlyProbes > 0 && this.reachable.size < (this.#lan?.neighbours.length ?? 0);
    if (isEarly) this.#earlyProbes -= 1;
    else if (this.#failures.size === 0) return;
    this.#timer = setTimeout(() => this.#updater.request(), agentLimits.wayProbeMs).unref();
  }
}
