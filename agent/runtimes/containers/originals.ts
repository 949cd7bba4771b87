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

/** A name alone proves nothing for a container of Compose, since another project may have the same `container_name`. */
export function isOriginal(service: string, compose: ComposeService, container: Listed): boolean {
  const { [labelNames.agent]: agent, 'com.docker.compose.project': project } = container.Labels;
  const title = container.Labels['com.docker.compose.service'] ?? '';
  if (agent !== undefined) return false;
  const hasName = nameOf(container) === compose.name;
  // A container from `docker run` inherits the labels of an image that Compose has built, but not this one.
  if (!('com.docker.compose.config-hash' in container.Labels) && hasName)
    return validName(compose.name) === compose.app || validName(project ?? '') === compose.app;
  if (project === undefined) return false;
  const isOfService = hasName || [`${compose.app}-${title}`, title].some((one) => validName(one) === service);
  const isOfApp = validName(project) === compose.app;
  // `orion start --name` gives the app another name than its project had.
  return writesDataOf(compose, container) ? isOfApp || isOfService : isOfApp && isOfService;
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
