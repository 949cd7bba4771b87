// The view of volumes.

import type { Volume } from '../../model/objects.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span, type Tone } from '../../views/model/cells.ts';
import { deleteAction } from '../../views/model/questions.ts';

const toneOf = ({ status }: Volume): Tone | undefined => (status.phase === 'ready' ? 'good' : undefined);

export const volumeView: KindView<Volume> = {
  page: {
    id: 'volumes',
    title: 'Volumes',
    aliases: ['volume', 'vol'],
    description: 'volumes, their nodes and their users',
  },
  sidebar: { icon: 'disk', group: 'Infrastructure' },
  empty: 'no volumes: "mounts: [{ volume: NAME }]" in a service creates one',
  columns: [
    nameColumn,
    { title: 'PHASE', cell: ({ status }) => status.phase, tone: toneOf },
    { title: 'NODE', cell: ({ status }) => status.node ?? '' },
    { title: 'OWNER', cell: ({ metadata }) => metadata.owner ?? '', isWide: true, ui: { from: 100 } },
    { ...ageColumn(), leaves: 1 },
    { title: 'USED BY', cell: ({ status }) => status.usedBy.join(','), isCut: true },
  ],
  state: (one) => span(one.status.phase, toneOf(one)),
  facts: ({ metadata, status }) => [
    { title: 'Phase', value: status.phase },
    { title: 'Node', value: status.node ?? 'none yet: it gets that of the first replica that mounts it' },
    {
      title: 'Directory',
      value: status.node === undefined ? '' : `volumes/${metadata.name}/data in the agent's directory`,
    },
    { title: 'Epoch', value: String(status.epoch) },
    { title: 'Used by', value: status.usedBy.join(', ') || 'nothing' },
  ],
  actions: [deleteAction('Volume', () => 'all its data is lost permanently')],
  problem({ metadata, status: { node, usedBy } }, world) {
    if (node === undefined || usedBy.length === 0) return undefined;
    const state = world.nodes.get(node)?.status.state ?? 'gone';
    if (state === 'down' || state === 'gone')
      return { tone: 'bad', state: [span('unavailable', 'bad')], why: `its node ${node} is ${state}` };
    const failed = world
      .assignmentsOfNode(node)
      .find(
        ({ spec, status }) =>
          status.reason === 'VOLUME_MISSING' && mountsVolume(spec.workload, metadata.name),
      );
    return failed && { tone: 'bad', state: [span('missing', 'bad')], why: failed.status.message ?? '' };
  },
};
