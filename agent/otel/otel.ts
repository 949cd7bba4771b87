// Starts and stops the OpenTelemetry export of this node. The configuration is saved with its secret sealed, so that a restarted
// agent exports without a leader.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { type OtelConfig, otelConfigSchema, type OtelSelection } from '../../src/protocol/agent/otel.ts';
import { readWhole, writeWhole } from '../files.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { NodeExport } from './node-export.ts';

interface OtelOptions extends ModuleHost {
  /** The export has started, stopped or changed its selection. */
  readonly onChange: () => void;
}

export class Otel implements Lifecycle {
  readonly #options: OtelOptions;
  readonly #path: string;
  readonly #startMs = Date.now();
  #config: OtelConfig | undefined;
  #running: NodeExport | undefined;

  constructor(options: OtelOptions) {
    this.#options = options;
    this.#path = join(options.directory, 'otel.json');
    options.on('otel.config', ({ config }) => this.#onConfig(config));
  }

  get running(): NodeExport | undefined {
    return this.#running;
  }

  get selection(): OtelSelection | undefined {
    return this.#running && this.#config?.selection;
  }

  /** An adopted replica may leave at once, and its last lines must be exported. */
  async beforeAdoption(): Promise<void> {
    await this.#attempt('read its configuration', () => {
      this.#config = readWhole(this.#path, otelConfigSchema);
    });
    await this.#attempt('start', () => this.#apply());
  }

  #onConfig(config: OtelConfig | undefined): void {
    this.#config = config;
    void this.#attempt('save its configuration', () =>
      config === undefined ? rmSync(this.#path, { force: true }) : writeWhole(this.#path, config),
    );
    void this.#attempt('start', () => this.#apply());
  }

  close(): void {
    this.#config = undefined;
    void this.#attempt('save its queue', () => this.#running?.suspend());
    this.#running = undefined;
  }

  async #apply(): Promise<void> {
    const loaded = this.#config && (await import('./node-export.ts'));
    const config = this.#config; // It may have changed meanwhile.
    if (loaded === undefined || config === undefined) {
      this.#running?.close();
      this.#running = undefined;
    } else {
      // Lines that the previous agent has not read get timestamps after this one's start, so none is sent twice.
      const sinceMs = Math.max(this.#startMs, Math.min(config.sinceMs, Date.now()));
      this.#running ??= new loaded.NodeExport(this.#options, config);
      this.#running.configure({ ...config, sinceMs });
    }
    this.#options.onChange();
  }

  async #attempt(action: string, run: () => Promise<void> | void): Promise<void> {
    try {
      await run();
    } catch (error) {
      this.#options.log({ action, error: messageOf(error) }, 'the OpenTelemetry export failed');
    }
  }
}
