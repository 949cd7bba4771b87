// The view descriptor of a kind. The CLI, the terminal UI and the dashboard all render it.

import type { ObjectKind } from '../../model/kinds.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { Role } from '../../model/security/roles.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import type { ServiceOf } from '../explain/route-state.ts';
import type { IconName } from '../icons.ts';
import type { Span, Line, Tone } from '../model/cells.ts';
import type { Outcome } from '../model/outcome.ts';
import type { Row, Column } from '../model/table.ts';
import type { ViewId } from '../model/view-ids.ts';
import type { View, ViewContext } from '../model/view.ts';
import type { World } from '../model/world.ts';

export type KindName = ObjectKind | 'Peer';
export type Listed = OrionObject | PeerView;

/** Available to every renderer. */
export interface KindContext {
  readonly nowMs: number;
  /** Undefined unless the renderer has listed the services; see `needsServices`. */
  readonly serviceOf?: ServiceOf | undefined;
}

/** Available only to the UIs, which watch the whole cluster. */
export type LiveContext = Omit<ViewContext, 'list' | 'subject'>;

/** A column of `orion get`, and by default of the UIs. Scripts parse its title, position and text. */
interface SharedColumn<T> {
  readonly title: string;
  readonly cell: (item: T, context: KindContext) => string;
  readonly tone?: (item: T, context: KindContext) => Tone | undefined;
  /** The CLI shows it only with `-o wide`. */
  readonly isWide?: true;
  /** On a narrow terminal the CLI drops columns, the highest number first. */
  readonly leaves?: number;
  /** The CLI may truncate it. */
  readonly isCut?: true;
  /** The CLI omits it if it has not listed the services. */
  readonly needsServices?: true;
  /** Its layout in the UIs, or false to leave it to `describe`. */
  readonly ui?: UiLayout<T> | false;
}

interface UiLayout<T> extends Omit<Column<T>, 'title' | 'cell' | 'sort'> {
  /** Replaces the text, for example with a bar or with live data. */
  readonly cell?: (item: T, context: ViewContext) => Line | string;
  readonly sort?: (item: T, context: ViewContext) => string | number;
  /** The value to use for `from` in this context. */
  readonly fromIn?: (context: ViewContext) => number;
}

/** A column that only the UIs show. */
interface LiveColumn<T> {
  readonly title: string;
  readonly ui: UiLayout<T> & Required<Pick<UiLayout<T>, 'cell'>>;
}

export type KindColumn<T> = SharedColumn<T> | LiveColumn<T>;

export interface Fact {
  readonly title: string;
  /** May have several lines. A fact with an empty value is omitted. */
  readonly value: string;
  readonly tone?: Tone | undefined;
}

export interface KindView<T> {
  /** The name, digit key, help text and default order of its list in the UIs. */
  readonly page: Omit<View, 'body' | 'about'>;
  /** Its entry in the sidebar of the dashboard. */
  readonly sidebar: {
    readonly icon: IconName;
    readonly group: 'Cluster' | 'Workloads' | 'Infrastructure' | 'Administration';
  };
  /** The role that may read the kind. Default: any. The terminal UI lists only kinds without one. */
  readonly role?: Role;
  /** Shown instead of an empty table. */
  readonly empty: string;
  readonly columns: readonly KindColumn<T>[];
  /** The row order of the CLI. Default: that of the API. */
  readonly order?: (a: T, b: T) => number;
  /** The rows of the UIs. Default: all objects, by name. */
  readonly items?: (context: ViewContext) => readonly T[];
  /** The rows that unfold below a row in the terminal UI. */
  readonly children?: (item: T, context: ViewContext) => (() => readonly Row[]) | undefined;
  /** How users refer to an object whose name is generated, such as `Replica web/0`. */
  readonly alias?: (item: T) => Fact;
  /** One word next to the name. */
  readonly state?: (item: T) => Span;
  /** What `describe` shows in addition to the metadata. */
  readonly facts: (item: T, context: KindContext) => readonly Fact[];
  /** Facts that need live data, as lines. Only the UIs show them. */
  readonly liveFacts?: (item: T, context: LiveContext) => readonly Line[];
  /** Sections below the facts in the UIs, each after a `heading`. */
  readonly sections?: (item: T, context: LiveContext) => readonly Line[];
  /** The view that Enter opens in the terminal UI. Default: `describe`. */
  readonly opens?: ViewId;
  /** The confirmation of a deletion. Absent: the UIs cannot delete the kind. */
  readonly remove?: (world: World, names: readonly string[]) => Outcome;
}
