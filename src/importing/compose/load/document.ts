// Reads the YAML documents of one Compose file as fields, with their variables filled in.

import { isOrionError } from '../../../lib/errors.ts';
import { parseDocuments, type SourceDocument } from '../../../model/documents/document.ts';
import { isRaw } from '../../../model/documents/raw.ts';
import { pathText } from '../../../model/documents/value-path.ts';
import type { ValuePath } from '../../../model/documents/yaml-value.ts';
import { errorIn } from '../../validation.ts';
import type { ProjectDisk } from './budget.ts';
import { errorAt, Field, type Origin } from './field.ts';
import { interpolate, type Scope, type UnsetVariable } from './interpolation.ts';

const mergeTags = ['!reset', '!override'] as const;

/** Throws `USAGE`, TOO_LARGE, and MALFORMED with file and line. */
export function documentsIn(disk: ProjectDisk, file: string): readonly SourceDocument[] {
  const text = disk.textOf(file);
  const size = { parts: 0, bytes: 0 };
  let documents: readonly SourceDocument[];
  try {
    documents = parseDocuments(text, 'yaml', mergeTags, size);
  } catch (error) {
    throw isOrionError(error) ? errorIn(file, error) : error;
  }
  disk.spend(file, { values: size.parts, chars: size.bytes });
  return documents;
}

/** The value at `root` in `document`. */
export function fieldOf(
  document: SourceDocument,
  { origin, ...scope }: { readonly origin: Origin } & Pick<Scope, 'whenUnset' | 'unsetOf'>,
  root?: string,
): Field {
  const read = (value: unknown, path: ValuePath): Field => {
    const place = { origin, line: document.lineOf(path), path: pathText(path) };
    origin.disk.spend(origin.file, { values: 0, chars: place.path.length });
    const given = document.tagAt(path);
    const tag = mergeTags.find((one) => one === given);
    if (tag === '!reset' || value === null || value === undefined) return new Field(null, place, { tag });
    if (Array.isArray(value)) {
      const items = value.map((item, at) => read(item, [...path, at]));
      const kept = items.filter(({ marks }) => marks.tag !== '!reset');
      return new Field(kept, place, { tag });
    }
    if (isRaw(value)) {
      const entries = Object.entries(value).map(([key, one]) => [key, read(one, [...path, key])] as const);
      return new Field(new Map(entries), place, { tag });
    }
    const written = document.writtenAt(path);
    const source = written ?? (typeof value === 'string' ? value : JSON.stringify(value));
    const text = written !== undefined && given === undefined ? plainText(written) : source;
    const unset: UnsetVariable[] = [];
    const used = new Set<string>();
    const filled = interpolate(text, {
      ...scope,
      valueOf(name) {
        used.add(name);
        return origin.variables.get(name);
      },
      errorOf: (message) => errorAt(place, message),
      onUnset: (variable) => unset.push(variable),
    });
    return new Field(
      filled,
      { ...place, unset, used: [...used] },
      { tag, written: written === text ? undefined : written },
    );
  };
  const { value } = document;
  return root === undefined ? read(value, []) : read(isRaw(value) ? value[root] : null, [root]);
}

const integer = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i;
const float = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i;
const timestamp = /^(\d{4}-\d\d-\d\d)(?:[Tt](\d\d:\d\d:\d\d)Z| (\d\d:\d\d:\d\d))?$/;

/**
 * The text that Compose makes of an unquoted YAML scalar. Its parser reads `0755` as an octal number and `1.10` as a float, and
 * containers get `493` and `1.1`. Integers keep all 64 bits.
 */
function plainText(written: string): string {
  if (/^(?:True|TRUE|False|FALSE)$/.test(written)) return written.toLowerCase();
  if (!/^[-+.\d]/.test(written) || written === '-0') return written;
  const [, day, zoned, time = zoned ?? '00:00:00'] = timestamp.exec(written) ?? [];
  if (day !== undefined && !Number.isNaN(Date.parse(day))) return `${day} ${time} +0000 UTC`;
  const compact = written.replaceAll('_', '');
  const [, sign, digits] = integer.exec(compact) ?? [];
  if (digits !== undefined) {
    const value = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return String(value);
  }
  return float.test(compact) && Number.isFinite(Number(compact)) ? floatText(Number(compact)) : written;
}

/** As Go prints it. */
function floatText(value: number): string {
  const [mantissa, exponent = ''] = value.toExponential().split('e');
  if (Number(exponent) >= -4 && Number(exponent) < 6) return String(value);
  return `${mantissa}e${exponent.charAt(0)}${exponent.slice(1).padStart(2, '0')}`;
}
