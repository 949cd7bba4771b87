// Recognises the *originals* of a service on its home: the containers in which Compose or `docker run` ran it.

import { validName } from '../../../src/importing/compose/translate/names.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import type { ComposeService } from '../../../src/model/services/compose-row-schema.ts';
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
