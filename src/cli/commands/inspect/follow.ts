// `-w`: lists the objects of a kind, then prints their changes until interrupted.
//
// F1. The output stays consistent: changes missed while no peer responded are printed after reconnecting.

import type { OrionClient } from '../../../client/index.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { OrionObject } from '../../../model/objects.ts';
import type { WatchChange } from '../../../protocol/api/watch.ts';
import { objectName } from '../../kinds.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import { Outages } from '../../output/outages.ts';
import type { OutputFormat } from '../../output/output.ts';
import { Table, type TableStyle } from '../../output/table.ts';

export interface FollowOptions {
  readonly client: OrionClient;
  readonly kind: ObjectKind;
  readonly selectors: { readonly labelSelector?: string; readonly fieldSelector?: string };
  /** An additional filter, for conditions that selectors cannot express. */
  readonly isShown: (object: OrionObject) => boolean;
  readonly format: OutputFormat;
  readonly style: TableStyle;
  readonly print: (text: string) => void;
  /** Prints a message for the user. */
  readonly say: (text: string) => void;
}

/** Never resolves; rejects if the cluster refuses the request. */
export async function followObjects(options: FollowOptions): Promise<void> {
  const { client, kind, selectors, isShown } = options;
  const list = await client.listAll(collectionOf(kind), selectors);
  const items: readonly OrionObject[] = list.items;
  const printAll = await printerOf(options);
  const printer = (changes: readonly WatchChange[]): void =>
    printAll(changes.filter(({ object }) => isShown(object)));
  const known = new Map(items.map((one) => [one.metadata.name, one]));
  printer(inOrder(kind, items).map((object) => ({ type: 'ADDED', object })));
  const updates = client.watch({
    kinds: [kind],
    from: list.resourceVersion,
    ...selectors,
    onPeer: new Outages(options.say).onPeer,
  });
  for await (const update of updates) {
    if (update.type === 'BOOKMARK' || update.type === 'STATS') continue;
    const changes = update.type === 'RESET' ? differences(known, update.items) : update.changes;
    for (const { type, object } of changes) {
      if (type === 'DELETED') known.delete(object.metadata.name);
      else known.set(object.metadata.name, object);
    }
    printer(changes);
  }
}

/** F1: the changes between `known` and `items`. */
function differences(
  known: ReadonlyMap<string, OrionObject>,
  items: readonly OrionObject[],
): readonly WatchChange[] {
  const names = new Set(items.map(({ metadata }) => metadata.name));
  const gone = [...known.values()].filter(({ metadata }) => !names.has(metadata.name));
  const changed = items.filter(
    ({ metadata }) => known.get(metadata.name)?.metadata.resourceVersion !== metadata.resourceVersion,
  );
  return [
    ...gone.map((object) => ({ type: 'DELETED', object }) as const),
    ...changed.map(
      (object) => ({ type: known.has(object.metadata.name) ? 'MODIFIED' : 'ADDED', object }) as const,
    ),
  ];
}

async function printerOf(options: FollowOptions): Promise<(changes: readonly WatchChange[]) => void> {
  const { format, kind, style, print } = options;
  switch (format) {
    case 'json':
      return (changes) => print(changes.map((change) => `${JSON.stringify(change)}\n`).join(''));
    case 'yaml': {
      const yaml = await import('yaml');
      const text = (change: WatchChange): string =>
        `---\n${yaml.stringify(change, { aliasDuplicateObjects: false })}`;
      return (changes) => print(changes.map(text).join(''));
    }
    case 'name':
      return (changes) => print(changes.map(({ object }) => `${nameOf(object)}\n`).join(''));
    default:
      return tablePrinter(kind, style, print);
  }
}

function tablePrinter(
  kind: ObjectKind,
  style: TableStyle,
  print: (text: string) => void,
): (changes: readonly WatchChange[]) => void {
  // The watch has one kind, so the state of a service comes from its conditions alone.
  const table = new Table(columnsOf(kind, Date.now, { replicasOf: () => [] }), style);
  return (changes) => {
    // The first call is the list: its rows decide how wide the columns are.
    const rows = changes.filter(({ type }) => type !== 'DELETED').map(({ object }) => object);
    print(table.render(rows));
    for (const { type, object } of changes) if (type === 'DELETED') print(`${nameOf(object)} deleted\n`);
  };
}

const nameOf = ({ kind, metadata }: OrionObject): string => objectName(kind, metadata.name);
