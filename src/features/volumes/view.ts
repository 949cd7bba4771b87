// The view of volumes. Live status, such as `copies`, is absent while the leader has not reported it.

import type { Volume } from '../../model/objects.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { nowForAgesMs } from '../../model/volumes/ages.ts';
import { diskDirectory } from '../../model/volumes/places.ts';
import { followsGroup, isCache, policyOf } from '../../model/volumes/policy.ts';
import type { CopyMethod } from '../../model/volumes/status-schema.ts';
import { lacksTarget, noTargetText } from '../../model/volumes/unsaved-data.ts';
import { activityText } from '../../views/explain/volume-text.ts';
import { ageColumn, nameColumn, ownerColumn } from '../../views/kinds/columns.ts';
import type { Fact, KindColumn, KindView, Trouble } from '../../views/kinds/kind-view.ts';
import { span, type Tone } from '../../views/model/cells.ts';
import { ageSeconds, duration } from '../../views/model/wording.ts';
import type { World } from '../../views/model/world.ts';
import { ageOf, formatBytes } from '../../views/text.ts';
import { timeText } from '../../views/time.ts';
import { givenNameOf, givenText } from '../../views/volumes/given-name.ts';
import type { VolumeNames } from '../../views/volumes/volume-names.ts';

const methods: Readonly<Record<CopyMethod, string>> = {
  snapshot: 'btrfs snapshot',
  reflink: 'reflinks',
  quiet: 'no file changed during the copy',
  pause: 'to read the changed files',
};

const operationStates = { move: 'moving', restore: 'restoring', import: 'importing' } as const;

function stateOf({ status: { phase, operation, outage, heldBack } }: Volume): string {
  if (operation !== undefined) return operationStates[operation.kind];
  if (heldBack === true) return 'held-back';
  return outage === undefined ? phase : 'unavailable';
}

const tones: Readonly<Record<string, Tone>> = { ready: 'good', unavailable: 'bad', 'held-back': 'bad' };

const toneOf = (volume: Volume): Tone | undefined => tones[stateOf(volume)];

const sizeOf = ({ status }: Volume): string =>
  status.sizeBytes === undefined ? '' : formatBytes(status.sizeBytes);

/** `pi-2:12s,pi-3:4m`, or `pi-2:mirror,pi-3:4m` */
function copiesOf({ status: { copies, phase, mirror } }: Volume, nowMs: number): string {
  if (copies === undefined || phase !== 'ready') return '';
  const mirrors =
    mirror?.node === undefined
      ? []
      : [`${mirror.node}:${mirror.state === 'current' ? 'mirror' : mirror.state}`];
  return [...mirrors, ...copies.map(({ node, time }) => `${node}:${ageOf(time, nowMs)}`)].join(',') || 'none';
}

/** The age of the last success. */
const successColumn = (title: string, field: 'backup' | 'test', from: number): KindColumn<Volume> => ({
  title,
  cell({ spec, status }, { nowMs }) {
    const time = status.backup?.isUnconfirmed === true ? undefined : status[field]?.time;
    if (time !== undefined) return ageOf(time, nowForAgesMs(status.asOf, nowMs));
    return spec.backup === undefined ? '' : 'never';
  },
  leaves: field === 'test' ? 7 : 3,
  ui: { from, align: 'right', sort: ({ status }, { now }) => ageSeconds(status[field]?.time, now.wallMs) },
});

function facts(volume: Volume, nowMs: number, names: VolumeNames | undefined): readonly Fact[] {
  const { spec, status } = volume;
  const { node, backup, test, warnings = [], results = [] } = status;
  const when = (time: string): string => `${timeText(time)} (${ageOf(time, nowMs)} ago)`;
  const failures = results.flatMap(({ kind, time, error }) =>
    error === undefined ? [] : [`${kind}, ${ageOf(time, nowMs)} ago: ${error}`],
  );
  const group = status.groupedWith?.map((name) => names?.of(name) ?? name);
  const never = spec.backup === undefined ? '' : 'never';
  const pinned = (status.losses ?? []).map(
    ({ cause, time, snapshot }) =>
      `${snapshot ?? 'the last'}, before it ${cause === 'emptied' ? 'started empty at' : 'shrank after'} ${timeText(time)}`,
  );
  return [
    { title: 'State', value: stateOf(volume), tone: toneOf(volume) },
    { title: 'Activity', value: activityText(volume) },
    { title: 'Warnings', value: warnings.join('\n'), tone: 'warn' },
    { title: 'Failed', value: failures.join('\n'), tone: 'warn' },
    { title: 'Node', value: node ?? 'none yet: it gets that of the first replica that mounts it' },
    { title: 'Disk', value: spec.disk ?? '' },
    { title: 'Size', value: sizeOf(volume) },
    { title: 'Used by', value: status.usedBy.join(', ') || 'nothing' },
    { title: 'Group', value: group ? `with ${group.join(', ')}` : '' },
    ...mirrorFacts(volume, nowMs),
    ...copyFacts(volume, nowMs),
    { title: 'Failover', value: failoverText(volume) },
    {
      title: 'Backup to',
      value: `${spec.backup?.to ?? 'nowhere'}${spec.backup?.isDefault === true ? ' (default)' : ''}`,
    },
    {
      title: 'Last backup',
      value: backup ? `${when(backup.time)}, ${formatBytes(backup.sizeBytes)}` : never,
    },
    { title: 'Pinned backups', value: pinned.join('\n') },
    { title: 'Last test', value: test ? when(test.time) : never },
    { title: 'Directory', value: node ? directoryText(volume) : '' },
    { title: 'Epoch', value: String(status.epoch) },
  ];
}

function directoryText({ metadata: { name }, spec, status }: Volume): string {
  const disk = status.disk ?? (status.sizeBytes === undefined ? spec.disk : undefined);
  return disk === undefined
    ? `volumes/${name}/data in the agent's directory`
    : `${diskDirectory}/${name}/data on the disk ${disk}`;
}

function mirrorFacts(
  { spec: { size }, status: { mirror, usedPercent } }: Volume,
  nowMs: number,
): readonly Fact[] {
  if (mirror === undefined) return [];
  const used = usedPercent === undefined ? '' : `, ${usedPercent} % used`;
  return [
    { title: 'Capacity', value: size === undefined ? '' : formatBytes(size) + used },
    {
      title: 'Mirror',
      value:
        mirror.node === undefined
          ? 'none'
          : `${mirror.node}: ${mirror.state} for ${ageOf(mirror.since, nowMs)}`,
      tone: mirror.state === 'current' ? 'good' : 'warn',
    },
  ];
}

function copyFacts({ spec, status }: Volume, nowMs: number): readonly Fact[] {
  const { copies, holders = [], pause, bytesPerDay } = status;
  const policy = policyOf(spec);
  const lacking = holders.filter((holder) => copies?.every(({ node }) => node !== holder));
  const lines = [
    ...(copies ?? []).map(({ node, time }) => `${node}: ${ageOf(time, nowMs)} old (${timeText(time)})`),
    ...lacking.map((holder) => `${holder}: none yet`),
  ];
  const rate = bytesPerDay === undefined ? '' : `; writes ${formatBytes(bytesPerDay)} a day to each`;
  return [
    {
      title: 'Copying',
      value:
        policy.copies === 0
          ? `off${isCache({ spec }) ? ' (cache)' : ''}`
          : `${policy.copies} wanted, every ${policy.everySeconds}s${rate}`,
    },
    { title: 'Copies', value: copies === undefined ? '' : lines.join('\n') || 'none' },
    {
      title: 'Last pause',
      value: pause
        ? `${duration(pause.milliseconds)}, ${ageOf(pause.time, nowMs)} ago (${methods[pause.method]})`
        : '',
    },
  ];
}

function failoverText({ spec, status }: Volume): string {
  const { failover } = policyOf(spec);
  if (followsGroup({ spec, status }) && status.fence !== undefined) return 'automatic, with its group';
  if (status.losesNothing === true)
    return `${failover === 'manual' ? failover : 'automatic'}, to its mirror, which loses nothing`;
  if (failover === 'manual') return failover;
  if (status.failoverSuspended) return 'automatic, once three voters and another node allow it';
  if (status.mirror !== undefined) return 'automatic, only to a current mirror';
  const waiting = status.fence?.acknowledged === true ? '' : '; not yet acknowledged by its node';
  const spared = status.fence?.spared === undefined ? '' : `; no fence for ${status.fence.spared.join(', ')}`;
  return `automatic after ${failover.afterSeconds}s, losing at most ${failover.maxAgeSeconds}s${spared}${waiting}`;
}

function unavailability({ metadata, status }: Volume, world: World): Trouble | undefined {
  const { node = '', outage, warnings = [] } = status;
  if (outage !== undefined)
    return { tone: 'bad', state: [span('unavailable', 'bad')], why: warnings[0] ?? outage };
  const failed = world
    .assignmentsOfNode(node)
    .find(
      ({ spec, status }) => status.reason === 'VOLUME_MISSING' && mountsVolume(spec.workload, metadata.name),
    );
  return failed && { tone: 'bad', state: [span('missing', 'bad')], why: failed.status.message ?? '' };
}

function risk({ status: { warnings = [] } }: Volume): Trouble | undefined {
  if (warnings.length === 0) return undefined;
  return { tone: 'warn', state: [span('at risk', 'warn')], why: warnings.join('; ') };
}

/** A risk that needs a user comes first, and one that ends by itself last. */
function problemOf(volume: Volume, world: World): Trouble | undefined {
  const trouble = unavailability(volume, world) ?? risk(volume);
  if (!lacksTarget(volume) || (trouble !== undefined && volume.status.isCatchingUp !== true)) return trouble;
  return { tone: 'warn', state: [span('not backed up', 'warn')], why: noTargetText };
}

const noteOf = (volume: Volume): string =>
  activityText(volume) ||
  (risk(volume)?.why ?? (volume.status.losesNothing ? 'a failover loses nothing' : ''));

function aliasOf(volume: Volume): Fact | undefined {
  const given = givenNameOf(volume);
  return given && { title: 'Volume', value: givenText(given) };
}

export const volumeView: KindView<Volume> = {
  page: {
    id: 'volumes',
    title: 'Volumes',
    aliases: ['volume', 'vol'],
    description: 'volumes with their nodes, copies and backups',
  },
  area: 'Data',
  empty: 'no volumes: an app gets them for the directories whose data must last',
  columns: [
    {
      ...nameColumn,
      cell: ({ metadata: { name } }, { volumeNames }) => volumeNames?.of(name) ?? name,
      ui: { max: 40, rigid: true },
    },
    { title: 'STATE', cell: stateOf, tone: toneOf },
    { title: 'NODE', cell: ({ status }) => status.node ?? '', leaves: 1 },
    {
      title: 'SIZE',
      cell: sizeOf,
      leaves: 4,
      ui: { align: 'right', sort: ({ status }) => status.sizeBytes ?? -1 },
    },
    {
      title: 'COPIES',
      cell: (one, { nowMs }) => copiesOf(one, nowForAgesMs(one.status.asOf, nowMs)),
      tone: (one) => risk(one)?.tone,
      leaves: 2,
      ui: { rigid: true },
    },
    {
      title: 'PAUSE',
      cell: ({ status: { pause } }) => (pause ? `${Math.round(pause.milliseconds)}ms` : ''),
      leaves: 6,
      ui: { from: 100, align: 'right', sort: ({ status }) => status.pause?.milliseconds ?? -1 },
    },
    successColumn('BACKUP', 'backup', 0),
    successColumn('TEST', 'test', 100),
    ownerColumn,
    { ...ageColumn(140), leaves: 8 },
    {
      title: 'USED BY',
      cell: ({ status }) => status.usedBy.join(','),
      leaves: 5,
      ui: { from: 100, max: 30 },
    },
    {
      title: 'NOTE',
      cell: noteOf,
      tone(one) {
        if (activityText(one) !== '') return undefined;
        return one.status.outage === undefined ? risk(one)?.tone : 'bad';
      },
      isMessage: true,
      groupOf: (one) => noteOf(one).replaceAll(/`orion [^`]*`|\d+ ?(s|min|h|d)\b/g, ''),
    },
    { title: 'GIVEN NAME', cell: (one) => aliasOf(one)?.value ?? '', isWide: true, ui: false },
  ],
  alias: aliasOf,
  state: (one) => span(stateOf(one), toneOf(one)),
  facts: (one, { nowMs, volumeNames }) => facts(one, nowForAgesMs(one.status.asOf, nowMs), volumeNames),
  problem: problemOf,
};
