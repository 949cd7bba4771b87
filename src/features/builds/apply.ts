// Hands the result of a build to the replicas that wait for it. A failure is recorded only in those, so a new replica tries again.

import type { ApplyResult } from '../../model/command.ts';
import { jobNameOf } from '../../model/jobs/jobs.ts';
import type { Assignment } from '../../model/objects.ts';
import { unusedBuilds } from '../../server/state/apply/built-images.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { putVariant } from '../../server/state/apply/stored-images.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { Privileges } from '../../server/state/privileged.ts';
import type { BuildCommand } from './schema.ts';

export const buildState = {
  appliers: { 'build.assign': assign, 'build.complete': complete, 'build.fail': fail, 'build.prune': prune },
} satisfies FeatureState<BuildCommand>;

function assign(overlay: Overlay, command: CommandOf<'build.assign'>): ApplyResult {
  for (const replica of waiting(overlay, command))
    overlay.put('assignment', { ...replica, spec: { ...replica.spec, builder: command.node } });
  return { kind: 'done' };
}

function complete(overlay: Overlay, command: CommandOf<'build.complete'>): ApplyResult {
  const { image, node, arch, stored, byDeveloper } = command;
  const privileges = new Privileges(overlay);
  // A privileged replica that began to wait during the build gets another one.
  const replicas = waiting(overlay, command).filter(
    ({ spec }) => byDeveloper !== true || privileges.of(privileges.ownerNamed(spec.service)) === undefined,
  );
  putVariant(overlay, { name: image }, { ...stored, builtOn: node, ...(byDeveloper && { byDeveloper }) });
  for (const replica of replicas) {
    const { buildFailure: _failure, builder: _builder, ...spec } = replica.spec;
    overlay.put('assignment', { ...replica, spec: { ...spec, storedImage: stored } });
  }
  for (const service of new Set(replicas.map(({ spec }) => spec.service))) {
    const owner = overlay.get('service', service) ?? overlay.get('job', jobNameOf(service) ?? '');
    if (owner === undefined) continue;
    recordEvent(overlay, {
      regarding: { kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid },
      type: 'Normal',
      reason: 'ImageBuilt',
      message: `${node} built the image ${image} for ${arch}`,
      source: 'agent',
    });
  }
  return { kind: 'done' };
}

function fail(overlay: Overlay, command: CommandOf<'build.fail'>): ApplyResult {
  for (const replica of waiting(overlay, command)) {
    const { builder: _builder, ...spec } = replica.spec;
    overlay.put('assignment', { ...replica, spec: { ...spec, buildFailure: command.message } });
  }
  return { kind: 'done' };
}

function prune(overlay: Overlay): ApplyResult {
  const services = overlay.services();
  const revisions = services.flatMap(({ metadata }) => overlay.revisionsOf(metadata.name));
  for (const image of unusedBuilds(overlay.images(), [...services, ...revisions, ...overlay.jobs()]))
    overlay.delete(image);
  return { kind: 'done' };
}

/** Includes lost replicas, since their node may return. */
const waiting = (
  overlay: Overlay,
  { image, arch }: CommandOf<'build.assign' | 'build.complete' | 'build.fail'>,
): readonly Assignment[] =>
  overlay
    .nodes()
    .filter(({ status }) => status.arch === arch)
    .flatMap(({ metadata }) => overlay.assignmentsOfNode(metadata.name))
    .filter(
      ({ spec: { workload, storedImage } }) =>
        workload.dockerfile !== undefined && workload.image === image && storedImage === undefined,
    );
