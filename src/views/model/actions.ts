// Finds the actions that apply to the selected or marked rows.
//
// A row also has the actions of its owners, so `S` on a replica scales its service. Its own action wins if both use a key. Deletion is
// never inherited.

import { kindActions } from '../kinds/action-list.ts';
import type { KindAction, Names } from '../kinds/kind-view.ts';
import { withOwners } from '../kinds/owners.ts';
import { undoAction } from '../kinds/service-actions.ts';
import { neededRole } from './needed-role.ts';
import { type Outcome, say } from './outcome.ts';
import { deleteKey } from './questions.ts';
import type { Listed, Ref } from './refs.ts';
import { itemOf, type World } from './world.ts';

/** An action that applies to the current targets. */
export interface Offer extends Pick<KindAction<Listed>, 'key' | 'hint' | 'role'> {
  /** The first target is likely to need it. */
  readonly isUrgent: boolean;
  readonly outcome: Outcome;
}

/** The actions of every kind. */
export const commonActions = [
  { key: 'd', hint: 'describe', description: 'show details, related objects and events' },
  { key: 'y', hint: 'yaml', description: 'show the object as the API returns it' },
] as const;

export const keyText = (key: string): string => key.replace('ctrl-', 'Ctrl-');

/** At most one offer for each key. */
export function offersFor(targets: readonly Ref[], world: World): readonly Offer[] {
  const [subject] = targets;
  if (subject === undefined) return [];
  const offers = commonActions.map(({ key, hint }): Offer => ({
    key,
    hint,
    isUrgent: false,
    outcome: { kind: 'go', view: hint, subject },
  }));
  const related = targets.flatMap((one) => withOwners(world, one));
  const isMixed = targets.some(({ kind }) => kind !== subject.kind);
  const taken = new Set(offers.map(({ key }) => key));
  for (const kind of new Set(related.map((one) => one.kind))) {
    const [name = '', ...others] = new Set(related.filter((one) => one.kind === kind).map((one) => one.name));
    const names: Names = [name, ...others];
    const item = itemOf(world, { kind, name });
    if (kind === 'App') continue; // src/views/apps/actions.ts
    const actions = kind === 'Revision' ? [undoAction(subject.revision)] : kindActions(kind);
    for (const action of actions as readonly KindAction<Listed>[]) {
      const { key, hint, urgentHint, run } = action;
      if (taken.has(key) || (key === deleteKey && kind !== subject.kind)) continue;
      taken.add(key);
      const outcome = key === deleteKey && isMixed ? say('mark rows of one kind only') : run(names, world);
      if (outcome === undefined) continue;
      const role = neededRole(
        world,
        names.map((one) => ({ kind, name: one })),
        action,
      );
      const urgent = item && urgentHint?.(item, world);
      offers.push({
        key,
        hint: urgent ?? hint,
        ...(role && { role }),
        isUrgent: urgent !== undefined,
        outcome,
      });
    }
  }
  return offers;
}

export const offerFor = (key: string, targets: readonly Ref[], world: World): Offer | undefined =>
  offersFor(targets, world).find((one) => one.key === key);
