// Turns the plan of a branch into that of its preview. Fields are allowed one by one (`AllFields`), and apply-preview.ts verifies
// that the new names are free.
//
// Besides access to the node, a preview loses `extraHosts`, `dnsSearch` and `labels` of containers, absolute `files` of processes, HTTP
// hooks, canaries, `metrics`, `everyNode`, spreading, and the external servers, `fallback` and `names` of models.

import { OrionError } from '../../lib/errors.ts';
import type { Manifest, ManifestJob, ManifestRoute } from '../../model/command.ts';
import type { StoredValue } from '../../model/commit-plan.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import { modelLimits } from '../../model/limits.ts';
import { parseManifests, renderManifests } from '../../model/manifest/manifest.ts';
import type { Sections } from '../../model/manifest/sections.ts';
import type { JobSpec } from '../../model/objects.ts';
import { isExternalModel } from '../../model/services/models.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { previewProgram } from './preview-program.ts';
import { previewRoute } from './preview-route.ts';
import { allowed, type PreviewOptions, PreviewScope, unlessEmpty } from './preview-scope.ts';
import { previewService } from './preview-service.ts';

interface Plan {
  readonly manifests: readonly Manifest[];
  readonly values: readonly StoredValue[];
}

/** Throws INVALID if the branch cannot run apart from production. */
export function previewOf(
  { manifests, values }: Plan,
  options: PreviewOptions,
): Plan & { readonly notes: readonly string[] } {
  const manifest = merged(manifests, options);
  const programs = programsIn(manifest);
  if (programs.length > modelLimits.appMembersMax)
    throw new OrionError('INVALID', `A preview has at most ${modelLimits.appMembersMax} services and jobs.`);
  const scope = new PreviewScope(manifest, values, options);
  // Nodes know the containers of a preview by the network of its app.
  const app = programs.some(({ spec }) => spec.app !== undefined || spec.runtime === 'container')
    ? scope.owner
    : undefined;
  const volumes = [...new Set(programs.flatMap(({ spec }) => volumeNamesOf(spec)))];
  const previewVolume = (name: string): NonNullable<Sections['volumes']>[number] => {
    const { manyWriters } = manifest.sections?.volumes?.find((one) => one.name === name) ?? {};
    return { name: scope.name(name), cache: true, keepBeforeRollout: 0, ...(manyWriters && { manyWriters }) };
  };
  const preview = allowed<Manifest>({
    owner: scope.owner,
    commit: manifest.commit,
    services: manifest.services.map((one) => previewService(scope, one, app)),
    jobs: manifest.jobs?.map((one) => previewJob(scope, one, app)),
    routes: manifest.routes?.flatMap((one) => previewRoute(scope, one) ?? []),
    sections: allowed<Sections>({
      channels: undefined,
      volumes: unlessEmpty(volumes.map(previewVolume)),
      secrets: unlessEmpty(
        manifest.sections?.secrets?.map(({ name, random, encoding }) => ({
          name: scope.name(name),
          random,
          encoding,
        })),
      ),
      alerts: undefined,
      backupTargets: undefined,
    }),
  });
  if (preview.routes?.length === 0) scope.notes.add('the preview has no address: add a route with a host');
  return {
    // Parsing validates the result, and brings it into the normal form.
    manifests: parseManifests(renderManifests([preview]), 'json'),
    values: values.map((one) => ({ ...one, name: scope.name(one.name), data: scope.text(one.data) })),
    notes: [...scope.notes],
  };
}

const merged = (manifests: readonly Manifest[], options: PreviewOptions): Manifest =>
  allowed<Manifest>({
    owner: options.owner,
    commit: manifests[0]?.commit,
    services: manifests.flatMap(({ services }) => services).filter(({ spec }) => !isExternalModel(spec)),
    jobs: manifests.flatMap(({ jobs = [] }) => jobs),
    routes: unlessEmpty(manifests.flatMap(({ routes = [] }) => routes)) ?? productionRoutes(options),
    sections: {
      secrets: manifests.flatMap(({ sections }) => sections?.secrets ?? []),
      volumes: manifests.flatMap(({ sections }) => sections?.volumes ?? []),
    },
  });

/** A Compose file has no routes, so users apply them separately. */
const productionRoutes = ({ repository, view }: PreviewOptions): readonly ManifestRoute[] =>
  [...view.table('route').values()]
    .filter(({ spec }) => view.table('service').get(spec.service ?? '')?.metadata.owner === repository)
    .map(({ metadata, spec }) => ({ name: metadata.name, spec }));

function previewJob(
  scope: PreviewScope,
  { name, labels, spec }: ManifestJob,
  app: string | undefined,
): ManifestJob {
  const isOwn = (job: string): boolean => scope.manifest.jobs?.some((one) => one.name === job) === true;
  return {
    name: scope.name(name),
    labels,
    spec: allowed<JobSpec>({
      ...previewProgram(scope, name, spec, app),
      overlap: spec.overlap,
      onIsolation: spec.onIsolation,
      retries: spec.retries,
      timeoutSeconds: spec.timeoutSeconds,
      parallel: spec.parallel,
      keep: spec.keep,
      after: spec.after?.filter(isOwn).map((job) => scope.name(job)),
      schedule: scope.omit('schedules', spec.schedule),
      triggers: scope.omit('triggers', spec.triggers),
      timeZone: undefined,
      startWithinSeconds: undefined,
    }),
  };
}
