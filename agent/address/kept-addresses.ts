// Reports the addresses of this machine, and runs a loop for each kept address (src/model/network/kept-address.ts). Without one there is no
// loop, and its code is not loaded.

import { unrefClock } from '../../src/lib/clock.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import type { KeptReport, KeptRow, KeptState } from '../../src/model/network/address-schema.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { KnownRows } from '../network/known-rows.ts';
import { Updater } from '../network/updater.ts';
import { keeperLimits } from './limits.ts';
import { machineLinks } from './link.ts';

interface KeptAddressesOptions extends Pick<ModuleHost, 'nodeId' | 'send' | 'fraction' | 'log'> {
  readonly rows: Pick<KnownRows, 'keptAddresses' | 'isWitness'>;
  /** False if this agent leaves the machine's network alone. */
  readonly isAllowed: boolean;
  /** Why the proxy accepts no connections from other machines. */
  readonly obstacle: () => string | undefined;
  /** Called when `held` or `lan` has changed. */
  readonly onChange: () => void;
}

/** An Owner or a Keeper. */
interface Role {
  readonly report: KeptState | undefined;
  readonly lan: string | undefined;
  step(row: KeptRow, signal: AbortSignal): Promise<number>;
  leave(keepsServing: boolean): Promise<void>;
}

interface Loop {
  readonly role: Role;
  /** Undefined: the loop ends. */
  row: KeptRow | undefined;
  /** Interrupts the step or the pause. */
  change: AbortController;
  ended: Promise<void>;
}

const notAllowed = 'its agent does not run as root, or may not change the network';

const passive = (problem: string | undefined): Role => ({
  report: { isHolding: false, problem },
  lan: undefined,
  step: () => Promise.resolve(keeperLimits.idleMs),
  leave: () => Promise.resolve(),
});

const keyOf = ({ address, node, alias }: KeptRow): string => `${address} ${node} ${alias}`;

export class KeptAddresses implements Lifecycle {
  readonly #options: KeptAddressesOptions;
  readonly #loops = new Map<string, Loop>();
  readonly #updater = new Updater(() =>
    this.#update().catch((error: unknown) =>
      this.#options.log({ error: messageOf(error) }, 'cannot follow the kept addresses'),
    ),
  );
  #leaving: { readonly keepsServing: boolean } | undefined;
  #links: KeptReport['links'] = [];
  #linksReadMs = -Infinity;
  /** Undefined without a session. */
  #reported: string | undefined;
  #told = '';

  constructor(options: KeptAddressesOptions) {
    this.#options = options;
  }

  /** The addresses of other nodes at which this one answers. */
  get held(): readonly string[] {
    return [...this.#loops.values()].flatMap(({ role, row }) =>
      row && role.report?.isHolding ? row.address : [],
    );
  }

  /** This machine's address in the network of the kept addresses. */
  get lan(): string | undefined {
    return [...this.#loops.values()].flatMap(({ role }) => role.lan ?? [])[0];
  }

  /** Starts from the rows that an earlier agent saved. Call it again when they have changed. */
  start(): void {
    if (this.#loops.size + this.#options.rows.keptAddresses.length > 0) this.#updater.request();
    this.#report();
  }

  onWelcome(): void {
    this.#reported = '';
    this.#linksReadMs = -Infinity;
    for (const loop of this.#loops.values()) interrupt(loop);
    this.#report();
  }

  onSessionEnd(): void {
    this.#reported = undefined;
  }

  async leave({ keepsServing }: { readonly keepsServing: boolean }): Promise<void> {
    this.#leaving ??= { keepsServing };
    this.#updater.request();
    await this.#updater.done;
  }

  close(): void {
    void this.leave({ keepsServing: true });
  }

  async #update(): Promise<void> {
    const { nodeId, rows } = this.#options;
    const isIdle = this.#leaving !== undefined || rows.isWitness(nodeId);
    const wanted = new Map((isIdle ? [] : rows.keptAddresses).map((row) => [keyOf(row), row]));
    for (const [key, loop] of this.#loops) {
      const row = wanted.get(key);
      const hasChanged = row?.state !== loop.row?.state || row?.holder !== loop.row?.holder;
      loop.row = row;
      if (hasChanged) interrupt(loop);
      if (row !== undefined) continue;
      await loop.ended; // The next loop may have the same address or alias.
      this.#loops.delete(key);
    }
    for (const [key, row] of wanted) {
      if (this.#loops.has(key)) continue;
      const loop: Loop = {
        role: await this.#roleIn(row),
        row,
        change: new AbortController(),
        ended: Promise.resolve(),
      };
      this.#loops.set(key, loop);
      loop.ended = this.#run(loop);
    }
    if (this.#leaving === undefined) this.#onChange();
  }

  async #run(loop: Loop): Promise<void> {
    while (loop.row !== undefined) {
      const { signal } = loop.change;
      const pauseMs = await loop.role.step(loop.row, signal);
      await sleep(pauseMs, { clock: unrefClock, signal }).catch(() => {});
    }
    await loop.role.leave(this.#leaving?.keepsServing === true);
  }

  async #roleIn(row: KeptRow): Promise<Role> {
    const { nodeId, isAllowed, obstacle, fraction, log } = this.#options;
    const onChange = (): void => this.#onChange();
    if (!isAllowed) return passive(row.node === nodeId ? undefined : notAllowed);
    if (row.node === nodeId) return new (await import('./owner.ts')).Owner(row.address, onChange);
    const [{ Keeper }, { StandIn }] = await Promise.all([import('./keeper.ts'), import('./stand-in.ts')]);
    const open = (): ReturnType<typeof StandIn.open> => {
      const problem = obstacle();
      return problem === undefined ? StandIn.open(row) : Promise.reject(new Error(problem));
    };
    const clear = (): Promise<void> => StandIn.clear(row);
    return new Keeper({ nodeId, open, clear, onChange, nowMs: () => performance.now(), fraction, log });
  }

  #onChange(): void {
    this.#report();
    const text = JSON.stringify([this.held, this.lan]);
    if (text !== this.#told) this.#options.onChange();
    this.#told = text;
  }

  #report(): void {
    if (this.#reported === undefined) return;
    if (performance.now() - this.#linksReadMs >= keeperLimits.linksMs) {
      this.#links = machineLinks();
      this.#linksReadMs = performance.now();
    }
    const addresses = [...this.#loops].flatMap(([key, { role }]) =>
      role.report === undefined ? [] : [[key.slice(0, key.indexOf(' ')), role.report] as const],
    );
    const report = { links: this.#links, addresses: Object.fromEntries(addresses) };
    const text = JSON.stringify(report);
    if (text !== this.#reported) this.#options.send({ type: 'address.kept', report });
    this.#reported = text;
  }
}

function interrupt(loop: Loop): void {
  const { change } = loop;
  loop.change = new AbortController();
  change.abort();
}
