// The cluster's models by name, and their chains of fallbacks.

import type { NetworkRowOf } from '../../model/network/network-rows.ts';
import type { NetworkTable } from '../table.ts';
import { gatewayLimits } from './limits.ts';

export type ServedModel = NetworkRowOf['model'] & {
  readonly name: string;
  readonly service: string;
};

export class Catalog {
  readonly #table: NetworkTable;
  #cache: ReadonlyMap<string, ServedModel> | undefined;

  constructor(table: NetworkTable) {
    this.#table = table;
    table.onChange((changed) => {
      if (changed.some((key) => key.startsWith('model/'))) this.#cache = undefined;
    });
  }

  get models(): ReadonlyMap<string, ServedModel> {
    return (this.#cache ??= new Map(
      this.#table
        .entries('model')
        .flatMap(([service, row]) => row.names.map((name) => [name, { ...row, name, service }] as const)),
    ));
  }

  /** The model and its fallbacks, up to an unknown name or a cycle. */
  chainOf(name: string): readonly ServedModel[] {
    const chain: ServedModel[] = [];
    let model = this.models.get(name);
    while (model !== undefined && !chain.includes(model) && chain.length < gatewayLimits.modelsMax) {
      chain.push(model);
      model = model.fallback === undefined ? undefined : this.models.get(model.fallback);
    }
    return chain;
  }
}
