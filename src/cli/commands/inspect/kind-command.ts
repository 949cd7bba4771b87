// The base of `get KIND`, `events` and `setting ls`: lists or watches the objects of one kind.

import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { List } from '../../../protocol/api/api.ts';
import type { ServiceOf } from '../../../views/explain/route-state.ts';
import type { Listed } from '../../../views/kinds/kind-view.ts';
import { kindView, nameOf } from '../../../views/kinds/list.ts';
import { type Kind, objectName } from '../../kinds.ts';
import { ListCommand } from '../../orion-command.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import type { OutputFormat, Views } from '../../output/output.ts';
import { renderTable } from '../../output/table.ts';
import { followObjects } from './follow.ts';

export abstract class KindCommand extends ListCommand {
  /** Prints the selected objects of `kind`, and with `-w` their changes. */
  protected async showAll(format: OutputFormat, kind: ObjectKind, fields?: string): Promise<void> {
    const { fieldSelector, ...others } = this.selectors();
    const all = [fieldSelector, fields].filter((one) => one !== undefined).join(',');
    const selectors = all === '' ? others : { ...others, fieldSelector: all };
    if (this.watch) {
      return followObjects({
        client: this.client(),
        kind,
        selectors,
        format,
        style: this.tableStyle(format),
        print: (text) => this.print(text),
        say: (text) => this.say(text),
      });
    }
    const list = await this.client().listAll(collectionOf(kind), selectors);
    const serviceOf = await this.servicesFor(format, kind);
    await this.show(format, list, listViews({ name: kind, singular: kind.toLowerCase() }, serviceOf));
    if (list.items.length > 0 || (format !== 'table' && format !== 'wide')) return;
    const isSelected = Object.keys(selectors).length > 0;
    this.say(`there are no ${kind.toLowerCase()}s${isSelected ? ' that match' : ''}`);
  }

  /** Lists the services if the table needs them. */
  protected async servicesFor(format: OutputFormat, kind: ObjectKind): Promise<ServiceOf | undefined> {
    const isNeeded = kindView(kind).columns.some((column) => 'needsServices' in column);
    if (!isNeeded || (format !== 'table' && format !== 'wide')) return undefined;
    const { items } = await this.client().listAll('services');
    const byName = new Map(items.map((one) => [one.metadata.name, one]));
    return (name) => byName.get(name);
  }
}

/** The output formats of a list. */
export function listViews(
  { name, singular }: Pick<Kind, 'name' | 'singular'>,
  serviceOf?: ServiceOf,
): Views<Pick<List<Listed>, 'items'>> {
  return {
    table: ({ items }, style) =>
      renderTable(columnsOf(name, Date.now, serviceOf), inOrder(name, items), style),
    names: ({ items }) => items.map((one) => objectName(singular, nameOf(one))),
  };
}

/** The output formats of one object. */
export function oneViews(kind: Pick<Kind, 'name' | 'singular'>, serviceOf?: ServiceOf): Views<Listed> {
  const { table, names } = listViews(kind, serviceOf);
  return {
    table: (one, style) => table({ items: [one] }, style),
    names: (one) => names({ items: [one] }),
  };
}
