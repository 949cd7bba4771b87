// Reads the rehearsals of an app from the rows of its services. Pure.

import { hash128 } from '../../../lib/hash.ts';
import type { AppMembers } from '../../../model/apps.ts';
import type {
  Rehearsal,
  RehearsalRecord,
  RehearsalStatus,
} from '../../../model/services/rehearsal-schema.ts';

type Services = Pick<AppMembers, 'services'>;

/** A service that was added since has none. */
export const rehearsalsOf = ({ services }: Services): RehearsalStatus =>
  services.find(({ status }) => status.rehearsal !== undefined)?.status.rehearsal ?? {};

export const revisionsOf = ({ services }: Services): string =>
  hash128(
    services
      .map(({ metadata, status }) => `${metadata.name} ${metadata.uid} ${status.revision}`)
      .sort()
      .join(),
  );

const ifCurrent = (app: Services, record: RehearsalRecord | undefined): RehearsalRecord | undefined =>
  record !== undefined && record.revisions === revisionsOf(app) ? record : undefined;

/** The last rehearsal of the app as it is now (R3). */
export function lastRehearsalOf(app: Services): Rehearsal | undefined {
  const last = ifCurrent(app, rehearsalsOf(app).last);
  if (last === undefined) return undefined;
  const { id: _id, revisions: _revisions, ...rehearsal } = last;
  return rehearsal;
}

/** The failure that still counts (R3). */
export function failedRehearsalOf(app: Services): RehearsalRecord | undefined {
  const { last, failure } = rehearsalsOf(app);
  return ifCurrent(app, last?.result === 'failed' ? last : failure);
}

/** The message without the output of a program. */
export const causeOf = ({ message }: Pick<Rehearsal, 'message'>): string =>
  message.split('\n', 1)[0]?.replace(/(; it wrote last)?:$/, '') ?? '';
