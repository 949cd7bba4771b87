// The names under which containers find each other. All networks of a project become the one network of its app.

import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import { type App, definitionOf, externalNameOf, type Member } from './app.ts';
import { containerNameOf } from './members.ts';

/** How often the services of a project contain each word. */
const wordCounts = new WeakMap<App['project'], Map<string, number>>();

/** The names that `links` give to each service of an app, by its title. */
const linkedNames = new WeakMap<App, Map<string, Set<string>>>();

/** With their options. */
function networksOf({ service }: Member): readonly (readonly [string, Field])[] {
  const listed = service.get('networks')?.entries() ?? [];
  return listed.length > 0 ? listed : [['default', service.part(null)]];
}

export function setNames(member: Member, app: App): void {
  const { title, service, draft, container } = member;
  const { network } = container;
  const containerName = containerNameOf(app.project, title);
  if (typeof network === 'string' && network.startsWith('service:')) return;
  const hostname = service.get('hostname')?.text() || undefined;
  Object.assign(container, {
    hostname,
    dns: service.get('dns')?.texts().filter(Boolean),
    dnsSearch: service.get('dns_search')?.texts().filter(Boolean),
    extraHosts: service.get('extra_hosts')?.items().flatMap(hostsOf),
  });
  if (network !== undefined) return;
  const isNamed = service.get('container_name') !== undefined || isMentioned(app, containerName);
  const aliases = [
    title,
    ...(isNamed ? [containerName] : []),
    ...(hostname === undefined ? [] : [hostname]),
    ...networksOf(member).flatMap(([, options]) => options.get('aliases')?.texts() ?? []),
    ...linkedNamesOf(app, title),
  ];
  container['aliases'] = [...new Set(aliases)].filter((alias) => alias !== draft.name);
  for (const [, options] of networksOf(member)) {
    for (const address of ['ipv4_address', 'ipv6_address'].flatMap((key) => options.get(key)?.text() ?? [])) {
      draft.add(
        isMentioned(app, address, 2) ? 'todo' : 'check',
        `Left out: its fixed address ${address}. Other containers must use its name, ${title}.`,
      );
    }
  }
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

/** Whether the services contain `word` at least `times`. */
function isMentioned({ project }: App, word: string, times = 1): boolean {
  let counts = wordCounts.get(project);
  if (counts === undefined) {
    counts = new Map();
    wordCounts.set(project, counts);
    for (const [one] of JSON.stringify([...project.services.values()]).matchAll(/[\w.-]+/g))
      counts.set(one, (counts.get(one) ?? 0) + 1);
  }
  return (counts.get(word) ?? 0) >= times;
}

function hostsOf(field: Field): readonly string[] {
  const text = field.text();
  const [, host, addresses] = /^([^=]*)=(.*)$/.exec(text) ?? /^([^:]*):(.*)$/.exec(text) ?? [];
  if (addresses === undefined) throw field.error('write HOST:IP');
  return addresses.split(',').map((address) => `${host}:${address.replace(/^\[(.*)\]$/, '$1')}`);
}

/** Says what is lost by joining the networks. */
export function checkNetworks({ project, members, findings }: App): void {
  const attached = [...members.values()].filter(({ container }) => container['network'] === undefined);
  const used = new Set<string>();
  const defined = project.model.get('networks');
  for (const [key, options] of attached.flatMap(networksOf)) {
    if (used.has(key) || (key === 'default' && defined?.get(key) === undefined)) continue;
    const definition = definitionOf(project, 'networks', options.part(key));
    used.add(key);
    const external = externalNameOf(definition, key);
    const driver = definition.get('driver')?.text() ?? 'bridge';
    if (external !== undefined) {
      findings.say(
        `Left out: the external network ${external}. Services of different apps reach each other as NAME.orion, on declared ports.`,
      );
    }
    if (driver !== 'bridge' && driver !== 'overlay') {
      findings.todo(
        `Left out: the ${driver} network ${key}. Its containers have no address in the LAN: publish their ports, or use container.network: host.`,
      );
    }
    if (definition.get('internal')?.flag() === true) {
      findings.say(
        `The network ${key} is internal in Compose. Here its containers can open connections to the outside.`,
      );
    }
  }
  const keys = attached.map((member) => networksOf(member).map(([key]) => key));
  const sets = keys.map((one) => new Set(one));
  project.model.spend(costOfSearch(keys.flat().length * sets.length));
  if (keys.some((one) => sets.some((other) => !one.some((key) => other.has(key))))) {
    findings.say(
      `The networks ${[...new Set(keys.flat())].join(', ')} become one, so all containers of this app reach each other.`,
    );
  } else if (used.size > 0)
    findings.note(`The app's private network replaces the networks ${[...used].join(', ')}.`);
}
