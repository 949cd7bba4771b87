// Renders the response to a dry run: changed fields, the placement of new replicas, and warnings.

import type { ApplyResponse } from '../../protocol/api/api.ts';
import type { ObjectDiff, PlannedReplica } from '../../protocol/api/dry-run.ts';
import { printable } from '../../views/text.ts';
import { objectName } from '../kinds.ts';
import type { Paint } from './colour.ts';
import type { TableStyle } from './table.ts';

/** Longer values are truncated; `-o json` has them in full. */
const valueCharsMax = 100;

/** `service/web updated`, and below it `  ~ spec.replicas: 2 -> 3`; empty when nothing differs. */
export function renderDiff({ changes, diff = [] }: ApplyResponse, { paint }: TableStyle): string {
  return changes
    .filter(({ action }) => action !== 'unchanged')
    .map((change) => blockOf(change, diff, { note: '', paint }))
    .join('');
}

/** A deleted object is named without its fields. */
function blockOf(
  { kind, name, action }: ApplyResponse['changes'][number],
  diff: readonly ObjectDiff[],
  { note, paint }: { readonly note: string; readonly paint: Paint },
): string {
  const fields = action === 'deleted' ? [] : diff.filter((one) => one.kind === kind && one.name === name);
  return [
    `${objectName(kind, name)} ${action}${note}\n`,
    ...fields.map((one) => `  ${fieldText(one, paint)}\n`),
  ].join('');
}

/** `+`: new; `-`: gone; `~`: another value. */
function fieldText({ path, before, after }: ObjectDiff, paint: Paint): string {
  if (before === undefined) return paint(`+ ${path}: ${valueText(after)}`, 'good');
  if (after === undefined) return paint(`- ${path}: ${valueText(before)}`, 'bad');
  return paint(`~ ${path}: ${valueText(before)} -> ${valueText(after)}`, 'warning');
}

function valueText(value: unknown): string {
  const text = printable(JSON.stringify(value));
  return text.length <= valueCharsMax ? text : `${text.slice(0, valueCharsMax)}...`;
}

/** `service/web: replica 0 on pi-1`. */
export function placeText({ service, index, node, reason, app }: PlannedReplica): string {
  const company = app === undefined ? '' : `, with the app ${app}`;
  const where = node === null ? `nowhere: ${reason ?? 'no node fits'}` : `on ${node}${company}`;
  return `${objectName('service', service)}: replica ${index} ${where}\n`;
}

/** The changes of each object, then placements and warnings. */
export function renderDryRun(
  { changes, diff = [], placement = [], warnings = [] }: ApplyResponse,
  { paint }: TableStyle,
): string {
  const note = ' (dry run)';
  const places = placement.map(placeText);
  return [
    changes.length === 0 ? `nothing to change${note}\n` : '',
    ...changes.map((change) => blockOf(change, diff, { note, paint })),
    ...places,
    ...warnings.map((warning) => `${paint('warning:', 'warning')} ${printable(warning)}\n`),
  ].join('');
}
