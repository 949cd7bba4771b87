// The archives that the work of one node needs. Its agent can list and download no others.

import { appNamed, appNamesOf } from '../../model/apps.ts';
import { upgradeName } from '../../model/level.ts';
import { archivesOf } from '../../model/services/mounted-files.ts';
import { blobsOf, type StoredImage } from '../../model/services/stored-image.ts';
import { activeUpdate } from '../../model/services/updates.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import type { ArchiveName } from '../../protocol/api/archives.ts';
import type { View } from '../../server/state/view.ts';
import { isWaiting } from '../builds/controller.ts';
import { planPrefetches } from '../prefetch/control/plan.ts';
import { rehearsedServices } from '../rehearsals/plan.ts';
import { isRunning } from '../upgrades/schema.ts';
import { obstacleInTrust, replicaOf, testedServices } from '../volume-backups/tested.ts';

/** Their digests. */
export function archivesNeededBy(view: View, node: string): ReadonlySet<string> {
  const archives = [
    ...view.assignmentsOfNode(node).flatMap(({ spec }) => ofReplica(spec)),
    ...ofBuilds(view, node),
    ...ofRestoreTests(view, node),
    ...ofTrials(view, node),
    ...planPrefetches(view).flatMap((one) => (one.node === node ? ofReplica(one.replica) : [])),
    ...ofUpgrade(view, node),
  ];
  return new Set(archives.map(({ digest }) => digest));
}

const ofReplica = ({
  workload,
  storedImage,
}: Pick<Assigned, 'workload'> & {
  readonly storedImage?: StoredImage | undefined;
}): readonly ArchiveName[] => [
  ...archivesOf(workload),
  ...(storedImage === undefined ? [] : blobsOf(storedImage)),
];

/** Peers do not read Dockerfiles, so any pushed image of the builder's architecture may be a base. */
function ofBuilds(view: View, node: string): readonly ArchiveName[] {
  const waiting = [...view.assignments.values()].filter((one) => one.spec.builder === node && isWaiting(one));
  if (waiting.length === 0) return [];
  const arch = view.nodes.get(node)?.status.arch;
  const bases = [...view.table('image').values()]
    .flatMap(({ spec }) => (spec.reference === undefined ? [] : spec.variants))
    .filter((variant) => variant.arch === arch);
  return [
    ...waiting.flatMap(({ spec }) =>
      ofReplica({ ...spec, workload: { ...spec.workload, mountedFiles: undefined } }),
    ),
    ...bases.flatMap(blobsOf),
  ];
}

const ofRestoreTests = (view: View, node: string): readonly ArchiveName[] =>
  [...view.table('volume').values()]
    .filter(({ status }) => status.tasks?.some((task) => task.kind === 'test' && task.node === node))
    .flatMap((volume) => testedServices(view, volume))
    .flatMap((service) => ofReplica(replicaOf(view, service, node)));

/** Any trusted node may get the trial of an update, or a rehearsal. */
function ofTrials(view: View, node: string): readonly ArchiveName[] {
  const members = [...view.services.values(), ...view.table('job').values()];
  const tried = [...view.services.values()].filter(
    (one) => activeUpdate(one)?.step === 'preparing' || one.status.rehearsal?.run !== undefined,
  );
  return appNamesOf(tried)
    .flatMap((name) => appNamed(name, members) ?? [])
    .map(rehearsedServices)
    .filter((services) => obstacleInTrust(view, services, node) === undefined)
    .flatMap((services) => services.flatMap((service) => ofReplica(replicaOf(view, service, node))));
}

function ofUpgrade(view: View, node: string): readonly ArchiveName[] {
  const upgrade = view.table('upgrade').get(upgradeName);
  const archive = upgrade?.spec.machines.find(({ name }) => name === node)?.archive;
  return archive !== undefined && isRunning(upgrade) ? [archive] : [];
}
