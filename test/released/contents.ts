// What users have stored in a cluster, without what changes by itself. An upgrade must leave it as it is.

import type { Collection, Collections } from '../../src/model/kinds.ts';
import { releasedLevels } from './build.ts';
import { rule } from './samples/alerts.ts';
import type { Site } from './site.ts';

export type Contents = Readonly<Record<string, unknown>>;

/** For each collection, the part of the status that stays. A higher level replaces the line of a lower one. */
type Lasting = { readonly [C in Collection]?: (status: Collections[C]['status']) => unknown };

const nothing = (): null => null;
const whole = (status: unknown): unknown => status;

const byLevel: Readonly<Record<number, Lasting>> = {
  2: {
    services: nothing,
    routes: nothing,
    jobs: nothing,
    runs: whole,
    settings: nothing,
    secrets: nothing,
    certificates: nothing,
    tokens: nothing,
    plugins: nothing,
  },
  3: {
    volumes: ({ node, epoch, holders }) => ({ node, epoch, holders }),
    backuptargets: nothing,
    backups: ({ copies }) => copies,
    channels: nothing,
    alerts: ({ incidents }) => incidents.map(({ id, subject, state }) => ({ id, subject, state })),
    silences: nothing,
    images: whole,
    releases: whole,
    repositories: ({ deployments }) => deployments,
    modelusages: ({ total }) => total,
    clusters: ({ keyHash, allow }) => ({ keyHash, allow }),
  },
  4: {
    nodes: ({ places }) => places?.map(({ name, id }) => ({ name, id })),
    services: ({ update }) => ({ available: update?.available, result: update?.result }),
  },
};

/** The one change of level 6 to these specs: a container without ports, outside an app, names the network that it had by default. */
export const withHostNetworks = (contents: Contents): Contents =>
  JSON.parse(JSON.stringify(contents), (key, value) =>
    key === 'spec' &&
    value.runtime === 'container' &&
    value.app === undefined &&
    (value.ports ?? []).length === 0
      ? { ...value, container: { network: 'host', ...value.container } }
      : value,
  );

/** By collection and name. */
export async function contentsOf({ client, release }: Site): Promise<Contents> {
  const contents: Record<string, unknown> = {};
  const collections = Object.entries(byLevel)
    .filter(([level]) => Number(level) <= releasedLevels[release])
    .flatMap(([, lasting]) => Object.entries(lasting) as [Collection, typeof whole][]);
  for (const [collection, lasting] of collections) {
    for (const { metadata, ...object } of (await client.listAll(collection)).items) {
      const { uid, name } = metadata;
      // The cluster adds built-in alerts and daily backups by itself.
      if ((collection === 'alerts' && name !== rule) || name.startsWith('daily-')) continue;
      const labels = collection === 'tokens' ? {} : metadata.labels; // Level 3 labels the tokens of machines.
      contents[`${collection}/${name}`] = { uid, labels, ...object, status: lasting(object.status) };
      if (collection !== 'services') continue;
      const { items } = await client.revisions(name);
      contents[`revisions/${name}`] = items.map(({ revision, spec, image }) =>
        releasedLevels[release] >= 4 ? { revision, spec, image } : { revision, spec },
      );
    }
  }
  contents['queue'] = await client.queue('waiting').peek();
  return JSON.parse(JSON.stringify(contents)); // Without undefined values, as in a fixture.
}
