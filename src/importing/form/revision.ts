// Compares an edited form with the one that was deployed, and with the app, which may have been changed in other ways since.

import type { StoredValue } from '../../model/commit-plan.ts';
import { parseManifests } from '../../model/manifest/manifest.ts';
import type { Job, Service } from '../../model/objects.ts';
import { pastedFormName } from '../../model/pasted-form.ts';
import type { ApplyResponse } from '../../protocol/api/api.ts';
import { lossesOf } from '../losses.ts';
import type { Proposal } from './proposal.ts';

/** Leaves out the values that the edit has not changed. Writing them again would restart their services, or revert a later value. */
export function withChangedValues(
  edited: Proposal,
  deployed: Proposal | undefined,
  exists: (value: StoredValue) => boolean,
): Proposal {
  const isUnchanged = ({ kind, name, data }: StoredValue): boolean =>
    name !== pastedFormName(edited.name) &&
    deployed?.values.some((one) => one.kind === kind && one.name === name && one.data === data) === true;
  return { ...edited, values: edited.values.filter((one) => !isUnchanged(one) || !exists(one)) };
}

/** The other changes of the app that `planned` overwrites. `unedited`: the plan of the deployed form, which is empty if there are none. */
export function overwrittenBy(
  planned: ApplyResponse,
  unedited: ApplyResponse | undefined,
): readonly string[] {
  if (unedited === undefined)
    return [
      'The earlier text no longer fits the cluster, so the plan may revert changes that were made since.',
    ];
  return planned.changes.flatMap(({ kind, name, action }) => {
    const isIt = (one: { readonly kind: string; readonly name: string }): boolean =>
      one.kind === kind && one.name === name;
    const pathsIn = ({ diff = [] }: ApplyResponse): string[] => diff.filter(isIt).map(({ path }) => path);
    const title = `${kind.toLowerCase()}/${name}`;
    if (action === 'unchanged' || unedited.changes.find(isIt)?.action !== action) return [];
    if (action === 'created') return `${title} was deleted elsewhere, and would return.`;
    if (action === 'deleted') return `${title} was added elsewhere, and would be deleted.`;
    const changed = pathsIn(unedited);
    const lost =
      changed.length === 0
        ? ['its secrets or settings']
        : pathsIn(planned).filter((one) => changed.includes(one));
    return lost.length === 0 ? [] : `${title} was changed elsewhere, and this overwrites ${lost.join(', ')}.`;
  });
}

/** Where the app differs from a form, whose plan is `unedited`. */
export const differencesIn = ({ changes, diff = [] }: ApplyResponse): readonly string[] =>
  changes.flatMap(({ kind, name, action }) => {
    const title = `${kind.toLowerCase()}/${name}`;
    if (action === 'created') return `${title} no longer exists.`;
    if (action === 'deleted') return `${title} is not in this file.`;
    const paths = diff.filter((one) => one.kind === kind && one.name === name).map(({ path }) => path);
    return paths.length === 0 ? [] : `${title} differs from this file in ${paths.join(', ')}.`;
  });

/** The values and data that the proposal would take from the running app. */
export const lostBy = (
  { manifests, values, unset = [] }: Proposal,
  running: readonly (Service | Job)[],
): readonly string[] =>
  lossesOf({
    running,
    manifests: parseManifests(JSON.stringify(manifests), 'json'),
    unset,
    changedSecrets: values.filter(({ kind }) => kind === 'secret').map(({ name }) => name),
    settings: new Map(),
  }).map(({ text }) => `${text}.`);
