// Shows rows in one tree view of VS Code.

import { isDeepStrictEqual } from 'node:util';
import {
  EventEmitter,
  ThemeColor,
  ThemeIcon,
  type TreeItem,
  TreeItemCollapsibleState,
  type TreeView,
  window,
} from 'vscode';
import type { Tone } from '../src/views/model/cells.ts';
import type { Row } from './rows.ts';

const icons: Partial<Record<Tone, ThemeIcon>> = {
  good: new ThemeIcon('pass', new ThemeColor('testing.iconPassed')),
  warn: new ThemeIcon('warning', new ThemeColor('list.warningForeground')),
  bad: new ThemeIcon('error', new ThemeColor('list.errorForeground')),
};

export class Tree {
  readonly view: TreeView<Row>;
  readonly #changed = new EventEmitter<void>();
  #rows: readonly Row[] = [];

  constructor(id: string) {
    this.view = window.createTreeView<Row>(id, {
      treeDataProvider: {
        onDidChangeTreeData: this.#changed.event,
        getChildren: (row) => [...(row?.children ?? this.#rows)],
        getTreeItem: itemOf,
      },
    });
  }

  /** `message` appears above the rows. */
  show(rows: readonly Row[], message = ''): void {
    if (message !== (this.view.message ?? '')) this.view.message = message;
    if (isDeepStrictEqual(rows, this.#rows)) return;
    this.#rows = rows;
    this.#changed.fire();
  }
}

function itemOf(row: Row): TreeItem {
  const { id, label, description, tooltip, kind, tone, children } = row;
  const { None, Collapsed } = TreeItemCollapsibleState;
  return {
    id,
    label,
    description,
    tooltip,
    contextValue: kind,
    iconPath: icons[tone] ?? new ThemeIcon('circle-large-outline'),
    collapsibleState: children.length === 0 ? None : Collapsed,
    accessibilityInformation: { label: `${label}: ${description}` },
    ...(kind === 'Cluster' && { command: { title: 'Select', command: 'orion.select', arguments: [row] } }),
  };
}
