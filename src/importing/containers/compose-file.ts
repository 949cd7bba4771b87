// Writes the Compose file that gives the containers of a project as they are.

import { groupBy } from '../../lib/group-by.ts';
import { composeText } from '../compose/write.ts';
import { Attachments } from './attachments.ts';
import { canonicalImage, variablesIn } from './facts.ts';
import {
  composeLabelOf,
  type Container,
  type Group,
  isRunning,
  isSame,
  nameOf,
  serviceOf,
} from './inspected.ts';
import { type Keys, settingsOf } from './settings.ts';

interface WrittenFile {
  readonly text: string;
  /** Its services that do not start, because their containers are stopped. */
  readonly stopped: readonly string[];
  /** What the file cannot express. With any, it must not be used. */
  readonly obstacles: readonly string[];
}

export function composeFileOf(group: Group): WrittenFile {
  const attachments = new Attachments(group);
  const byService = groupBy(group.containers, serviceOf);
  const stopped = stoppedIn(group);
  const obstacles: string[] = [];
  const services = [...byService].map(([title, all]) => {
    const containers = all.some(isRunning) ? all.filter(isRunning) : all;
    const [first, ...others] = containers.map((container) => ({
      image: imageOf(container),
      container_name: isNumbered(container, group) ? undefined : nameOf(container),
      ...settingsOf(container, group.host),
      ...attachments.keysOf(container, containers.length > 1),
    }));
    if (!stopped.includes(title)) {
      obstacles.push(...containers.flatMap(obstaclesOf));
      if (others.some((other) => !isSame(other, first)))
        obstacles.push(`the containers of ${title} differ from each other`);
    }
    const awaited = all
      .flatMap(dependenciesOf)
      .filter(([name]) => byService.has(name) && !stopped.includes(name));
    const service = withoutEmpty({
      ...first,
      depends_on: Object.fromEntries(awaited),
      deploy: others.length > 0 ? { replicas: containers.length } : undefined,
      profiles: stopped.includes(title) ? ['stopped'] : undefined,
    });
    return [title, service] as const;
  });
  const file = withoutEmpty({
    name: group.name,
    services: Object.fromEntries(services),
    volumes: Object.fromEntries(attachments.volumes),
    networks: Object.fromEntries(attachments.networks),
    configs: Object.fromEntries(attachments.configs),
  });
  return {
    text: `# Written by orion adopt from the containers of ${group.name}.\n${composeText(file)}`,
    stopped,
    obstacles,
  };
}

/** An empty entrypoint replaces that of the image. */
const withoutEmpty = (keys: Keys): Keys =>
  Object.fromEntries(
    Object.entries(keys).filter(
      ([key, value]) =>
        key === 'entrypoint' || typeof value !== 'object' || Object.keys(value ?? {}).length > 0,
    ),
  );

/** A step that a running service has waited for is not stopped, but done. Nothing is singled out if nothing runs. */
export function stoppedIn({ containers }: Group): readonly string[] {
  const active = new Set(containers.filter(isRunning).map(serviceOf));
  if (active.size === 0) return [];
  for (const title of active) {
    const awaited = containers.filter((one) => serviceOf(one) === title).flatMap(dependenciesOf);
    for (const [name, { condition }] of awaited)
      if (condition === 'service_completed_successfully') active.add(name);
  }
  return [...new Set(containers.map(serviceOf))].filter((title) => !active.has(title));
}

const dependenciesOf = (
  container: Container,
): readonly (readonly [string, { readonly condition: string }])[] =>
  (composeLabelOf(container, 'depends_on')?.split(',') ?? []).map((item) => {
    const [name = '', condition = 'service_started', restart] = item.split(':');
    return [name, { condition, ...(restart === 'true' && { restart: true }) }];
  });

/** Whether Compose has chosen its name. */
const isNumbered = (container: Container, { name }: Group): boolean =>
  ['-', '_'].some(
    (separator) =>
      nameOf(container) ===
      [name, serviceOf(container), composeLabelOf(container, 'container-number')].join(separator),
  );

/** A name of the image that it runs, even if a newer one has been pulled since. Undefined if that has none. */
function imageOf(container: Container): string | undefined {
  const {
    Config: { Image: name = '' },
    image,
    hasCurrentImage,
  } = container;
  const isId = image?.Id.replace('sha256:', '').startsWith(name.replace('sha256:', '')) === true;
  if (hasCurrentImage && !isId && !needsDigest(container)) return name;
  const repository = canonicalImage(name).replace(/:[^/]*$/, '');
  const digests = image?.RepoDigests ?? [];
  const own = digests.find((one) => canonicalImage(one).startsWith(`${repository}@`));
  if (own !== undefined) return name + own.slice(own.indexOf('@'));
  return needsDigest(container) ? digests[0] : (image?.RepoTags?.[0] ?? digests[0]);
}

/** Whether no registry has its image. Podman and containerd list digests for builds, too. */
function hasLocalImage(container: Container): boolean {
  const { RepoDigests, Config } = container.image ?? {};
  const builder = Config?.Labels?.['com.docker.compose.project'];
  return (
    (RepoDigests ?? []).every((digest) => digest.startsWith('localhost/')) ||
    (builder !== undefined && builder === composeLabelOf(container, 'project'))
  );
}

/** Whether the agent would pull another image under its name. A local one is stored in the cluster instead. */
export const needsDigest = (container: Container): boolean =>
  container.hasForeignImage === true && !hasLocalImage(container);

/** The names of the images that no registry has. */
export function localImagesOf({ containers }: Group): readonly string[] {
  const local = containers.filter(hasLocalImage);
  return [...new Set(local.flatMap((one) => imageOf(one) ?? []))].filter((image) => !image.includes('@'));
}

/** The other images whose id is their digest. containerd's store lists one for each build, so only a registry can tell. */
export const doubtfulImagesOf = (
  group: Group,
): readonly { readonly name: string; readonly pinned: string }[] =>
  group.containers.flatMap((container) => {
    const [name, { image }] = [imageOf(container), container];
    const pinned = image?.RepoDigests?.find((digest) => digest.endsWith(`@${image.Id}`));
    if (name === undefined || pinned === undefined || name.includes('@')) return [];
    return localImagesOf(group).includes(name) ? [] : { name, pinned };
  });

function obstaclesOf(container: Container): readonly string[] {
  const { Config, HostConfig, Mounts, image } = container;
  const unset = [...variablesIn(Config)].filter(
    ([name, value]) => value === undefined && variablesIn(image?.Config).has(name),
  );
  const settings = [
    ...unset.map(([name]) => `the unset variable ${name}`),
    ...(Mounts ?? [])
      .filter(({ Type }) => !['bind', 'volume', 'tmpfs'].includes(Type))
      .map(({ Type }) => `a mount of type ${Type}`),
    ...(HostConfig.SecurityOpt?.some((one) => /^seccomp[=:]\s*\{/.test(one)) === true
      ? ['a seccomp profile']
      : []),
  ];
  const name = nameOf(container);
  return [
    ...settings.map((setting) => `${name} has ${setting}, which orion cannot carry over`),
    ...(imageOf(container) === undefined
      ? [`the image that ${name} runs has lost its name: recreate the container with the current image`]
      : []),
  ];
}
