// Enforces strict isolation on this node (rules.ts), and tells replicas which of their connections it has refused.
//
// The rules are loaded twice. A flush of the firewall spares the held table (held-table.ts), and the end of its owner spares the plain
// one. Both stay while no agent runs, and a periodic check restores whichever is missing. Without them, no isolated container starts.

import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../src/lib/errors.ts';
import type { SegmentsRow } from '../../../src/model/network/segment-schema.ts';
import { isolationFailurePrefix, isUnprivileged } from '../../../src/model/scheduling/isolation.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { bridgeOf, networksOf } from '../../runtimes/containers/app-bridges.ts';
import { findIsolationProblem } from '../isolation-support.ts';
import type { ServiceRoutes } from '../names/service-routes.ts';
import { replaceTable } from '../tables.ts';
import { outputOf } from '../tools.ts';
import { Updater } from '../updater.ts';
import { HeldTable } from './held-table.ts';
import { refusalsIn } from './refusals.ts';
import { refusedSet, strictRulesOf, withFormer } from './rules.ts';

type Host = Pick<ModuleHost, 'agentId' | 'runtimes' | 'names' | 'supervisor' | 'log'>;

function withKernelHint(error: unknown): never {
  if (!messageOf(error).includes('not supported')) throw error;
  throw new Error(`${messageOf(error)}: use a kernel with CONFIG_NF_TABLES_INET`, { cause: error });
}

export class StrictIsolation {
  readonly #host: Host;
  readonly #onChange: () => void;
  readonly #plain: string;
  readonly #held: HeldTable;
  readonly #routes: ServiceRoutes;
  readonly #updater = new Updater(() => this.#update());
  #row: SegmentsRow | undefined;
  /** Those of the last rules. */
  #segments: SegmentsRow['segments'] = [];
  /** Those in both tables. */
  #bridges: ReadonlySet<string> = new Set();
  /** Of the plain table. Undefined unless both tables have the same rules. */
  #body: string | undefined;
  /** See src/model/scheduling/isolation.ts. */
  #reliesOnEngine = false;
  #isPodman = false;
  #isInstalled: boolean;
  #isClosed = false;
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** `onChange`: of `problem`. */
  constructor(host: Host, routes: ServiceRoutes, onChange: () => void) {
    const directory = `/run/orion-isolation-${host.agentId}`;
    this.#host = host;
    this.#onChange = onChange;
    this.#plain = `orion_isolation_${host.agentId.replaceAll(/\W/g, '')}`;
    this.#held = new HeldTable(`${this.#plain}_held`, directory, () => void this.verify());
    this.#routes = routes;
    this.#isInstalled = existsSync(directory);
  }

  /** One sentence. */
  get problem(): string | undefined {
    return this.#problem && isolationFailurePrefix + this.#problem;
  }

  /** `row`: undefined without strict isolation. */
  follow(row: SegmentsRow | undefined): void {
    if (this.#isClosed) return;
    if (isDeepStrictEqual(row, this.#row) && (row !== undefined || !this.#isInstalled)) return;
    this.#row = row;
    this.#updater.request();
  }

  /** Loads at once what is missing. Resolves when it has, or has failed. */
  verify(): Promise<void> {
    if (this.#row !== undefined) this.#updater.request();
    return this.#updater.done;
  }

  /** Whether the rules cover the networks of the replica, in both tables. */
  covers({ workload: { app = '' }, attachment }: Assigned): boolean {
    if (this.#reliesOnEngine && attachment?.isInternal !== true) return true;
    const bridges = networksOf(app, attachment).map((one) => bridgeOf(this.#host.agentId, one));
    return this.#problem === undefined && bridges.every((one) => this.#bridges.has(one));
  }

  /** Call when the agent stops together with its services. */
  async leave(): Promise<void> {
    this.follow(undefined);
    this.close();
    await this.#updater.done;
  }

  close(): void {
    this.#isClosed = true;
    this.#held.close();
    clearTimeout(this.#timer);
  }

  async #update(): Promise<void> {
    const row = this.#row;
    const problem = await (row === undefined ? this.#remove() : this.#enforce(row)).then(
      () => undefined,
      messageOf,
    );
    if (problem !== this.#problem) {
      if (problem !== undefined) this.#host.log({ error: problem }, 'cannot enforce strict isolation');
      this.#problem = problem;
      this.#onChange();
    }
    clearTimeout(this.#timer);
    if (this.#isClosed || ((row === undefined || this.#reliesOnEngine) && problem === undefined)) return;
    this.#timer = setTimeout(() => this.#updater.request(), agentLimits.dataPathCheckMs).unref();
  }

  /** A node that lacks something gets no isolated app, but its containers are still clients. So it loads what it can. */
  async #enforce(row: SegmentsRow): Promise<void> {
    const { runtimes, names } = this.#host;
    const problem = await findIsolationProblem(runtimes.container);
    this.#reliesOnEngine = row.isDefault === true && isUnprivileged(problem);
    if (this.#reliesOnEngine) return;
    if (problem === undefined) return this.#load(row).catch(withKernelHint);
    if (names !== undefined) await this.#load(row).catch(() => {}); // `problem` explains the error.
    if (runtimes.container.isRootless !== undefined) throw new Error(problem); // Without an engine, it does not matter.
  }

  async #load(row: SegmentsRow): Promise<void> {
    const { agentId, runtimes, supervisor } = this.#host;
    this.#isPodman = await runtimes.container.engine.isPodman().catch(() => this.#isPodman);
    const apps = new Set(supervisor().assigned.map(({ workload }) => workload.app));
    this.#segments = withFormer(
      row.segments,
      this.#segments.filter(({ app }) => apps.has(app)),
    );
    const rules = strictRulesOf(
      { ...row, segments: this.#segments },
      { agentId, servesNames: this.#isPodman, sharedBridges: runtimes.container.networks.sharedBridges },
    );
    const body = rules.bodyAt(-2);
    this.#isInstalled = true;
    const isSame = body === this.#body;
    if (!isSame || (await this.#readRefused(this.#plain)) === undefined) {
      this.#body = undefined;
      await replaceTable(`inet ${this.#plain}`, body);
    }
    const refused =
      isSame && this.#problem === undefined ? await this.#readRefused(this.#held.name) : undefined;
    if (refused === undefined) await this.#held.load(rules.bodyAt(-3));
    else runtimes.container.setRefusals(refusalsIn(refused, row, runtimes.container.addresses.book.networks));
    this.#bridges = rules.bridges;
    this.#body = body;
    this.#routes.update();
  }

  async #remove(): Promise<void> {
    if (!this.#isInstalled) return;
    this.#bridges = new Set();
    this.#body = undefined;
    this.#segments = [];
    this.#host.runtimes.container.setRefusals(new Map());
    await replaceTable(`inet ${this.#plain}`);
    this.#held.remove();
    this.#isInstalled = false;
  }

  /** Undefined if the table is missing. */
  #readRefused(table: string): Promise<string | undefined> {
    return outputOf('nft', 'list', 'set', 'inet', table, refusedSet).catch(() => undefined);
  }
}
