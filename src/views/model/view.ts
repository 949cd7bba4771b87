// A view: its names, its shortcut, and a function from the cluster's state to its body.

import type { RevisionView } from '../../protocol/api/api.ts';
import type { AppPast } from './app-past.ts';
import type { Line } from './cells.ts';
import type { Freshness } from './freshness.ts';
import type { Glyphs } from './glyphs.ts';
import type { ListState } from './list-state.ts';
import type { LogSession } from './log-session.ts';
import type { Now } from './messages.ts';
import type { Ref } from './refs.ts';
import type { Fetched } from './response.ts';
import type { TableBody } from './table.ts';
import type { ViewId } from './view-ids.ts';
import type { World } from './world.ts';

export interface ViewContext {
  readonly world: World;
  readonly freshness: Freshness;
  readonly now: Now;
  readonly glyphs: Glyphs;
  /** The size of the body in cells. */
  readonly width: number;
  readonly height: number;
  /** The object that the view shows, if it shows one. */
  readonly subject: Ref | undefined;
  readonly list: ListState;
  /** By service. Absent until loaded. */
  readonly revisions: ReadonlyMap<string, readonly RevisionView[]>;
  readonly logs: LogSession | undefined;
  /** In the terminal UI, what the view has read about its app. */
  readonly past?: Fetched<AppPast>;
}

export interface TextBody {
  readonly kind: 'text';
  readonly lines: readonly Line[];
  /** Wraps long lines with this indent. Absent: they scroll sideways. */
  readonly wrap?: number;
}

interface LogBody {
  readonly kind: 'log';
  readonly session: LogSession;
}

export type Body = TableBody | TextBody | LogBody;

export interface View {
  readonly id: ViewId;
  readonly title: string;
  /** Key that opens it from anywhere. */
  readonly digit?: string;
  /** Other names in command mode. */
  readonly aliases: readonly string[];
  /** The type of its subject. Absent: it needs none. */
  readonly about?: 'object' | 'service' | 'node' | 'app';
  /** One line for the help. */
  readonly description: string;
  readonly sort?: { readonly column: string; readonly descending: boolean };
  readonly body: (context: ViewContext) => Body;
}
