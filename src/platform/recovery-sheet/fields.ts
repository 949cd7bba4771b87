// The lines of a recovery sheet that orion reads, in a form that survives paper, editors and a typist.
//
// F1. A line is `Label: value  [CHK]`. The check covers label and value, so a typo is reported with its line.
// F2. A value has no white space and only ASCII: other characters are written as in URLs. So it may be wrapped anywhere, and
//     typed on any keyboard. It ends at its check, an empty line or the next label.
// F3. A value without a check is taken as it is. That is how a user fills a blank, or changes a value.

import { OrionError } from '../../lib/errors.ts';
import { createSha256 } from '../../lib/hash.ts';

const labels = ['Recovery key', 'Cluster', 'Peer', 'Target', 'Repository', 'Password', 'Credential'] as const;

export type Label = (typeof labels)[number];

export interface Field {
  readonly label: Label;
  /** Empty for a blank. */
  readonly value: string;
  /** From 1. */
  readonly line: number;
}

const alphabet = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const labelPattern = new RegExp(`^\\s*(${labels.join('|').replace(' ', '\\s*')})\\s*:(.*)$`, 'i');
const checkPattern = /\[\s*(\w)\s*(\w)\s*(\w)\s*\][\s,;]*$/;
const labelCells = 14;

export const fieldLine = (label: Label, text: string): string => `${label}:`.padEnd(labelCells) + text;

export function checkedLine(label: Label, value: string): string {
  const written = value.replaceAll(/[^!-~]|[%[\]"']/gu, (one) =>
    Buffer.from(one).toString('hex').toUpperCase().replaceAll(/../g, '%$&'),
  );
  return fieldLine(label, `${written}  [${checkOf(label, written)}]`);
}

function checkOf(label: Label, written: string): string {
  const digest = createSha256().update(`${label}:${written}`).digest();
  return Array.from(digest.subarray(0, 3), (byte) => alphabet[byte % alphabet.length]).join('');
}

/** `file` is for errors, which never quote a value. Throws USAGE. */
export function readFields(text: string, file: string): readonly Field[] {
  const found: { readonly label: Label; readonly line: number; text: string }[] = [];
  let open: (typeof found)[number] | undefined;
  for (const [at, line] of text.split(/\r{0,2}\n|\r/).entries()) {
    const [, word, rest = ''] = labelPattern.exec(line) ?? [];
    const label = labels.find((one) => squeezed(one).toLowerCase() === squeezed(word ?? '').toLowerCase());
    if (label !== undefined) found.push((open = { label, line: at + 1, text: rest }));
    else if (open !== undefined) open.text += line;
    else if (checkPattern.test(line))
      throw lineError(file, at + 1, `it must begin with a colon after one of ${labels.join(', ')}`);
    if (line.trim() === '' || checkPattern.test(open?.text ?? '')) open = undefined;
  }
  return found.map(({ label, line, text: all }) => {
    const value = valueOf(label, all);
    if (value !== undefined) return { label, value, line };
    const hint = 'compare it with the paper. If you have changed it on purpose, remove the brackets';
    throw lineError(file, line, `${label} does not match its check in brackets: ${hint}`);
  });
}

export const lineError = (file: string, line: number, problem: string): OrionError =>
  new OrionError('USAGE', `${file}, line ${line}: ${problem}`);

const squeezed = (text: string): string => text.replaceAll(/[\s\u200B]/g, '');

/** Undefined if it is mistyped. Word processors replace hyphens. */
function valueOf(label: Label, text: string): string | undefined {
  const check = checkPattern.exec(text)?.slice(1).join('').toUpperCase();
  const written = squeezed(text.replace(checkPattern, '')).replaceAll(/\p{Pd}/gu, '-');
  if (check === undefined) {
    if (/\[\w{0,4}\]?$|(?<!\[.*)\]$/.test(written)) return undefined; // The check itself is damaged.
    if (/^_*$/.test(written)) return '';
  } else if (check.replaceAll('O', '0').replaceAll(/[IL]/g, '1') !== checkOf(label, written))
    return undefined;
  return written.replaceAll(/(%[\dA-F]{2})+/gi, (run) =>
    Buffer.from(run.replaceAll('%', ''), 'hex').toString(),
  );
}
