// The result of a key or command, which each UI then carries out.

import type { OrionClient } from '../../client/client.ts';
import type { Text, Tone } from './cells.ts';
import type { Effect, Write } from './messages.ts';
import type { Ref } from './refs.ts';
import type { ViewId } from './view-ids.ts';

/** An alternative in a dialog, which leads to the next step. */
export interface Option {
  readonly label: string;
  /** In the terminal UI. Default: its number. */
  readonly key?: string;
  readonly outcome: () => Outcome;
}

/** A confirmation that lists the targets and effects of an action. */
export interface Question {
  readonly title: string;
  readonly lines: readonly Text[];
  readonly writes: readonly Write[];
  /** Makes the dialog that replaces this one. */
  readonly next?: (client: OrionClient, signal: AbortSignal) => Promise<Outcome>;
  readonly options?: readonly Option[];
  /** Its writes stop and delete nothing, so the dashboard shows no red button. */
  readonly isHarmless?: true;
}

export type Outcome =
  | {
      readonly kind: 'go';
      readonly view: ViewId;
      readonly subject: Ref | undefined;
      readonly filter?: string;
    }
  | {
      readonly kind: 'logs';
      readonly service: string;
      readonly replica: number | undefined;
      readonly before: string | undefined;
    }
  | { readonly kind: 'ask'; readonly question: Question }
  | {
      readonly kind: 'prompt';
      readonly title: string;
      readonly text: string;
      readonly onText: (text: string) => Outcome;
    }
  | { readonly kind: 'do'; readonly effects: readonly Effect[] }
  | { readonly kind: 'sort'; readonly column: string; readonly descending: boolean }
  | { readonly kind: 'filter'; readonly text: string }
  | { readonly kind: 'say'; readonly tone: Tone; readonly text: string };

export const say = (text: string, tone: Tone = 'warn'): Outcome => ({ kind: 'say', tone, text });

export const go = (view: ViewId, kind: Ref['kind'], name: string): Outcome => ({
  kind: 'go',
  view,
  subject: { kind, name },
});

/** `service` may also be `job/NAME`, `run/NAME` or `app/NAME`. With `before`, only earlier lines are shown. */
export const openLogs = (service: string, replica?: number, before?: string): Outcome => ({
  kind: 'logs',
  service,
  replica,
  before,
});
