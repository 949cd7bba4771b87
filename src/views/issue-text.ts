// An issue of a document in one line, with its location.

import type { Issue } from '../lib/errors.ts';
import { printable } from './text.ts';

/** A key with one of these looks like a valid key. */
const invisible = /\p{Cf}|(?! )\p{Zs}/gu;

const hexOf = (one: string): string => (one.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');

/** `spec.services[0].replicas: must be …`; with a `file`, in front of it `orion.yaml:12: `. */
export function describeIssue(issue: Issue, file?: string): string {
  const place =
    file === undefined ? lineText(issue) : `${file}${issue.line === undefined ? '' : `:${issue.line}`}`;
  const text = [place, issue.path, issue.message].filter((part) => part !== '').join(': ');
  return printable(text).replaceAll(invisible, (one) => `<U+${hexOf(one)}>`);
}

function lineText(issue: Issue): string {
  return issue.line === undefined ? '' : `line ${issue.line}`;
}
