// Reads the files by which a project is recognised. A missing or unreadable file counts as empty.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeText } from '../lib/text-encoding.ts';
import { leavesCheckout } from './checkout.ts';

/** Invalid JSON is ignored. */
export function packageIn(directory: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(textOf(join(directory, 'package.json')));
    return isMap(value) ? value : {};
  } catch {
    return {};
  }
}

export function textOf(file: string): string {
  if (leavesCheckout(file)) return '';
  try {
    const decoded = decodeText(readFileSync(file));
    return decoded.kind === 'text' ? decoded.text : '';
  } catch {
    return '';
  }
}

export const isMap = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
