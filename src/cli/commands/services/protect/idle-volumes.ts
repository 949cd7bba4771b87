// Compares the volumes that an earlier conversion has filled, and that nothing mounts now, with their originals. The project may have run
// under Compose since: after a killed or failed start, or after the deletion of its app. It changes nothing.
//
// I1. A volume whose original has changed is filled again, if N3 of src/model/volumes/conversion.ts allows that.
// I2. So are then all on which the app was tried, since the data of an app must show one moment.
// I3. Any other change is a *conflict*: each side may have what the other lacks, so only the user can choose. So is an original with
//     less than half of its volume's size, such as a new checkout of the project.

import { type ProtectionPlan, type Row, stillRunning } from '../../../../importing/protection.ts';
import { isOrionError, OrionError } from '../../../../lib/errors.ts';
import { groupBy } from '../../../../lib/group-by.ts';
import { agentSupports } from '../../../../model/capabilities.ts';
import type { Volume } from '../../../../model/objects.ts';
import type { Converted, Finding, Survey } from '../../../../model/volumes/conversion-schema.ts';
import type { Original, OriginalSource } from '../../../../model/volumes/status-schema.ts';
import { formatBytes } from '../../../../views/text.ts';
import type { Home, Planning } from './home.ts';
import { movedPaths, pathsOf } from './paths.ts';
import { surveyOn } from './survey.ts';

interface Idle {
  readonly name: string;
  readonly disk: string | undefined;
  readonly original: Original;
  readonly sizeBytes: number;
  /** Where the project has that data now. */
  readonly source: Exclude<OriginalSource, { kind: 'image' }>;
}

interface Compared extends Idle {
  /**
   * `changed` also stands for one that is still in use, and for a path that has got its original back. `absent`: it has no files of its
   * own. `diverged`: it has changed, but has not got the files of the volume before.
   */
  readonly state: 'same' | 'changed' | 'diverged' | 'absent' | 'unknown';
}

interface Measured extends Idle {
  /** Of the original. */
  readonly bytes: number;
}

export interface Review {
  /** With the volumes that are filled again. */
  readonly plan: ProtectionPlan;
  /** Each with its hint (I3). */
  readonly conflicts: readonly string[];
}

const titleOf = ({ source }: Idle): string =>
  source.kind === 'path' ? source.path : `volume ${source.volume}`;

/** Throws CONFLICT. */
export async function reviewIdleVolumes(
  planning: Planning,
  {
    home,
    plan,
    volumes,
  }: { readonly home: Home; readonly plan: ProtectionPlan; readonly volumes: readonly Volume[] },
): Promise<Review> {
  // unreached-data.ts looks for these.
  if (home.isForbidden) return { plan, conflicts: [] };
  const byNode = groupBy(idleOf(planning, home, volumes), ({ original }) => original.node);
  const all: Compared[] = [];
  for (const [node, own] of byNode) all.push(...(await compare(planning, node, own)));
  const changed = all.filter(({ state }) => state === 'changed');
  const node = (plan.conversions.length > 0 ? plan.node : undefined) ?? changed[0]?.original.node;
  const mayRefill = ({ original, source }: Idle): boolean =>
    original.stage !== undefined &&
    original.app === planning.draft.name &&
    original.node === node &&
    !isOtherVolume(source, original);
  const conflicts = all
    .filter(
      (one) => ['unknown', 'diverged'].includes(one.state) || (one.state === 'changed' && !mayRefill(one)),
    )
    .map(conflictText);
  if (node === undefined || !changed.some(mayRefill)) return { plan, conflicts };
  const outdated = all
    .filter(mayRefill)
    .filter(({ state, original }) => state === 'changed' || (state === 'same' && original.stage === 'tried')); // I2
  const originals = outdated.map(({ source, disk }) => ({ source, disk, measures: true }));
  const survey = await surveyOn(planning.client, node, { originals }, planning.lines);
  const measured = outdated.map((one, at) => Object.assign({ bytes: survey.findings[at]?.bytes ?? 0 }, one));
  const shrunk = measured.filter(({ bytes, sizeBytes }) => 2 * bytes < sizeBytes); // I3
  if (shrunk.length > 0) return { plan, conflicts: [...conflicts, ...shrunk.map(conflictText)] };
  assertSpace(measured, node, survey);
  const rows = [...plan.rows, ...measured.map(rowOf)];
  const conversions = [...plan.conversions, ...measured.map(conversionOf)];
  return { plan: { ...plan, node, rows, conversions }, conflicts };
}

/** After `docker compose down`, a container gets a new anonymous volume, which has none of the earlier data. */
const isOtherVolume = (source: Idle['source'], { source: first }: Original): boolean =>
  source.kind === 'docker' && first.kind === 'docker' && source.volume !== first.volume;

function idleOf(
  { draft, localNode, stopped }: Planning,
  home: Home,
  volumes: readonly Volume[],
): readonly Idle[] {
  const { name: app, data } = draft;
  const mounted = new Set([
    ...data.volumes,
    ...data.composeServices.flatMap(({ anonymous }) => Array.from(anonymous.values())),
  ]);
  const moved = movedPaths(pathsOf(volumes, app), data.converted, localNode);
  return volumes.flatMap(
    ({ metadata: { name }, spec: { disk }, status: { original, usedBy, sizeBytes = 0 } }): Idle | [] => {
      if (original === undefined || original.source.kind === 'image' || usedBy.length > 0) return [];
      // In the plan of an adoption, the app that owns it has yet to fill it again.
      if (stopped !== undefined && original.app !== app) return [];
      const isOfImage = data.isNew && draft.services.some((one) => one.name === original.fromImage?.service);
      if (!isOfImage && !mounted.has(name)) return [];
      const { source: first } = original;
      const sources = home.node === original.node ? home.anonymous.sources : undefined;
      const source =
        first.kind === 'path'
          ? { ...first, path: (original.stage && moved[name]) ?? first.path }
          : { ...first, volume: sources?.get(name) ?? first.volume };
      return { name, disk, original, sizeBytes, source };
    },
  );
}

async function compare(planning: Planning, node: string, all: readonly Idle[]): Promise<readonly Compared[]> {
  const { client, lines, nodes, stopped = [] } = planning;
  const survey = await surveyOn(client, node, { originals: all.map(({ source }) => ({ source })) }).catch(
    (error: unknown) => {
      if (!isOrionError(error, 'CONFLICT', 'NOT_FOUND')) throw error;
      // A node that is gone has no data to offer, and one that is down may return with it.
      return error.code === 'NOT_FOUND' ? 'gone' : 'down';
    },
  );
  if (typeof survey === 'string')
    return all.map((one) => ({
      ...one,
      state: survey === 'down' && one.original.stage ? 'unknown' : 'absent',
    }));
  // An older agent gives up after a few seconds.
  const measures = nodes.some((one) => one.metadata.name === node && agentSupports(one, 'level6'));
  const search = async ({ source, original }: Idle, returnedFrom?: string): Promise<Compared['state']> => {
    const originals = [{ source, editedSince: original.readAt, measures, returnedFrom }];
    const { edited, refusal, isPartlySearched } =
      (await surveyOn(client, node, { originals }, lines)).findings[0] ?? {};
    if (edited !== undefined) return 'changed';
    return refusal !== undefined || isPartlySearched === true ? 'unknown' : 'same';
  };
  const stateOf = async (one: Idle, finding: Finding | undefined): Promise<Compared['state']> => {
    const { source, original } = one;
    const { kind, isEmpty, isCovered, foreignMounts = [] } = finding ?? {};
    if (isCovered === true || (kind !== 'directory' && kind !== 'file')) return 'absent';
    const writers = foreignMounts.filter(
      (mount) => mount.isRunning && mount.isWritable && mount.parent === undefined,
    );
    const writer = writers.find(({ container }) => !stopped.includes(container));
    if (writer !== undefined) throw stillRunning(writer, titleOf(one), node);
    // A new mount point or engine volume is no reason to give up data.
    if (isEmpty === true) return 'absent';
    const isUndone = original.view === 'original' && original.stage !== undefined;
    const state =
      writers.length > 0 || isOtherVolume(source, original) || isUndone ? 'changed' : await search(one);
    if (state !== 'changed' || original.stage !== 'returned') return state;
    // The app may have run while the path could not show its volume.
    return (await search(one, one.name)) === 'same' ? 'changed' : 'diverged';
  };
  const compared: Compared[] = [];
  for (const [at, one] of all.entries())
    compared.push({ ...one, state: await stateOf(one, survey.findings[at]) });
  return compared;
}

function conflictText(one: Compared): string {
  const { name, state, source, original } = one;
  const from = `${original.node}:${source.kind === 'path' ? source.path : `docker:${source.volume}`}`;
  const title = `The ${source.kind === 'path' ? 'path' : "engine's"} ${titleOf(one)} on ${original.node}`;
  const since = `since it was copied into the volume ${name}`;
  if (state === 'unknown') return `${title} cannot be read now, and may have changed ${since}.`;
  const hint = original.isFile
    ? `save the volume with \`orion volume export ${name}\`, and run \`orion delete volume ${name}\``
    : `run \`orion volume import ${name} --from ${from}\``;
  return `${title} has changed ${since}, and may lack data that the volume has. To use its files, ${hint}.`;
}

function conversionOf({ name, disk, source, original }: Idle): Converted {
  const { isFile, keepsDisk, fromImage, sharedWith, links } = original;
  return { volume: name, source, disk, isFile, keepsDisk, fromImage, sharedWith, links };
}

/** Throws CONFLICT if they do not fit next to their earlier copies. */
function assertSpace(all: readonly Measured[], node: string, survey: Survey): void {
  for (const [disk, own] of groupBy(all, (one) => one.disk)) {
    const lacking = own.reduce((sum, { bytes }) => sum + bytes, 0) - Math.max(0, spareOn(disk, survey));
    if (lacking > 0)
      throw new OrionError(
        'CONFLICT',
        `The volumes from earlier are outdated, and ${node} needs ${formatBytes(lacking)} more space for new copies. \`orion delete volume NAME\` frees theirs: ${own.map(({ name }) => name).join(', ')}. Nothing was changed.`,
      );
  }
}

const rowOf = (one: Measured): Row => ({
  title: titleOf(one),
  bytes: one.bytes,
  result: `copied again into the volume ${one.name}; the outdated copy stays in its history`,
  conversion: conversionOf(one),
});

const spareOn = (disk: string | undefined, { spareBytes, disks = [] }: Survey): number =>
  disk === undefined ? spareBytes : (disks.find((one) => one.disk === disk)?.spareBytes ?? Infinity);
