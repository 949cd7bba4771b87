// A schedule without a time zone has that of the machine on which it was first written. Apply keeps it in `status.timeZones`, so that the
// same file changes nothing when it comes from another machine (src/server/state/apply/schedule-zones.ts). Loads without zod.

/** Names the client's zone in a write. */
export const timeZoneHeader = 'orion-time-zone';

export const isZoneName = (name: string): boolean =>
  /^[A-Za-z][\w+-]{0,31}(?:\/[\w+-]{1,32}){0,2}$/.test(name);

/** UTC if `TZ` names no zone. */
export function localTimeZone(): string {
  const { timeZone = '' } = Intl.DateTimeFormat().resolvedOptions() as { readonly timeZone?: string };
  return isZoneName(timeZone) && timeZone !== 'Etc/Unknown' ? timeZone : 'UTC';
}

/** Undefined for UTC. */
export const unlessUtc = (zone: string): string | undefined =>
  /^(?:Etc\/)?UTC$/.test(zone) ? undefined : zone;
