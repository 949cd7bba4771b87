// Parses and formats sizes: bytes, or a number with a binary unit.

const unitBytes: Readonly<Record<string, number>> = {
  Ki: 1024,
  Mi: 1024 ** 2,
  Gi: 1024 ** 3,
  Ti: 1024 ** 4,
};

/** Parses `256Mi`, `1.5Gi`, `"1048576"` or a whole number. Returns undefined for anything else, and from 2^53 on. */
export function parseBytes(quantity: string | number): number | undefined {
  if (typeof quantity === 'number') return wholeBytes(quantity);
  const match = /^(\d{1,16}(?:\.\d{1,9})?) ?(?:(Ki|Mi|Gi|Ti)B?)?$/.exec(quantity);
  if (match === null) return undefined;
  const unit = match[2];
  return wholeBytes(Number(match[1]) * (unit === undefined ? 1 : (unitBytes[unit] ?? Number.NaN)));
}

/** Exactly, in the largest unit that divides it: `20Gi`. */
export function exactSize(bytes: number): string {
  const [unit = '', size = 1] = Object.entries(unitBytes).findLast(([, one]) => bytes % one === 0) ?? [];
  return `${bytes / size}${unit}`;
}

/** In mebibytes, with at most one decimal: `80.2Mi`. */
export const mebibytes = (bytes: number): string => `${Number((bytes / 1024 ** 2).toFixed(1))}Mi`;

/**
 * Suggests what `512M`, `512mb` or `0,5 GB` may mean. They are ambiguous: other programs read them as powers of 1000 or 1024, or
 * even as thousandths.
 */
export function nearestSize(quantity: string | number): string | undefined {
  const match = /^(\d{1,16}(?:[.,]\d{1,9})?)\s*([KMGT])i?B?$/i.exec(String(quantity));
  return match === null ? undefined : `${match[1]?.replace(',', '.')}${match[2]?.toUpperCase()}i`;
}

/** A fraction of a byte is a mistake, not a rounding. */
function wholeBytes(value: number): number | undefined {
  return Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}
