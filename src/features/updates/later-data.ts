// Refuses to restore data on which a version that the undo takes back has run. A replica keeps the data on each node on which it starts,
// under the same label. `planRestore` prefers the earliest entry, but the node with that one may be off.

import type { AppMembers } from '../../model/apps.ts';
import type { RevisionRow } from '../../model/records.ts';
import { originOf } from '../../model/services/revert.ts';
import { isSameImage } from '../../model/services/same-image.ts';
import { activeUpdate } from '../../model/services/updates.ts';
import type { MemberSummary } from '../../model/volumes/version-schema.ts';
import { programOf, summarizeMember } from '../../model/volumes/versions.ts';
import { summarizeVersions } from '../../protocol/agent/versions.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { VolumeFacts } from '../volumes/control/copies.ts';
import type { Restore } from './control/way-back.ts';

/** Why the undo of `app` must not restore these entries. One whose version is unknown passes. */
export async function obstacleInVersions(
  { view, states, agents }: VolumeFacts & { readonly agents: Pick<Agents, 'call'> },
  app: AppMembers,
  { request: { to, sources } }: Restore,
): Promise<string | undefined> {
  const ids = (states.current.get(to)?.kept ?? []).flatMap(({ name, id, version }) => {
    const source = sources[name];
    return source?.kind === 'kept' && source.id === id ? (version ?? []) : [];
  });
  if (ids.length === 0) return undefined;
  const { versions = {} } = (await agents.call(to, summarizeVersions, { ids: [...new Set(ids)] })) ?? {};
  const undone = Object.values(versions)
    .flat()
    .find((recorded) => {
      const service = app.services.find(({ metadata }) => metadata.name === recorded.name);
      const returnsTo = service && activeUpdate(service)?.returnsTo;
      return returnsTo !== undefined && isUndone(recorded, view.revisionsOf(recorded.name), returnsTo);
    });
  if (undone === undefined) return undefined;
  const hint = `bring back the node on which it first started, or see \`orion volume history app/${app.name}\``;
  return `the new version of ${undone.name} has already run on the data that ${to} has kept: ${hint}`;
}

/** Whether `recorded` is a program that was first deployed after `returnsTo`. A later revert may have brought back an earlier one. */
function isUndone(recorded: MemberSummary, rows: readonly RevisionRow[], returnsTo: number): boolean {
  const matching = rows.filter((row) => row.revision >= returnsTo && mayBeProgramOf(recorded, row));
  return (
    matching.every((row) => originOf(row) > returnsTo) &&
    matching.some(({ spec, image }) => spec.runtime !== 'container' || image !== undefined)
  );
}

function mayBeProgramOf({ name, image, digest, files }: MemberSummary, row: RevisionRow): boolean {
  const own = summarizeMember({ name, program: programOf(row.spec) });
  if (image !== own.image) return false;
  if (image === undefined) return files === own.files;
  return (
    digest === undefined ||
    row.image === undefined ||
    isSameImage(row.image, { id: digest, digests: [] }) ||
    row.pushed?.some(({ config }) => config.digest === digest) === true
  );
}
