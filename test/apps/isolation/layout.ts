// Compose projects with networks, and a generator of them.

import { present } from '../../../src/lib/assert.ts';
import type { Prng } from '../../../src/lib/prng.ts';

export interface Network {
  /** The project that creates it. Others have it as external. */
  readonly owner: string;
  readonly key: string;
  /** It has a `name`, which is its key. */
  readonly isNamed?: boolean;
  readonly isInternal?: boolean;
  /** Other projects that repeat its definition. */
  readonly repeatedBy?: readonly string[];
}

export interface Member {
  readonly project: string;
  /** Its key in the file, which no other project has. */
  readonly title: string;
  readonly networks: readonly Network[];
  /** On its first network. */
  readonly alias?: string;
  /** Only its image names its ports, so `NAME.orion` need not lead to them. */
  readonly lacksExpose?: boolean;
  /** It has `reachable: cluster`. */
  readonly isOpen?: boolean;
  readonly restart?: 'no';
}

/** A network's owner comes before the other projects that use it. */
export type Layout = readonly Member[];

export const serviceOf = ({ project, title }: Member): string => `${project}-${title}`;
export const containerNameOf = ({ title }: Member): string => `the-${title}`;
export const projectsOf = (layout: Layout): readonly string[] => [
  ...new Set(layout.map((one) => one.project)),
];
export const isInternal = ({ networks }: Member): boolean => networks.every((one) => one.isInternal);
export const sharedBy = (a: Member, b: Member): readonly Network[] =>
  a.networks.filter((one) => b.networks.includes(one));

/** `common`: further keys of a service. */
export function composeFileOf(layout: Layout, project: string, common: (member: Member) => object): object {
  const members = layout.filter((one) => one.project === project);
  const keyOf = ({ owner, key, isNamed }: Network): string =>
    isNamed || owner === project ? key : `${owner}_${key}`;
  const definitionOf = (network: Network): object =>
    network.owner === project || network.repeatedBy?.includes(project)
      ? { ...(network.isNamed && { name: network.key }), internal: network.isInternal === true }
      : { external: true };
  const serviceIn = (member: Member): object => ({
    ...common(member),
    container_name: containerNameOf(member),
    restart: member.restart ?? 'always',
    networks: Object.fromEntries(
      member.networks.map((one, at) => [
        keyOf(one),
        at === 0 && member.alias ? { aliases: [member.alias] } : {},
      ]),
    ),
    ...(!member.lacksExpose && { expose: ['7000', '7000/udp'] }),
    ...(member.isOpen && { 'x-orion': { reachable: 'cluster' } }),
  });
  return {
    services: Object.fromEntries(members.map((one) => [one.title, serviceIn(one)])),
    networks: Object.fromEntries(
      members.flatMap(({ networks }) => networks).map((one) => [keyOf(one), definitionOf(one)]),
    ),
  };
}

const projects = ['ant', 'bee', 'cat'];

/** Three projects of three or four services. */
export function randomLayout(prng: Prng): Layout {
  for (;;) {
    const layout: Member[] = [];
    for (const project of projects) layout.push(...randomProject(project, layout, prng));
    if (isVaried(layout)) return layout;
  }
}

function randomProject(project: string, earlier: Layout, prng: Prng): Layout {
  const pick = (all: readonly Network[]): Network =>
    present(all[prng.int({ from: 0, to: all.length })], 'it has one');
  const own = ['default', 'front', 'back', `${project}-shared`].map((key): Network => {
    const isNamed = key.endsWith('-shared');
    const repeatedBy = projects.filter(() => isNamed && prng.chance(0.5));
    return { owner: project, key, isNamed, isInternal: prng.chance(0.35), repeatedBy };
  });
  const foreign = earlier.flatMap(({ networks }) => networks);
  return Array.from({ length: prng.int({ from: 3, to: 5 }) }, (_, at): Member => {
    const networks = Array.from({ length: prng.int({ from: 1, to: 4 }) }, () =>
      pick(foreign.length > 0 && prng.chance(0.3) ? foreign : own),
    );
    const [title, isOpen] = [`${project[0]}${at + 1}`, prng.chance(0.15)];
    return {
      project,
      title,
      networks: [...new Set(networks)],
      isOpen,
      lacksExpose: !isOpen && prng.chance(0.3),
      ...(prng.chance(0.4) && { alias: `also-${title}` }),
    };
  });
}

/** Whether it has every kind of pair, so that no seed tests less. */
function isVaried(layout: Layout): boolean {
  const kindsOf = (client: Member, server: Member): readonly string[] => {
    const meet = sharedBy(client, server).length > 0;
    const from = isInternal(client) ? 'internal' : 'usual';
    const to = client.project === server.project ? 'own' : 'other';
    return [`${from} ${to} ${meet}`, ...(server.isOpen && !meet ? [`${from} open`] : [])];
  };
  const kinds = layout.flatMap((client) =>
    layout.flatMap((server) => (server === client ? [] : kindsOf(client, server))),
  );
  return new Set(kinds).size === 2 * 2 * 2 + 2;
}
