// Chooses the services of a project that can run, and says why the others are left out.

import { relative } from 'node:path';
import { type Findings, ServiceDraft } from '../../draft.ts';
import type { Field } from '../load/field.ts';
import type { Project } from '../load/project.ts';
import type { Member } from './app.ts';
import { Names } from './names.ts';

/** The keys with which a container joins a namespace of another one, and the options that they become. */
export const namespaceKeys = { network_mode: 'network', pid: 'pid', ipc: 'ipc' } as const;

export function membersOf(project: Project, findings: Findings): ReadonlyMap<string, Member> {
  const names = new Names(project.name, [...project.services.keys(), ...project.inactive.keys()]);
  for (const [title, profiles] of project.inactive) {
    findings.note(`Left out: ${title}, which runs only with --profile ${profiles.join(' or ')}.`);
  }
  const members = new Map<string, Member>();
  for (const [title, service] of project.services) {
    const draft = new ServiceDraft(names.of(title));
    const build = service.get('build');
    const image = service.get('image')?.text() ?? '';
    if (image !== '') {
      members.set(title, { title, service, draft, container: {}, placement: {}, env: new Map(), ports: [] });
      if (build === undefined) continue;
      const steps = buildSteps(build, image);
      draft.say(`orion does not build its image ${image}. Unless a registry has it: ${steps}`, 'image');
    } else if (build !== undefined) {
      const own = `REGISTRY/${draft.name}`;
      findings.todo(
        `Left out: ${title}, because orion does not build images. Run ${buildSteps(build, own)}, add "image: ${own}" to the service, and import again.`,
      );
    } else if (service.get('provider') === undefined)
      throw service.error('it has neither "image" nor "build"');
    else findings.todo(`Left out: ${title}, which is a plugin of Compose (provider), not a container.`);
  }
  leaveOutJoiners(project, members, findings);
  return members;
}

/** A container never runs outside the namespace that it asked for, such as the network of a VPN. */
function leaveOutJoiners(project: Project, members: Map<string, Member>, findings: Findings): void {
  for (const { title, service } of members.values()) {
    for (const key of Object.keys(namespaceKeys)) {
      const mode = service.get(key)?.text() ?? '';
      if (!/^(?:service|container):/.test(mode) || members.has(joinedTitle(project, mode) ?? '')) continue;
      members.delete(title);
      findings.todo(
        `Left out: ${title}, because it has "${key}: ${mode}", and that container is not part of this app.`,
      );
      return leaveOutJoiners(project, members, findings);
    }
  }
}

/** The service that `service:NAME` or `container:NAME` stands for. */
export function joinedTitle(project: Project, mode: string): string | undefined {
  const [, kind, name] = /^(service|container):(.*)$/.exec(mode) ?? [];
  if (kind !== 'container') return name;
  return [...project.services.keys()].find((title) => containerNameOf(project, title) === name);
}

/** The name that Compose gives the first container of a service. */
export const containerNameOf = ({ name, services }: Project, title: string): string =>
  services.get(title)?.get('container_name')?.text() || `${name}-${title}-1`;

function buildSteps(build: Field, image: string): string {
  const context = build.get('context') ?? build.part('.');
  const directory = /^(?:\w+:\/\/|git@)/.test(context.text())
    ? context.text()
    : relative('.', context.filePath()) || '.';
  const dockerfile = build.get('dockerfile')?.text();
  const target = build.get('target')?.text();
  const words = [
    ...(dockerfile === undefined
      ? []
      : ['-f', dockerfile.startsWith('/') ? dockerfile : `${directory}/${dockerfile}`]),
    ...(target === undefined ? [] : ['--target', target]),
    ...(build.get('args')?.entries() ?? []).flatMap(([name]) => ['--build-arg', `${name}=...`]),
  ];
  build.accept();
  return `docker build ${[...words, '-t', image, directory].join(' ')} && docker push ${image}`;
}
