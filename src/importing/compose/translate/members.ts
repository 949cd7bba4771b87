// Chooses the services of a project that can run, and says why the others are left out.

import { type Findings, ServiceDraft } from '../../draft.ts';
import { costOfText } from '../load/budget.ts';
import type { Project } from '../load/project.ts';
import type { App, Member } from './app.ts';
import { buildOf } from './build.ts';
import { Names, validName } from './names.ts';
import type { RunningApp } from './running-app.ts';

/** The keys with which a container joins a namespace of another one, and the options that they become. */
export const namespaceKeys = { network_mode: 'network', pid: 'pid', ipc: 'ipc' } as const;

const namesOf = ({ name, services, inactive }: Project): Names =>
  new Names(name, [...services.keys(), ...inactive.keys()]);

/** The names in the cluster of the services whose profiles are not chosen. */
export function inactiveNamesOf(project: Project): readonly string[] {
  const names = namesOf(project);
  return [...project.inactive.keys()].map((title) => names.of(title));
}

/** `mayJoin`: whether a service can share a namespace with this container of another project. */
export function membersOf(
  project: Project,
  findings: Findings,
  mayJoin: (container: string) => boolean,
  running?: RunningApp,
): ReadonlyMap<string, Member> {
  const names = namesOf(project);
  for (const [title, profiles] of project.inactive) {
    findings.note(`Left out: ${title}, which runs only with --profile ${profiles.join(' or ')}.`);
  }
  const members = new Map<string, Member>();
  for (const [title, service] of project.services) {
    const draft = new ServiceDraft(names.of(title), (text) => service.spend(costOfText(text)));
    const build = buildOf(project, service, () => running?.keptBuild(draft));
    const image = service.get('image')?.text() ?? '';
    const member = {
      title,
      service,
      draft,
      container: {},
      placement: {},
      env: new Map(),
      unsetIn: new Map(),
      ports: [],
    };
    if (typeof build === 'object') members.set(title, { ...member, build });
    else if (image !== '') {
      members.set(title, { ...member, build: undefined });
      service.get('build')?.accept();
      if (build !== undefined) draft.say(`Its image ${image} is pulled, not built: ${build}.`, 'image');
    } else if (build !== undefined) {
      findings.todo(
        `Left out: ${title}, which orion cannot build: ${build}. Change that, or give it an "image" and use orion image push.`,
      );
    } else if (service.get('provider') === undefined)
      throw service.error('it has neither "image" nor "build"');
    else findings.todo(`Left out: ${title}, which is a plugin of Compose (provider), not a container.`);
  }
  leaveOutJoiners(project, members, findings, mayJoin);
  return members;
}

/** A container never runs outside the namespace that it asked for, such as the network of a VPN. */
function leaveOutJoiners(
  project: Project,
  members: Map<string, Member>,
  findings: Findings,
  mayJoin: (container: string) => boolean,
): void {
  for (const { title, service } of members.values()) {
    for (const key of Object.keys(namespaceKeys)) {
      const mode = service.get(key)?.text() ?? '';
      if (!/^(?:service|container):/.test(mode) || members.has(joinedTitle(project, mode) ?? '')) continue;
      const outside = outsideContainerOf(project, mode);
      if (outside !== undefined && mayJoin(outside)) continue;
      members.delete(title);
      findings.todo(
        `Left out: ${title}, because it has "${key}: ${mode}", and that container ${outside === undefined ? 'is not part of this app' : 'is in no app: start its project in orion first'}.`,
      );
      return leaveOutJoiners(project, members, findings, mayJoin);
    }
  }
}

/** The service that `service:NAME` or `container:NAME` stands for. */
export function joinedTitle(project: Project, mode: string): string | undefined {
  const [, kind, name] = /^(service|container):(.*)$/.exec(mode) ?? [];
  if (kind !== 'container') return name;
  return [...project.services.keys()].find((title) => containerNameOf(project, title) === name);
}

/** The NAME of `container:NAME`, if that is not of this project. */
export const outsideContainerOf = (project: Project, mode: string): string | undefined =>
  joinedTitle(project, mode) === undefined ? /^container:(.+)$/.exec(mode)?.[1] : undefined;

/** The service of another app that has this container. */
export const serviceWithContainer = (
  container: string | undefined,
  { project, cluster }: Pick<App, 'project' | 'cluster'>,
): string | undefined =>
  cluster?.data?.services.find(
    (one) =>
      container !== undefined && one.containerName === container && one.app !== validName(project.name),
  )?.name;

/** See `DataReport.joined`. */
export const joinedContainersOf = (app: App): ReadonlyMap<string, string | undefined> =>
  new Map(
    [...app.members.values()]
      .flatMap(({ service }) => Object.keys(namespaceKeys).map((key) => service.get(key)?.text() ?? ''))
      .flatMap((mode) => outsideContainerOf(app.project, mode) ?? [])
      .map((container) => [container, serviceWithContainer(container, app)]),
  );

/** The name that Compose gives the first container of a service. */
export const containerNameOf = ({ name, services }: Project, title: string): string =>
  services.get(title)?.get('container_name')?.text() || `${name}-${title}-1`;
