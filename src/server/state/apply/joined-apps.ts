// Derives `status.joinedApps`: the apps that are placed as one, because a container of one is in a namespace of another's
// (G6 of src/model/scheduling/app.ts).

import { asService } from '../../../model/jobs/jobs.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { nodeOfApp, pinsOf } from '../../../model/scheduling/app.ts';
import { joinedServicesOf } from '../../../model/services/container-options.ts';
import { joinedAppsLevel } from '../../../model/services/dependencies.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';

const inputsOf = ({ spec, status }: Service | Job): unknown =>
  spec.app && [spec.app, joinedServicesOf(spec), status.joinedApps];

/** Runs after each command. A second run changes nothing. */
export function joinApps(overlay: Overlay): void {
  if (overlay.level < joinedAppsLevel) return;
  if (!overlay.changes('service', inputsOf) && !overlay.changes('job', inputsOf)) return;
  const joined = joinedAppsIn(overlay);
  for (const member of [...overlay.services(), ...overlay.jobs()]) {
    const apps = joined.get(member.spec.app ?? '');
    if (same(member.status.joinedApps, apps)) continue;
    if (member.kind === 'Job')
      overlay.put('job', { ...member, status: withField(member.status, 'joinedApps', apps) });
    else overlay.put('service', { ...member, status: withField(member.status, 'joinedApps', apps) });
  }
  for (const apps of new Set(joined.values())) shareNode(overlay, apps);
}

/** By app. All apps of a set have the same sorted list. */
function joinedAppsIn(overlay: Overlay): ReadonlyMap<string, string[]> {
  const joined = new Map<string, string[]>();
  for (const { spec } of overlay.services()) {
    for (const name of joinedServicesOf(spec)) {
      const [own, other] = [spec.app, overlay.get('service', name)?.spec.app];
      if (own === undefined || other === undefined || own === other) continue;
      const apps = [...new Set([own, other].flatMap((app) => joined.get(app) ?? app))].sort();
      for (const app of apps) joined.set(app, apps);
    }
  }
  return joined;
}

/** G1. The node with the data goes first. Replicas on another node are then strays, which the app's reconciler moves. */
function shareNode(overlay: Overlay, apps: readonly string[]): void {
  const rows = [...overlay.services(), ...overlay.jobs()].filter(({ spec }) => apps.includes(spec.app ?? ''));
  const members = rows.map((one) => (one.kind === 'Job' ? asService(one) : one));
  const nodes = new Set(members.map(({ status }) => status.appNode?.name));
  if (nodes.size === 1) return;
  const name = pinsOf({ members }).find(({ node }) => nodes.has(node))?.node ?? nodeOfApp({ members }) ?? '';
  for (const row of rows.filter(({ status }) => status.appNode?.name !== name)) {
    if (row.kind === 'Job') overlay.put('job', { ...row, status: { ...row.status, appNode: { name } } });
    else overlay.put('service', { ...row, status: { ...row.status, appNode: { name } } });
  }
}
