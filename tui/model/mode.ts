// The input mode: browsing, typing a line, or confirming.

import type { Question } from '../../src/views/model/outcome.ts';
import type { Outcome } from '../../src/views/model/outcome.ts';
import type { Editor } from './line-editor.ts';

export type Mode =
  | { readonly kind: 'browse' }
  /** `back` is the position in the command history. */
  | { readonly kind: 'command'; readonly editor: Editor; readonly back: number }
  /** Esc restores `before`. */
  | { readonly kind: 'filter'; readonly editor: Editor; readonly before: string }
  | {
      readonly kind: 'prompt';
      readonly title: string;
      readonly editor: Editor;
      readonly onText: (text: string) => Outcome;
    }
  | { readonly kind: 'ask'; readonly question: Question; readonly scroll: { top: number } };

export const browse: Mode = { kind: 'browse' };
