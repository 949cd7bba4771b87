// The names and URLs of the moments in a timeline: `?at=KEY&volume=NAME&path=DIRECTORY`, and `&edit=FILE`.

import type { Moment } from '../../src/model/volumes/history-schema.ts';
import { firstEntryOf } from '../../src/model/volumes/moments.ts';
import { keyOf } from '../../src/views/apps/restore.ts';
import { whatOf } from '../../src/views/explain/history-text.ts';
import { capitalized } from '../ui/text.tsx';

/** The key of the data that the services use. */
export const live = 'live';

export const titleOf = (moment: Moment | undefined): string =>
  moment === undefined ? 'Live data' : capitalized(whatOf(firstEntryOf(moment)));

/** Without `moment`, of the live data. */
export function filesPath(moment: Moment | undefined, place: Readonly<Record<string, string>> = {}): string {
  const query = new URLSearchParams({ at: moment === undefined ? live : keyOf(moment), ...place });
  return `${location.pathname}?${query.toString()}`;
}

export const childPath = (directory: string, name: string): string =>
  directory === '' ? name : `${directory}/${name}`;
