// The base of `get KIND`, `events` and `setting ls`: lists or watches the objects of one kind.

import type { OrionClient } from '../../../client/index.ts';
import { groupBy } from '../../../lib/group-by.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { OrionObject } from '../../../model/objects.ts';
import type { List } from '../../../protocol/api/api.ts';
import type { ServiceOf } from '../../../views/explain/route-state.ts';
import type { Lookups } from '../../../views/kinds/kind-view.ts';
import { kindView, nameOf } from '../../../views/kinds/list.ts';
import type { KindName, Listed } from '../../../views/model/refs.ts';
import { readEndpoints } from '../../connection/endpoints.ts';
import { objectName } from '../../kinds.ts';
import { ListCommand } from '../../orion-command.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import type { Views } from '../../output/output.ts';
import { renderTable } from '../../output/table.ts';
import { followObjects } from './follow.ts';

export abstract class KindCommand extends ListCommand {
  /** Prints the selected objects of `kind`, and with `-w` their changes. */
  protected async showAll(
    kind: ObjectKind,
    fields?: string,
    isShown: (one: OrionObject) => boolean = () => true,
  ): Promise<void> {
    const { fieldSelector, ...others } = this.selectors();
    const all = [fieldSelector, fields].filter((one) => one !== undefined).join(',');
    const selectors = all === '' ? others : { ...others, fieldSelector: all };
    if (this.watch) {
      return followObjects({
        client: this.client(),
        kind,
        selectors,
        isShown,
        format: this.format,
        style: this.tableStyle(this.format),
        print: (text) => this.print(text),
        say: (text) => this.say(text),
      });
    }
    const listed = await this.client().listAll(collectionOf(kind), selectors);
    const list = { ...listed, items: listed.items.filter(isShown) };
    const lookups = await this.lookupsFor(kind);
    await this.show(list, listViews(kind, lookups));
    if (list.items.length > 0 || !this.showsTable) return;
    const isSelected = Object.keys(selectors).length > 0 || listed.items.length > 0;
    const plural = kind === 'Cluster' ? 'member clusters' : collectionOf(kind);
    this.say(`there are no ${plural}${isSelected ? ' that match' : ''}`);
  }

  /** Reads the other objects that the table needs, in sequence, so that one connection is enough. */
  protected async lookupsFor(kind: ObjectKind, client: OrionClient = this.client()): Promise<Lookups> {
    if (!this.showsTable) return {};
    return {
      serviceOf: needs(kind, 'serviceOf') ? await this.#readServices(client) : undefined,
      replicasOf: needs(kind, 'replicasOf') ? await this.#readReplicas(client) : undefined,
      endpoints: needs(kind, 'endpoints') ? await readEndpoints(client) : undefined,
    };
  }

  async #readReplicas(client: OrionClient): Promise<Lookups['replicasOf']> {
    const { items } = await client.listAll('assignments');
    const byService = groupBy(items, ({ spec }) => spec.service);
    return (name) => byService.get(name) ?? [];
  }

  async #readServices(client: OrionClient): Promise<ServiceOf> {
    const { items } = await client.listAll('services');
    const byName = new Map(items.map((one) => [one.metadata.name, one]));
    return (name) => byName.get(name);
  }
}

export const needs = (kind: ObjectKind, lookup: keyof Lookups): boolean =>
  kindView(kind).columns.some((column) => 'needs' in column && column.needs === lookup);

/** The output formats of a list. */
export function listViews(kind: KindName, lookups?: Lookups): Views<Pick<List<Listed>, 'items'>> {
  return {
    table: ({ items }, style) => renderTable(columnsOf(kind, Date.now, lookups), inOrder(kind, items), style),
    names: ({ items }) => items.map((one) => objectName(kind, nameOf(one))),
  };
}

/** The output formats of one object. */
export function oneViews(kind: KindName, lookups?: Lookups): Views<Listed> {
  const { table, names } = listViews(kind, lookups);
  return {
    table: (one, style) => table({ items: [one] }, style),
    names: (one) => names({ items: [one] }),
  };
}
