// The update of an app in both UIs: it asks the registries, and then goes to exactly the images that the user has seen.

import type { OrionClient } from '../../client/client.ts';
import type { AppMembers } from '../../model/apps.ts';
import { type ListedUpdate, partsOfImage } from '../../model/services/updates.ts';
import type { Write } from '../model/messages.ts';
import { write } from '../model/questions.ts';
import { printable } from '../text.ts';

export type UpdateQuery = Parameters<OrionClient['checkUpdates']>[0];

export type ReleaseNotes = Readonly<Record<'service' | 'url', string>>;

/** Each page once, with the first service that it is about. */
export const releaseNotesOf = (updates: readonly ListedUpdate[]): readonly ReleaseNotes[] =>
  updates
    .flatMap(({ service, releaseNotes: url }) => (url === undefined ? [] : { service, url }))
    .filter(({ url }, at, all) => all.findIndex((one) => one.url === url) === at);

export interface UpdatePlan {
  readonly changes: readonly Readonly<Record<'service' | 'text', string>>[];
  /** Higher versions that are only reported, with the reason. */
  readonly reported: readonly Readonly<Record<'text' | 'note', string>>[];
  readonly releaseNotes: readonly ReleaseNotes[];
  readonly warnings: readonly string[];
  /** Every image was checked, and none has a newer version. */
  readonly isCurrent: boolean;
  /** Undefined if there is nothing to update, or an image could not be checked. */
  readonly start: ((options: { readonly trial: boolean }) => Write) | undefined;
}

export const updateTexts = {
  pending: 'Asking the registries…',
  current: 'No updates found.',
  trial: 'The app keeps running meanwhile. If the trial fails, nothing changes.',
  effect: 'The app stops briefly for the update. Its data is kept first, so that you can undo both.',
};

/** The names of the services with an image from a registry. */
export const updatableServices = ({ services }: AppMembers): readonly string[] =>
  services.flatMap(({ metadata, spec }) =>
    spec.image !== undefined && spec.dockerfile === undefined ? metadata.name : [],
  );

/** `1.0 → 1.1`, or `a new image of latest`. */
export function changeText({ current, available }: ListedUpdate): string {
  const [from, to] = [partsOfImage(current).tag, partsOfImage(available).tag];
  return printable(from === to ? `a new image of ${to}` : `${from} → ${to}`);
}

export async function planUpdate(client: OrionClient, name: string, query: UpdateQuery): Promise<UpdatePlan> {
  const { items, higher = [], notes = [], problems, warnings } = await client.checkUpdates(query);
  const reported = higher.map((one) => ({
    text: `${one.service}: ${changeText(one)}`,
    note: one.note ?? '',
  }));
  const releaseNotes = releaseNotesOf([...items, ...higher]);
  // Updating only the images that could be checked might pair versions that do not fit.
  if (items.length === 0 || problems.length > 0)
    return {
      changes: [],
      reported,
      releaseNotes,
      warnings: [...problems.map((problem) => `Could not check ${problem}`), ...notes],
      isCurrent: problems.length === 0 && higher.length === 0,
      start: undefined,
    };
  const images = items.map(({ service, available }) => ({ service, image: available }));
  return {
    changes: items.map((one) => ({ service: one.service, text: changeText(one) })),
    reported,
    releaseNotes,
    warnings: items
      .flatMap(({ service, note }) => (note === undefined ? [] : `The image for ${service}: ${note}`))
      .concat(warnings),
    isCurrent: false,
    start: ({ trial }) =>
      write(
        `update ${name}`,
        (own) => own.appUpdates(name).start({ images, trial }),
        () => 'started',
      ),
  };
}
