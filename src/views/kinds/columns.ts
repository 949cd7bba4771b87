// Columns that many kinds have.

import type { OrionObject } from '../../model/objects.ts';
import { span } from '../model/cells.ts';
import { ageSeconds, pairs } from '../model/wording.ts';
import { ageOf, untilText } from '../text.ts';
import type { KindColumn } from './kind-view.ts';

type Shared<T> = Extract<KindColumn<T>, { readonly cell: unknown }>;

export const nameColumn: Shared<OrionObject> = {
  title: 'NAME',
  cell: (one) => one.metadata.name,
  ui: { max: 40 },
};

/** `from`: the table width from which the UIs show it. */
export const ageColumn = (from = 0): Shared<OrionObject> => ({
  title: 'AGE',
  cell: (one, { nowMs }) => ageOf(one.metadata.createdAt, nowMs),
  ui: { from, align: 'right', sort: (one, { now }) => ageSeconds(one.metadata.createdAt, now.wallMs) },
});

export const changedColumn: Shared<OrionObject> = {
  title: 'CHANGED',
  cell: (one, { nowMs }) => ageOf(one.metadata.updatedAt, nowMs),
  ui: { align: 'right', sort: (one, { now }) => ageSeconds(one.metadata.updatedAt, now.wallMs) },
};

/** `absent`: the text for an object without an expiry time. */
export const expiresColumn = <T>(timeOf: (item: T) => string | undefined, absent: string): Shared<T> => ({
  title: 'EXPIRES',
  cell: (one) => timeOf(one)?.slice(0, 10) ?? absent,
  tone: (one, { nowMs }) => (Date.parse(timeOf(one) ?? '') <= nowMs ? 'bad' : undefined),
  ui: {
    cell(one, { now: { wallMs } }) {
      const time = timeOf(one);
      if (time === undefined) return absent;
      return Date.parse(time) > wallMs
        ? untilText(time, wallMs)
        : [span(`${ageOf(time, wallMs)} ago`, 'bad')];
    },
    sort: (one) => Date.parse(timeOf(one) ?? '') || Number.MAX_SAFE_INTEGER,
  },
});

export const countColumn = <T>(
  title: string,
  count: (item: T) => number | undefined,
  from = 0,
): Shared<T> => ({
  title,
  cell: (one) => String(count(one) ?? ''),
  ui: { from, align: 'right', sort: (one) => count(one) ?? -1 },
});

export const ownerColumn: Shared<OrionObject> = {
  title: 'OWNER',
  cell: (one) => one.metadata.owner ?? '',
  isWide: true,
  ui: { from: 140 },
};

export const labelsColumn: Shared<OrionObject> = {
  title: 'LABELS',
  cell: (one) => pairs(one.metadata.labels),
  isWide: true,
  ui: false,
};
