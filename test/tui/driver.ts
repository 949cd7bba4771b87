// A model under test: keys and data in, the screen as text out. Time stands still unless a test moves it.

import type { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { OrionObject } from '../../src/model/objects.ts';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import type { Canvas } from '../../src/views/model/canvas.ts';
import { emptyMemory } from '../../src/views/model/memory.ts';
import type { Effect, Key } from '../../src/views/model/messages.ts';
import type { UsageQuery } from '../../src/views/model/usage.ts';
import { Model } from '../../tui/model/model.ts';
import type { TuiEffect, TuiInput } from '../../tui/model/reads.ts';
import type { ModelOptions } from '../../tui/model/state.ts';
import { performRead } from '../../tui/reading.ts';
import {
  demoNodeHistory,
  demoPlacement,
  demoRevisions,
  demoServiceUsage,
  demoStats,
  demoUsage,
} from './demo-cluster.ts';
import { demoMs, demoObjects } from './demo.ts';

export class Driver {
  readonly effects: Effect[] = [];
  /** Those of the last list. */
  objects: readonly OrionObject[] = [];
  /** What the loss of any node would mean. */
  loss: LossResponse = { placement: demoPlacement };
  readonly #model: Model;
  readonly #reads: Extract<TuiEffect, { kind: 'read' }>[] = [];
  #elapsedMs = 0;

  constructor(options: Partial<ModelOptions> = {}) {
    const all = {
      width: 80,
      height: 24,
      context: undefined,
      readOnly: false,
      ascii: false,
      memory: emptyMemory,
    };
    this.#model = new Model({ ...all, ...options }, this.#now());
  }

  /** One that shows the demo's cluster, told of it for 40 seconds. */
  static live(options: Partial<ModelOptions> = {}): Driver {
    const driver = new Driver(options);
    driver.take({ kind: 'peer', event: { kind: 'open', peer: 'http://10.0.0.1:6060' } });
    driver.take({ kind: 'reset', items: demoObjects, resourceVersion: '18233' });
    for (let second = 0; second < 40; second += 1) driver.take({ kind: 'stats', stats: demoStats(second) });
    driver.canvas();
    return driver;
  }

  /** Returns the effects, except for reads, which wait for {@link respond}. */
  take(input: TuiInput): readonly Effect[] {
    if (input.kind === 'reset') this.objects = input.items;
    const all = this.#model.step(input, this.#now());
    const effects = all.filter((one) => one.kind !== 'read');
    this.#reads.push(...all.filter((one) => one.kind === 'read'));
    this.effects.push(...effects);
    for (const effect of effects) {
      if (effect.kind === 'revisions')
        this.take({ kind: 'revisions', service: effect.service, items: demoRevisions });
      if (effect.kind === 'loss')
        this.take({ kind: 'loss', node: effect.node, response: { value: this.loss } });
      if (effect.kind === 'usage') this.#deliverUsage(effect.query);
    }
    return effects;
  }

  /** Completes the pending reads with `client`, which needs only the methods that they call. */
  async respond(client: object): Promise<void> {
    const { signal } = new AbortController();
    for (const { read } of this.#reads.splice(0))
      this.take(await performRead(read, client as OrionClient, signal));
    this.canvas();
  }

  /** As `respond`, but only to the dialog that waits for a plan. */
  async answer(client: object): Promise<void> {
    this.#reads.splice(0, Infinity, ...this.#reads.filter(({ read }) => read.what === 'next'));
    await this.respond(client);
  }

  #deliverUsage({ now, history }: UsageQuery): void {
    if (now) this.take({ kind: 'usage.now', response: { value: demoUsage } });
    const name = history?.name ?? '';
    if (history?.kind === 'Service')
      this.take({ kind: 'usage.service', name, response: { value: demoServiceUsage(name) } });
    if (history?.kind === 'Node')
      this.take({ kind: 'usage.node', name, response: { value: demoNodeHistory } });
  }

  /** Presses keys; after each the screen is drawn, as it is for a person. */
  press(...keys: readonly Key[]): readonly Effect[] {
    return keys.flatMap((key) => {
      const effects = this.take({ kind: 'key', key });
      this.canvas();
      return effects;
    });
  }

  /** Types `text`, and Enter. */
  type(text: string): readonly Effect[] {
    return this.press(...Array.from(text, (one) => (one === ' ' ? 'space' : one)), 'enter');
  }

  pass(milliseconds: number): void {
    this.#elapsedMs += milliseconds;
  }

  canvas(): Canvas {
    return this.#model.screen(this.#now());
  }

  text(): string {
    return this.canvas().texts().join('\n');
  }

  /** The row of the screen that holds `part`. */
  row(part: string): string {
    const found = this.canvas()
      .texts()
      .find((text) => text.includes(part));
    return present(found, `the screen shows "${part}":\n${this.text()}`);
  }

  #now(): { readonly wallMs: number; readonly monotonicMs: number } {
    return { wallMs: demoMs + this.#elapsedMs, monotonicMs: this.#elapsedMs };
  }
}

/** The client calls that the writes among `effects` make: each a method and its arguments. */
export function requestsOf(effects: readonly Effect[]): readonly (readonly unknown[])[] {
  const calls: unknown[][] = [];
  const record =
    (method: string | symbol) =>
    (...args: unknown[]) => {
      calls.push([method, ...args]);
      return new Promise(() => undefined);
    };
  const scopes = new Map([
    ['volume', 'volume'],
    ['appVolumes', 'app'],
    ['appUpdates', 'app'],
  ]);
  const scoped = (kind: string) => (name: string) =>
    new Proxy({}, { get: (_, method) => record(`${kind}/${name} ${String(method)}`) });
  const client = new Proxy(
    {},
    {
      get(_, method) {
        const kind = scopes.get(String(method));
        return kind === undefined ? record(method) : scoped(kind);
      },
    },
  ) as OrionClient;
  for (const effect of effects) if (effect.kind === 'write') void effect.write.send(client);
  return calls;
}
