// The path of a value in a document, as text and as parts.

import type { ValuePath } from './yaml-value.ts';

/** `spec.services[0].replicas`, from a path's parts. */
export function pathText(path: ValuePath): string {
  let text = '';
  for (const part of path) {
    if (typeof part === 'number') text += `[${part}]`;
    else text += text === '' ? String(part) : `.${String(part)}`;
  }
  return text;
}

/** The path that {@link pathText} wrote as `text`; a key that holds a dot comes back in parts. */
export function partsOf(text: string): ValuePath {
  return [...text.matchAll(/\[(\d+)\]|([^.[\]]+)/g)].map(([, index, key = '']) =>
    index === undefined ? key : Number(index),
  );
}
