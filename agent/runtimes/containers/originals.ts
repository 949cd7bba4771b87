// Recognises the *originals* of a service on its home: the containers in which Compose or `docker run` ran it.

import { validName } from '../../../src/importing/compose/translate/names.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import type { ComposeService } from '../../../src/model/services/compose-row-schema.ts';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import { labelNames } from './container-body.ts';
import { type Listed, nameOf } from './container-list.ts';

export const isRunning = ({ State }: Listed): boolean => ['running', 'paused', 'restarting'].includes(State);

/** Whether it may write to data that has become a volume of the app. */
export const writesDataOf = ({ home }: ComposeService, { Mounts }: Listed): boolean =>
  (Mounts ?? []).some(
    ({ Name = '', Source = '', RW }) =>
      RW !== false &&
      home?.sources.some((one) =>
        one.startsWith('/') ? isWithin(Source, [one]) : [Name, Source].includes(one),
      ),
  );

const labelOf = ({ Labels }: Listed, name: string): string | undefined =>
  Labels[`com.docker.compose.${name}`];

function isOfService(service: string, { app, name }: ComposeService, container: Listed): boolean {
  const title = labelOf(container, 'service');
  if (nameOf(container) === name) return true;
  return title !== undefined && [`${app}-${title}`, title].some((one) => validName(one) === service);
}

/** Only such a container is ever removed. A name alone proves nothing: another project may have the same `container_name`. */
export function isOriginal(service: string, compose: ComposeService, container: Listed): boolean {
  if (labelNames.agent in container.Labels || labelOf(container, 'oneoff') === 'True') return false;
  // A container from `docker run` inherits the labels of an image that Compose has built, but not this one.
  const isOfRun = labelOf(container, 'config-hash') === undefined;
  const owners = [labelOf(container, 'project') ?? [], isOfRun ? nameOf(container) : []].flat();
  // `orion start --name` gives an app another name than its project had.
  const directory = labelOf(container, 'project.working_dir');
  const hasSources = compose.home?.sources.some(
    (one) => directory !== undefined && isWithin(one, [directory]),
  );
  const isRenamed = hasSources === true && writesDataOf(compose, container);
  const isOfApp = isRenamed || owners.some((one) => validName(one) === compose.app);
  return isOfApp && isOfService(service, compose, container);
}

/** Also true for any other container of its project, and for a service of the same name in another one. */
export function mayBeOriginal(service: string, compose: ComposeService, container: Listed): boolean {
  const project = labelOf(container, 'project');
  if (labelNames.agent in container.Labels) return false;
  return (
    (project !== undefined && validName(project) === compose.app) || isOfService(service, compose, container)
  );
}

const temporary = ['/tmp', '/run', '/var/tmp', '/var/run', '/var/log', '/var/cache', '/etc/mtab'];
const commitMs = 10 * 60_000;

/** Keeps the files that it has outside its mounts, if any, in the image `localhost/orion-original:NAME`. They may be the only copy. */
export async function saveFiles(engine: Engine, original: Listed): Promise<void> {
  const { Id, Mounts } = original;
  const changes = await engine.ask<readonly { readonly Path: string }[] | null>({
    path: `/containers/${Id}/changes`,
  });
  const others = [...temporary, ...(Mounts ?? []).flatMap(({ Destination }) => Destination ?? [])];
  const isOwn = (path: string): boolean =>
    !isWithin(path, others) && !others.some((one) => isWithin(one, [path]));
  if (changes?.some(({ Path }) => isOwn(Path)) !== true) return;
  const path = `/commit?container=${Id}&repo=localhost/orion-original&tag=${nameOf(original)}`;
  await engine.perform({ method: 'POST', path, body: {}, timeoutMs: commitMs });
}
