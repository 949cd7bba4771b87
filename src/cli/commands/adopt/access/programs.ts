// The containers of a project in one form, whether they exist or only its file describes them. Pure.

import { join } from 'node:path';
import { shortNameOf } from '../../../../importing/image-ports.ts';
import { canonicalAddress } from '../../../../model/network/listening-address.ts';
import type { Reachable } from '../../../../model/network/own-proxies.ts';
import type { HostProject } from '../host/projects.ts';
import type { Subject } from '../relations.ts';

export interface Program extends Reachable {
  readonly networks: readonly string[];
  /** It has an address of its own in the LAN. */
  readonly isOnLan?: boolean;
  /** Its arguments. */
  readonly words: readonly string[];
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly mounts: readonly { readonly source: string | undefined; readonly target: string }[];
  /** Its TCP ports, with those of its image. Undefined without a container. */
  readonly exposed: readonly number[] | undefined;
}

export function programsOf(subject: Subject): readonly Program[] {
  const drafted = draftedOf(subject);
  if (subject.project.containers.length === 0) return drafted;
  return subject.project.containers
    .map(ofContainer)
    .map((one) =>
      Object.assign(one, { isOnLan: drafted.some(({ image, isOnLan }) => isOnLan && image === one.image) }),
    );
}

const ofContainer = ({
  service,
  image,
  labels,
  networkMode,
  networks,
  mounts,
  ports,
  details,
}: HostProject['containers'][number]): Program => ({
  ...details,
  name: service,
  image: shortNameOf(image),
  labels,
  network: networkMode === 'host' || networkMode.startsWith('container:') ? networkMode : undefined,
  networks,
  mounts,
  ports: ports
    .filter(({ published, protocol }) => published > 0 && protocol !== 'sctp')
    .map(({ address, published, target, protocol }) => ({
      target,
      publish: published,
      protocol,
      address: canonicalAddress(address),
    })),
  hasRoute: false,
});

type DraftedMount = Partial<Record<'source' | 'files' | 'volume' | 'subPath', string>> & {
  readonly target: string;
};

/** As they will run in orion. */
export function draftedOf({ name, draft }: Subject): readonly Program[] {
  const routes = (draft?.lists?.['routes'] ?? []) as readonly { readonly service?: string }[];
  const onMachine = ({
    source,
    files,
    volume,
    subPath = '',
    target,
  }: DraftedMount): Program['mounts'][number] => {
    const [original] =
      [...(draft?.data.converted ?? [])].find(
        ([path, one]) => path.startsWith('/') && one !== undefined && one === volume,
      ) ?? [];
    return { source: source ?? files ?? (original && join(original, subPath)), target };
  };
  return (draft?.services ?? []).map((service): Program => {
    const container = service.get('container') as Partial<Pick<Program, 'labels' | 'network'>> | undefined;
    const networks = service.get('networks') as readonly { readonly name: string }[] | undefined;
    return {
      name: service.name,
      image: shortNameOf((service.get('image') as string | undefined) ?? ''),
      labels: container?.labels ?? {},
      network: container?.network,
      isOnLan: container !== undefined && 'lan' in container,
      networks: networks?.map((one) => one.name) ?? [`${name}_default`],
      words: ['command', 'args'].flatMap(
        (field) => (service.get(field) as string[] | string | undefined) ?? [],
      ),
      variables: (service.get('env') as Program['variables'] | undefined) ?? {},
      mounts: ((service.get('mounts') as DraftedMount[] | undefined) ?? []).map(onMachine),
      ports: (service.get('ports') as Program['ports'] | undefined) ?? [],
      exposed: undefined,
      hasRoute: routes.some((route) => route.service === service.name),
    };
  });
}

export const isRunning = ({ project }: Subject): boolean => project.containers.some((one) => one.isRunning);
