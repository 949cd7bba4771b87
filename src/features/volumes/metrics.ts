// The metrics of volumes. Only the leader has them.

import type { Volume } from '../../model/objects.ts';
import { secondsSince } from '../../model/volumes/ages.ts';
import { policyOf } from '../../model/volumes/policy.ts';
import type { Metric } from '../../server/telemetry/registry.ts';
import type { VolumeFacts } from './control/copies.ts';
import { copiesOf } from './control/live-status.ts';
import { usedPercentOf } from './control/mirror-status.ts';
import { directoryIn } from './control/states.ts';

export function volumeMetrics(facts: VolumeFacts, isLeading: () => boolean): readonly Metric[] {
  const { view, states } = facts;
  const volumes = (): readonly Volume[] =>
    isLeading() ? [...view.table('volume').values()].filter(({ status }) => status.phase === 'ready') : [];
  const gauge = (name: string, help: string, valueOf: (volume: Volume) => number | undefined): Metric => ({
    name,
    help,
    kind: 'gauge',
    labels: ['volume'],
    read: () =>
      volumes().flatMap((volume) => {
        const value = valueOf(volume);
        return value === undefined ? [] : { labels: { volume: volume.metadata.name }, value };
      }),
  });
  return [
    {
      name: 'volume_copy_age_seconds',
      help: 'Time since the moment that the copy of a volume on a node shows.',
      kind: 'gauge',
      labels: ['volume', 'node'],
      read: () =>
        volumes().flatMap((volume) =>
          copiesOf(volume, facts).map(({ node, time }) => ({
            labels: { volume: volume.metadata.name, node },
            value: secondsSince(time, states.wallMs()),
          })),
        ),
    },
    gauge(
      'volume_copies',
      'Whole copies of a volume on connected nodes.',
      (volume) => copiesOf(volume, facts).filter(({ node }) => states.current.has(node)).length,
    ),
    gauge(
      'volume_copies_wanted',
      'Copies that the spec of a volume asks for.',
      ({ spec }) => policyOf(spec).copies,
    ),
    gauge('volume_mirror_current', 'Whether a synchronous volume has a current mirror.', ({ spec, status }) =>
      spec.sync === true ? Number(status.mirror?.state === 'current') : undefined,
    ),
    gauge('volume_used_ratio', 'Used share of the space or inodes of a synchronous volume.', (volume) => {
      const percent = usedPercentOf(volume, facts);
      return percent === undefined ? undefined : percent / 100;
    }),
    gauge(
      'volume_size_bytes',
      'Size of the files of a volume.',
      ({ metadata, status }) => directoryIn(states.last.get(status.node ?? ''), metadata)?.sizeBytes,
    ),
  ];
}
