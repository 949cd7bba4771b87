// Reads the files by which a project is recognised. A missing or unreadable file counts as empty.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../lib/json.ts';
import { tryDecodeText } from '../lib/text-encoding.ts';
import { isRaw, type Raw } from '../model/documents/raw.ts';
import { leavesCheckout } from './checkout.ts';

/** Invalid JSON is ignored. */
export function packageIn(directory: string): Raw {
  const value = parseJson(textOf(join(directory, 'package.json')));
  return isRaw(value) ? value : {};
}

export function textOf(file: string): string {
  if (leavesCheckout(file)) return '';
  try {
    return tryDecodeText(readFileSync(file)) ?? '';
  } catch {
    return '';
  }
}
