// Suggests synchronous volumes for the databases of an app that `orion start` protects. Pure.

import { relative } from 'node:path';
import type { ComposeDraft } from '../../../../importing/compose/compose.ts';
import type { Mount } from '../../../../importing/compose/translate/host-paths.ts';
import { shortNameOf } from '../../../../importing/image-ports.ts';
import type { Node } from '../../../../model/objects.ts';
import { canWriteThrough } from '../../../../model/volumes/mirrors.ts';

const databases =
  /^(postgres(ql)?|postgis|pgvector|pgvecto-rs|pgautoupgrade|timescaledb(-ha)?|mysql(-server)?|mariadb|percona(-server)?|mongo(db)?|couchdb|influxdb|neo4j)$/;

/** Undefined if the file sets `sync` for these volumes, to either value, or if they might get only the weaker promise. */
export function suggestSync(
  { services, data, directory }: ComposeDraft,
  nodes: readonly Node[],
): string | undefined {
  if (nodes.filter((node) => canWriteThrough(node)).length < 2) return undefined;
  const volumes = new Set(
    services
      .filter((service) => databases.test(shortNameOf(String(service.get('image')))))
      .flatMap((service) => (service.get('mounts') ?? []) as readonly Mount[])
      .flatMap(({ volume, readOnly }) => (readOnly === true ? [] : (volume ?? [])))
      .filter(
        (volume) => data.hasCopies(volume) && !data.setsSync(volume) && data.diskOf(volume) === undefined,
      ),
  );
  const written = (key: string): string =>
    key.startsWith(`${directory}/`) ? `./${relative(directory, key)}` : key;
  const entries = [...data.converted]
    .filter(([, volume = '']) => volumes.has(volume))
    .map(([key]) => `${JSON.stringify(written(key))}: { sync: true, size: 10Gi }`);
  if (entries.length === 0) return undefined;
  return `A failover loses the database's writes since its last copy. To keep them, add \`x-orion: { volumes: { ${entries.join(', ')} } }\`, with a size that fits its data.`;
}
