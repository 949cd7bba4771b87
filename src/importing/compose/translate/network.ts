// The names under which containers find each other. Without strict isolation, all networks of a project become one.

import { labelsSchema } from '../../../model/metadata.ts';
import { isolationSetting } from '../../../model/network/segments.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { containerNameLabel, usualNameOf } from '../../../model/services/compose-names.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { isOnEveryNode } from './every-node.ts';
import { isStrict } from './isolation.ts';
import { containerNameOf } from './members.ts';
import { addressesOn, isBridge, joinedNetworksOf, networksOf } from './shared-networks.ts';

/** The words that the services of a project contain. */
const wordsByProject = new WeakMap<App['project'], Set<string>>();

/** The names that `links` give to each service of an app, by its title. */
const linkedNames = new WeakMap<App, Map<string, Set<string>>>();

export function setNames(member: Member, app: App): void {
  const { title, service, draft, container } = member;
  const { network } = container;
  const containerName = containerNameOf(app.project, title);
  labelName(member, app, containerName);
  if (typeof network === 'string' && network.startsWith('service:')) return;
  const hostname = service.get('hostname')?.text() || undefined;
  Object.assign(container, {
    hostname,
    dns: service.get('dns')?.texts().filter(Boolean),
    dnsSearch: service.get('dns_search')?.texts().filter(Boolean),
    extraHosts: service.get('extra_hosts')?.items().flatMap(hostsOf),
  });
  if (network !== undefined || isOnEveryNode(member)) return;
  const isNamed = service.get('container_name') !== undefined || isMentioned(app, containerName);
  const aliases = [
    title,
    ...(isNamed ? [containerName] : []),
    ...(hostname === undefined ? [] : [hostname]),
    ...networksOf(member).flatMap(([, options]) => options.get('aliases')?.texts() ?? []),
    ...linkedNamesOf(app, title),
  ];
  container['aliases'] = [...new Set(aliases)].filter((alias) => alias !== draft.name);
}

function labelName({ draft }: Member, { cluster }: App, name: string): void {
  if (name === usualNameOf(draft.name) || levelIn(cluster?.stacks) < 6) return;
  if (labelsSchema.safeParse({ name }).success) draft.label(containerNameLabel, name);
  else
    draft.info(`Its container is named ${usualNameOf(draft.name)}, because ${name} is no valid label value.`);
}

function linkedNamesOf(app: App, title: string): Iterable<string> {
  let names = linkedNames.get(app);
  if (names === undefined) {
    names = new Map();
    linkedNames.set(app, names);
    for (const link of [...app.members.values()].flatMap(
      ({ service }) => service.get('links')?.texts() ?? [],
    )) {
      const [target = '', name] = link.split(/:(.*)/s);
      if (name !== undefined) names.set(target, (names.get(target) ?? new Set<string>()).add(name));
    }
  }
  return names.get(title) ?? [];
}

function isMentioned({ project }: App, word: string): boolean {
  const words =
    wordsByProject.get(project) ?? new Set(JSON.stringify([...project.services.values()]).match(/[\w.-]+/g));
  wordsByProject.set(project, words);
  return words.has(word);
}

function hostsOf(field: Field): readonly string[] {
  const text = field.text();
  const [, host, addresses] = /^([^=]*)=(.*)$/.exec(text) ?? /^([^:]*):(.*)$/.exec(text) ?? [];
  if (addresses === undefined) throw field.error('write HOST:IP');
  return addresses.split(',').map((address) => `${host}:${address.replace(/^\[(.*)\]$/, '$1')}`);
}

const unlessStrict = `, until the setting ${isolationSetting} is strict`;

/** Says how the networks differ from those of Compose. */
export function checkNetworks(app: App): void {
  const { project, members, findings } = app;
  const attached = [...members.values()].filter(({ container }) => container['network'] === undefined);
  const used = new Set<string>();
  for (const joined of attached.flatMap((member) => joinedNetworksOf(member, app).filter(isBridge))) {
    const { key, isInternal } = joined;
    if (used.has(key) || (key === 'default' && project.model.get('networks')?.get(key) === undefined))
      continue;
    used.add(key);
    if (isInternal && !isStrict(app)) {
      findings.say(
        `The network ${key} is internal in Compose. Here its containers can open connections to the outside${unlessStrict}.`,
      );
    }
  }
  if (isStrict(app)) return reportStrict(attached, app);
  const subnets = attached.flatMap((member) =>
    joinedNetworksOf(member, app).flatMap(
      (one) => (isBridge(one) && addressesOn(one, app, false).subnet) || [],
    ),
  );
  if (new Set(subnets).size > 1)
    findings.todo(`The app has only one of the subnets ${[...new Set(subnets)].join(', ')}${unlessStrict}.`);
  const keys = attached.map((member) => networksOf(member).map(([key]) => key));
  const sets = keys.map((one) => new Set(one));
  project.model.spend(costOfSearch(keys.flat().length * sets.length));
  if (keys.some((one) => sets.some((other) => !one.some((key) => other.has(key))))) {
    findings.say(
      `The networks ${[...new Set(keys.flat())].join(', ')} become one, so all containers of this app reach each other${unlessStrict}.`,
    );
  } else if (used.size > 0)
    findings.note(`The app's private network replaces the networks ${[...used].join(', ')}${unlessStrict}.`);
}

function reportStrict(attached: readonly Member[], app: App): void {
  for (const member of attached) {
    const isInternal = joinedNetworksOf(member, app).every((one) => one.isInternal);
    if (isInternal && !isOnEveryNode(member) && member.ports.some(({ publish }) => publish !== undefined))
      member.draft.info(
        `All its networks are internal, so its ports are not published, as in Compose.`,
        'ports',
      );
  }
}
