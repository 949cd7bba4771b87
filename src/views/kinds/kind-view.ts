// The view descriptor of a kind. The CLI, the terminal UI and the dashboard all render it.

import type { ObjectKind } from '../../model/kinds.ts';
import type { Assignment } from '../../model/objects.ts';
import type { Role } from '../../model/security/roles.ts';
import type { Usage } from '../../protocol/agent/usage.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import type { Ability } from '../../protocol/api/restrictions.ts';
import type { Endpoints } from '../apps/endpoints.ts';
import type { ServiceOf } from '../explain/route-state.ts';
import type { Span, Line, Tone } from '../model/cells.ts';
import type { Outcome } from '../model/outcome.ts';
import type { Ref } from '../model/refs.ts';
import type { Row, Column } from '../model/table.ts';
import type { ViewId } from '../model/view-ids.ts';
import type { View, ViewContext } from '../model/view.ts';
import type { World } from '../model/world.ts';
import type { VolumeNames } from '../volumes/volume-names.ts';

export type Area = 'Overview' | 'Apps' | 'Jobs' | 'Network' | 'Data' | 'Machines' | 'Activity' | 'Settings';

/** Data from other objects. The CLI reads it only for a kind with a column that `needs` it. */
export interface Lookups {
  readonly serviceOf?: ServiceOf | undefined;
  readonly replicasOf?: ((service: string) => readonly Assignment[]) | undefined;
  readonly endpoints?: Endpoints | undefined;
}

/** Available to every renderer. */
export interface KindContext extends Lookups {
  readonly nowMs: number;
  /** Undefined unless the renderer has read the cluster status, as it has for a peer. */
  readonly cluster?: ClusterView | undefined;
  /** Undefined unless the renderer has read it, as it has for a node with named disks. */
  readonly usage?: Usage | undefined;
  /** Undefined in a pipe, which gets the stored names. */
  readonly volumeNames?: VolumeNames | undefined;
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
  /** The CLI wraps it below its row if it does not fit. */
  readonly isMessage?: true;
  /** With `isMessage`: the CLI gives the messages of rows with the same key once, below the table. */
  readonly groupOf?: (item: T, context: KindContext) => string;
  /** The CLI omits it if it has not read this, as in a watch. */
  readonly needs?: keyof Lookups;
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
  /** Each line is a URL. */
  readonly isUrl?: true;
}

/** The selected object, or the marked ones. */
export type Names = readonly [string, ...string[]];

/** A key in both UIs, and a button and palette entry in the dashboard. model/questions.ts has the building blocks of `run`. */
export interface KindAction<T> {
  /** Such as `S` or `ctrl-d`. */
  readonly key: string;
  /** One word for the line of key hints. */
  readonly hint: string;
  /** One line for the help. */
  readonly description: string;
  /** The role that it requires. Absent: it only reads, and also works with `--read-only`. */
  readonly role?: Role;
  /** Its effect on its object, which may need a higher role for that. Default, with a role: `change`. */
  readonly ability?: Ability;
  /** The text of its button. Without one, the dashboard offers the action only if it reads. */
  readonly label?: string | ((item: T, world: World) => string | undefined);
  /** Replaces `hint`, and moves it to the front, while `item` is likely to need the action. */
  readonly urgentHint?: (item: T, world: World) => string | undefined;
  /** Has no side effects: the terminal UI calls it for every frame. Undefined: the action does not apply. */
  readonly run: (names: Names, world: World) => Outcome | undefined;
}

/** Why an object needs attention. */
export interface Trouble {
  readonly tone: 'warn' | 'bad';
  readonly state: Line;
  /** May be empty. */
  readonly why: string;
}

/** The objects of one kind that belong to another object. */
export interface Related {
  readonly kind: ObjectKind;
  readonly fieldSelector: string;
}

export interface KindView<T> {
  /** The name, digit key, help text and default order of its list in the UIs. */
  readonly page: Omit<View, 'body' | 'about'>;
  /** The entry of the dashboard's sidebar that has its list as a tab. */
  readonly area: Area;
  /** The role that may read the kind. Default: any. The terminal UI lists only kinds without one. */
  readonly role?: Role;
  /** Shown instead of an empty table. It names a command only if the dashboard cannot add such an object. */
  readonly empty: string;
  readonly columns: readonly KindColumn<T>[];
  /** The row order of the CLI. Default: that of the API. */
  readonly order?: (a: T, b: T) => number;
  /** The rows of the UIs. Default: all objects, by name. */
  readonly items?: (context: ViewContext) => readonly T[];
  /** The rows that unfold below a row in the terminal UI. */
  readonly children?: (item: T, context: ViewContext) => (() => readonly Row[]) | undefined;
  /** How users refer to an object whose name is generated, such as `Replica web/0`. */
  readonly alias?: (item: T) => Fact | undefined;
  /** One word next to the name. */
  readonly state?: (item: T, world: World) => Span;
  /** What `describe` shows in addition to the metadata. */
  readonly facts: (item: T, context: KindContext) => readonly Fact[];
  /** Facts that need live data, as lines. Only the UIs show them, in place of facts with the same title. */
  readonly liveFacts?: (item: T, context: LiveContext) => readonly Line[];
  /** Sections below the facts in the UIs, each after a `heading`. */
  readonly sections?: (item: T, context: LiveContext) => readonly Line[];
  /** The view that Enter opens in the terminal UI. Default: `describe`. */
  readonly opens?: ViewId;
  /** The object that it belongs to. The actions of that object also apply to its row. */
  readonly owner?: (item: T, world: World) => Ref | undefined;
  /** Lists it among the problems on the first page of both UIs. */
  readonly problem?: (item: T, world: World, nowMs: number) => Trouble | undefined;
  /** The objects that `orion describe` lists below the facts. */
  readonly related?: (item: T) => readonly Related[];
  /** The services that `facts` looks up with `serviceOf`. */
  readonly services?: (item: T) => readonly string[];
}
