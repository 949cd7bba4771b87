// What a user should do about a failed replica, or one that fits no node.

import type { Service } from '../../model/objects.ts';
import type { NodeVerdict } from '../../model/scheduling/fit.ts';
import { machineOutOfMemory } from '../../model/services/oom.ts';
import { resultOf } from '../../model/services/progress.ts';
import { networkFaultPrefix, type ReplicaReason } from '../../model/services/replica.ts';
import { undoWithDataOf } from '../../model/services/rollout.ts';
import { type Failure, isExit } from './failure.ts';

const byReason: Readonly<Partial<Record<ReplicaReason, string>>> = {
  OOM: 'Raise `resources.limits.memory`, or make the program use less.',
  NOT_READY:
    'Check that `health.ready` matches the program. If it starts slowly, raise `health.startSeconds`.',
  UNHEALTHY:
    'Check that `health.live` matches the program, and look in the logs for why it stops responding.',
  TIMED_OUT: 'Raise `timeoutSeconds`, or look in the logs for where it hangs.',
  OUTPUT_FAILED:
    'Keep $ORION_OUTPUT a small, regular file. Store large data elsewhere, and write its path or URL.',
  PORT_IN_USE: 'Stop the program that has the port, or choose another one in `ports`.',
  FILE_FAILED: 'Correct the path in `files`, or make it writable on the node.',
  SPAWN_FAILED: 'Correct the manifest, or add what is missing to the node.',
  FETCH_FAILED: 'Check the named file and the node, and deploy or restart the service.',
  SOURCE_FAILED: 'Fix the files or their build, and deploy again.',
  BUILD_FAILED: 'Fix the Dockerfile, and deploy again.',
  IMAGE_FAILED:
    'Check the name and tag of its image, and that the node can reach the registry and log in to it.',
  HOOK_FAILED: 'Fix `hooks.beforeStart`, and deploy again.',
  VOLUME_MISSING: 'Check the disk of the node, and `orion get volumes` for a copy or backup.',
  KEEP_FAILED: 'Remove that cause, or set `keepBeforeRollout: 0` for the volume, and deploy again.',
  SET_NOT_SAVED: 'Free disk space on the node.',
  NODE_DOWN: 'Bring the node back.',
};

export function stepAfter(failure: Failure): string | undefined {
  const { reason, text, output } = failure;
  if (text.startsWith(networkFaultPrefix))
    return 'Fix the network of its node. The replica then becomes ready by itself.';
  if (reason === 'OOM' && text.includes(machineOutOfMemory))
    return 'Find what uses the memory of its node with `orion top`, and limit or move that.';
  if (!isExit(failure)) return reason && byReason[reason];
  if (output.some((line) => /EADDRINUSE|address (already )?in use/i.test(line)))
    return 'Make the program listen on the port in `PORT`, or stop the program that has its port.';
  if (text.startsWith('exited with code 0'))
    return 'Keep the program in the foreground. If it is meant to exit, make it a job.';
  return output.length === 0
    ? 'It wrote nothing. Check its command, arguments and variables.'
    : 'Fix the error in its output, and deploy again.';
}

/** The choices when the last complete `revision` of a failed rollout does not start by itself. */
export function stepWithNewerData(service: Service, revision: number): string {
  const { spec, status } = service;
  const { name } = service.metadata;
  const why = `Revision ${revision} does not start by itself, because a later one has run on its data and may have migrated it.`;
  const undo = undoWithDataOf(service);
  if (undo !== undefined) return `${why} Deploy a fix, or go back with \`${undo}\`.`;
  const volume = status.volumes?.[0]?.name;
  // Another revision of the service alone would wait for the same failed dependency.
  const isBlocked = spec.app !== undefined && status.fallback?.failure === undefined;
  return [
    why,
    isBlocked
      ? `Deploy a fix, or go back with \`orion rollout undo app/${spec.app} --keep-data\`.`
      : `Deploy a fix, try again with \`orion restart ${name}\`, or go back with \`orion rollout undo ${name} --to-revision ${revision} --keep-data\`.`,
    ...(volume === undefined
      ? []
      : [`\`orion volume history ${volume}\` lists the earlier data that you can restore.`]),
  ].join(' ');
}

/** The way back from a failed update, while its service still fails. The result of the update names the command. */
export function stepAfterUpdate({ status }: Service): string | undefined {
  const { outcome, message = '' } = status.update?.result ?? {};
  const [undo] = /`orion rollout undo [^`]+`/.exec(message) ?? [];
  if (outcome !== 'failed' || undo === undefined || resultOf(status.conditions) !== 'failed')
    return undefined;
  return `Its last update has failed, and ${undo} goes back to before it.`;
}

export const stepInQueue =
  'It starts once the other model has had its turn and finished its requests. To run both, lower their `resources` or add a node.';

const byFilter: Readonly<Record<string, string>> = {
  ready: 'Bring the node back, or add one.',
  usable: 'Let the node take replicas again with `orion node uncordon`.',
  cpu: 'Lower `resources.cpu`, stop another service, or add a node.',
  memory: 'Lower `resources.memory`, stop another service, or add a node.',
  gpuMemory: 'Lower `resources.gpuMemory`, give other models `scale.min: 0`, or add a GPU.',
  labels: 'Change `placement.labels`, or label a node with `orion node label`.',
  ports: 'Choose another port in `ports`, or run fewer replicas.',
  devices: 'Connect the device to a node, or correct `devices`.',
  paths: 'Create or mount the path on a node, or correct `mounts`.',
};

/** Advises on the node that fails the fewest checks. */
export function stepToFit(nodes: readonly NodeVerdict[]): string {
  const failures = nodes.map(({ filters }) => filters.filter(({ passed }) => !passed));
  const first = failures.toSorted((a, b) => a.length - b.length)[0]?.[0];
  return (
    first?.remedy ??
    byFilter[first?.filter ?? ''] ??
    'Add a node that meets the requirements, or change `placement`.'
  );
}
