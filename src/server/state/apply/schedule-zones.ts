// Gives a schedule without a time zone that of its author (src/model/schedule-zones.ts).
// Z1. It keeps that when it is edited. One from before level 6 has none, and stays in UTC.
// Z2. A schedule that its manifest has elsewhere already gets the zone of that one, so that the volumes of an app are backed up together.

import { zoneIn } from '../../../model/jobs/cron-forms.ts';
import type { Job, Service, Setting, Volume } from '../../../model/objects.ts';
import { rehearsalSetting } from '../../../model/rehearsal-schedule.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';

type Row = Service | Job | Volume | Setting;
type Table = 'service' | 'job' | 'volume' | 'setting';

/** Stands for the schedule of backups that a user has not written. */
const byDefault = 'default';

/** Those that name no zone, by their key in `status.timeZones`. */
function schedulesOf(row: Row): Readonly<Record<string, string>> {
  const written = Object.entries(writtenIn(row)).flatMap(([key, text]) =>
    text === undefined || zoneIn(text) !== undefined ? [] : [[key, text] as const],
  );
  return Object.fromEntries(written);
}

function writtenIn({ kind, metadata, spec }: Row): Readonly<Record<string, string | undefined>> {
  if (kind === 'Service') return { update: spec.update?.schedule };
  if (kind === 'Job') return { run: spec.timeZone === undefined ? spec.schedule?.join(';') : undefined };
  if (kind === 'Setting') return { rehearsal: metadata.name === rehearsalSetting ? spec.data : undefined };
  return { backup: spec.backup && (spec.backup.schedule ?? byDefault), test: spec.backup?.test?.schedule };
}

export function recordScheduleZones(overlay: Overlay): void {
  if (overlay.level < 6) return;
  for (const table of ['service', 'job', 'volume', 'setting'] as const) recordIn(overlay, table);
}

const partOf = (row: Row): unknown =>
  Object.values(writtenIn(row)).some(Boolean) ? [writtenIn(row), row.status.timeZones] : undefined;

function recordIn(overlay: Overlay, table: Table): void {
  if (!overlay.changes(table, partOf)) return;
  const rows = overlay.all(table);
  for (const row of rows.filter(({ metadata }) => overlay.writes(table, metadata.name))) {
    const before = overlay.before(table, row.metadata.name);
    const earlier = before === undefined ? {} : schedulesOf(before);
    const zones = Object.entries(schedulesOf(row)).flatMap(([key, text]) => {
      const isNew = earlier[key] === undefined || (earlier[key] === byDefault && text !== byDefault);
      const twin = isNew ? twinOf(overlay, table, row, key, rows) : before; // Z1, Z2
      const zone = twin === undefined ? overlay.timeZone : twin.status.timeZones?.[key];
      return zone === undefined ? [] : [[key, zone] as const];
    });
    const timeZones = zones.length === 0 ? undefined : Object.fromEntries(zones);
    if (same(timeZones, row.status.timeZones)) continue;
    const { timeZones: _zones, ...status } = row.status;
    overlay.put(table, Object.assign({}, row, { status: timeZones ? { ...status, timeZones } : status }));
  }
}

/** Z2: a row as it was before this entry. */
function twinOf(
  overlay: Overlay,
  table: Table,
  row: Row,
  key: string,
  rows: readonly Row[],
): Row | undefined {
  const { owner } = row.metadata;
  return rows
    .filter(({ metadata }) => owner !== undefined && metadata.owner === owner)
    .map(({ metadata }) => overlay.before(table, metadata.name))
    .find((other) => other !== undefined && schedulesOf(other)[key] === schedulesOf(row)[key]);
}
