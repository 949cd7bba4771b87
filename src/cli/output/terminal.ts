// The output of a command, for the parts of it that live in other modules. `OrionCommand` describes the members.

import type { Context } from '../context.ts';
import type { LiveLines } from './live-lines.ts';
import type { TableStyle } from './table.ts';

export interface Terminal {
  readonly context: Context;
  readonly say: (text: string) => void;
  readonly detail: (text: string) => void;
  readonly liveLines: () => LiveLines;
  readonly style: TableStyle;
}
