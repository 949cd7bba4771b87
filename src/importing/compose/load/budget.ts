// One budget for all that the import of a project reads and builds. Each file and each value has its own limit, but variables, aliases,
// `include`, `extends` and `env_file` multiply them. Whatever is read, copied or merged again is paid for again.

import { OrionError } from '../../../lib/errors.ts';
import { MiB } from '../../../lib/limits.ts';
import type { Disk } from './disk.ts';

export const projectLimits = { valuesMax: 1_000_000, charsMax: 16 * MiB } as const;

/** Opening a file takes about as long as reading so many values. */
const valuesPerFile = 20;
/** Reading a value takes about as long as so many comparisons. */
const comparisonsPerValue = 25;

/** The files of one project. */
export interface ProjectDisk extends Disk {
  /** Throws TOO_LARGE, which names `file`, once the budget is used up. */
  readonly spend: (file: string, cost: Cost) => void;
}

export interface Cost {
  readonly values: number;
  readonly chars: number;
}

export const costOfText = (text: string): Cost => ({ values: 1, chars: text.length });

/** Of a search that compares `items`. */
export const costOfSearch = (items: number): Cost => ({ values: items / comparisonsPerValue, chars: 0 });

export function withBudget(disk: Disk): ProjectDisk {
  const { valuesMax, charsMax } = projectLimits;
  let [values, chars] = [0, 0];
  const spend = (file: string, cost: Cost): void => {
    values += cost.values;
    chars += cost.chars;
    if (values <= valuesMax && chars <= charsMax) return;
    const limit = values > valuesMax ? `${valuesMax} values` : `${charsMax / MiB} MiB of text`;
    throw new OrionError(
      'TOO_LARGE',
      `${file}: the project is too large: with its variables, aliases, includes, extends and env files, it takes more than ${limit}. Split it, or repeat less.`,
    );
  };
  const paid = <Text extends string | undefined>(file: string, text: Text): Text => {
    spend(file, { values: valuesPerFile, chars: text?.length ?? 0 });
    return text;
  };
  return {
    ...disk,
    spend,
    textOf: (file) => paid(file, disk.textOf(file)),
    smallTextAt: (path, bytesMax) => paid(path, disk.smallTextAt(path, bytesMax)),
  };
}
