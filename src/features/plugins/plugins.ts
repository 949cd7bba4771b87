// Runs the plugins of cluster.toml on the leader. Owns: which of them run, and their Plugin objects.
//
// G1. A plugin starts once its object exists, at the cursor of that object. So a new leader continues where the last one saved.
// G2. An object is written only if it differs, and at most once each `pluginLimits.reportMs`. An idle plugin writes nothing.
// G3. An object that this leader's file lacks is kept as `missing`, with its cursor, until a user deletes it.

import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../lib/clock.ts';
import { isOrionError, messageOf, passingCodes } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { type CommandBody } from '../../model/command.ts';
import type { Plugin } from '../../model/objects.ts';
import type { PluginConfig } from '../../platform/config/plugins.ts';
import type {
  NodeScores,
  PluginRequest,
  PluginResponse,
  ScoreQuestion,
} from '../../protocol/plugin-messages.ts';
import type { Controller } from '../../server/control/leader-loop.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { cursorAtEnd, EventFeed } from './event-feed.ts';
import { pluginLimits } from './limits.ts';
import { programOf, type Surroundings } from './program.ts';
import { PluginRunner } from './runner.ts';

export interface PluginsOptions extends Surroundings {
  readonly configs: readonly PluginConfig[];
  readonly view: View;
  readonly propose: (term: number, body: CommandBody) => Promise<unknown>;
  readonly serve: (plugin: PluginConfig, request: PluginRequest) => Promise<PluginResponse>;
  readonly clock: Clock;
  readonly log: Log;
}

interface Running {
  readonly feed: EventFeed;
  readonly runner: PluginRunner;
}

type Report = Pick<Plugin, 'spec' | 'status'>;

export class Plugins implements Controller {
  readonly #options: PluginsOptions;
  readonly #running = new Map<string, Running>();
  /** By plugin: the earliest time of its next report (G2). */
  readonly #reportAtMs = new Map<string, number>();
  readonly #ending = new Set<Promise<void>>();
  #term: number | undefined;
  #haveValuesChanged = false;

  constructor(options: PluginsOptions) {
    this.#options = options;
  }

  start(term: number): void {
    this.stop();
    this.#term = term;
    this.tick(); // the scheduler may ask at once
  }

  stop(): void {
    this.#term = undefined;
    for (const name of this.#running.keys()) this.#end(name);
  }

  /** Resolves once every process has ended. */
  async close(): Promise<void> {
    this.stop();
    await Promise.all(this.#ending);
  }

  onChanges(changes: readonly RowChange[]): void {
    if (this.#running.size === 0) return;
    for (const { before, after } of changes) {
      const row = after ?? before;
      if (row?.kind === 'Event') for (const { feed } of this.#running.values()) feed.onEventsChanged();
      if (row?.kind === 'Setting' || row?.kind === 'Secret') this.#haveValuesChanged = true;
      if (row?.kind === 'Plugin' && after === undefined) this.#end(row.metadata.name);
    }
  }

  tick(): void {
    const { view, configs, peer } = this.#options;
    const term = this.#term;
    if (term === undefined) return;
    if (this.#haveValuesChanged) for (const { runner } of this.#running.values()) runner.onValuesChanged();
    this.#haveValuesChanged = false;
    for (const config of configs) {
      const running = this.#running.get(config.name) ?? this.#maybeRun(config);
      running?.runner.tick();
      void this.#maybeReport(term, config.name, this.#reportOf(config, running));
    }
    for (const {
      metadata: { name },
      spec,
      status,
    } of view.table('plugin').values()) {
      if (configs.some((config) => config.name === name)) continue;
      const message = `cluster.toml of ${peer} has no such [[plugin]]: add it there, or run orion delete plugin ${name}`;
      void this.#maybeReport(term, name, { spec, status: { ...status, state: 'missing', peer, message } }); // G3
    }
  }

  /** Rejects with the reason if the plugin gives no scores in time. */
  async score(plugin: string, question: ScoreQuestion): Promise<NodeScores> {
    const running = this.#running.get(plugin);
    if (running === undefined) throw new Error(`no such plugin runs on ${this.#options.peer}`);
    return running.runner.score(question);
  }

  /** Starts a plugin once its object exists, at the cursor of that object (G1). */
  #maybeRun(config: PluginConfig): Running | undefined {
    const { view, serve, clock, log } = this.#options;
    const object = view.table('plugin').get(config.name);
    if (object === undefined) return undefined;
    const feed = new EventFeed(view, config, object.status.cursor);
    const runner = new PluginRunner({
      config,
      feed,
      failure: object.status.state === 'failing' ? object.status.message : undefined,
      program: () => programOf(config, this.#options),
      serve: (request) => serve(config, request),
      clock,
      log: (fields, message) => log({ plugin: config.name, ...fields }, message),
    });
    this.#running.set(config.name, { feed, runner });
    return { feed, runner };
  }

  #end(name: string): void {
    const ended = this.#running.get(name)?.runner.retire();
    if (ended === undefined) return;
    this.#running.delete(name);
    this.#ending.add(ended);
    void ended.then(() => this.#ending.delete(ended));
  }

  #reportOf({ role, scheduling = false }: PluginConfig, running: Running | undefined): Report {
    const { view, peer } = this.#options;
    const message = running?.runner.failure;
    const cursor = running?.feed.cursor ?? cursorAtEnd(view);
    return {
      spec: { ...(role !== undefined && { role }), scheduling },
      status: {
        peer,
        cursor,
        ...(message === undefined ? { state: 'running' } : { state: 'failing', message }),
      },
    };
  }

  /** G2. A later tick repeats a report that failed. */
  async #maybeReport(term: number, name: string, report: Report): Promise<void> {
    const { view, propose, clock, log } = this.#options;
    const object = view.table('plugin').get(name);
    if (clock.monotonicMs() < (this.#reportAtMs.get(name) ?? 0)) return;
    if (isDeepStrictEqual(report, { spec: object?.spec, status: object?.status })) return;
    this.#reportAtMs.set(name, Infinity);
    try {
      const identity = { name, ...(object !== undefined && { uid: object.metadata.uid }) };
      await propose(term, { kind: 'plugin.report', fence: { term }, ...identity, ...report });
    } catch (error) {
      if (!isOrionError(error, ...passingCodes))
        log({ plugin: name, error: messageOf(error) }, 'the state of a plugin cannot be saved');
    }
    this.#reportAtMs.set(name, clock.monotonicMs() + pluginLimits.reportMs);
  }
}
