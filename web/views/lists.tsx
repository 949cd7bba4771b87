// Lists that replace some cells of their descriptor with graphics, or hide columns.

import type { VNode } from 'preact';
import { gpuModels } from '../../src/views/gpu-text.ts';
import type { KindName, Ref } from '../../src/views/model/refs.ts';
import type { View } from '../../src/views/model/view.ts';
import { pairs } from '../../src/views/model/wording.ts';
import { listView } from '../../src/views/pages/kind-list.ts';
import { planView } from '../../src/views/pages/plan.ts';
import { topView } from '../../src/views/pages/top.ts';
import { formatBytes, coresOf, printable } from '../../src/views/text.ts';
import { useResponse, useCurrentUsage } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { client, may } from '../session/session.ts';
import { Meter } from '../ui/parts.tsx';
import { Table, type TableProps } from '../ui/table.tsx';
import { Link } from '../ui/text.tsx';
import { RolloutBar } from './rollout.tsx';
import { CausesAffecting } from './shared-causes.tsx';

export interface About {
  readonly subject: Ref;
}

export function List({
  view,
  subject,
  ...rest
}: { readonly view: View } & Partial<About & TableProps>): VNode {
  return (
    <Table
      label={`All ${view.title.toLowerCase()}`}
      body={view.body(store.context(subject))}
      sort={view.sort}
      {...rest}
    />
  );
}

export const KindList = ({ kind }: { readonly kind: KindName }): VNode => <List view={listView(kind)} />;

export const Services = (): VNode => (
  <List view={listView('Service')} cells={{ ROLLOUT: (name) => <RolloutBar name={name} /> }} />
);

export const Replicas = (about: Partial<About>): VNode => (
  <List
    view={listView('Assignment')}
    label={about.subject ? 'Replicas' : 'All replicas'}
    cells={{ PID: null }}
    {...about}
  />
);

export const Runs = (about: Partial<About>): VNode => (
  <List view={listView('Run')} label={about.subject ? 'Runs' : 'All runs'} {...about} />
);

/** The page of a volume has the hidden columns. The notes need their width. */
export const Volumes = (): VNode => (
  <>
    <CausesAffecting kind="Volume" />
    <List view={listView('Volume')} cells={{ PAUSE: null, 'USED BY': null }} />
  </>
);

/** A read-only user gets no values, so their sizes are unknown. */
export const Settings = (): VNode => (
  <List view={listView('Setting')} cells={may('developer') ? {} : { BYTES: null }} />
);

export function Top(about: Partial<About>): VNode {
  useCurrentUsage(true);
  return <List view={topView} label="Usage by replica" {...about} />;
}

export function Plan({ subject }: About): VNode {
  const response = useResponse(() => client.planLoss(subject.name));
  store.world.plans.losses.set(subject.name, response);
  return <List view={planView} label={`Placement without ${subject.name}`} subject={subject} />;
}

export function Nodes(): VNode {
  const { nodes, stats } = store.world;
  const meter =
    (resource: 'cpu' | 'memory', isUsed: boolean) =>
    (name: string): VNode => {
      const status = nodes.get(name)?.status;
      const part = (isUsed ? stats?.nodes[name] : status?.allocated)?.[resource];
      return (
        <Meter
          part={part}
          whole={status?.capacity[resource] ?? 0}
          format={resource === 'cpu' ? coresOf : formatBytes}
        />
      );
    };
  const cells: TableProps['cells'] = {
    NAME: (name) => (
      <>
        <Link to={{ kind: 'Node', name }} />
        <p class="small dim">{printable(gpuModels(nodes.get(name)?.status.capacity.gpus))}</p>
      </>
    ),
    CPU: meter('cpu', false),
    MEMORY: meter('memory', false),
    'CPU USED': meter('cpu', true),
    'MEM USED': meter('memory', true),
    AGE: null,
    LABELS: (name) => (
      <span class="small dim">
        {printable(pairs(nodes.get(name)?.metadata.labels ?? {}).replaceAll(',', ' '))}
      </span>
    ),
  };
  return (
    <List view={listView('Node')} cells={cells} titles={{ CPU: 'CPU reserved', MEMORY: 'Memory reserved' }} />
  );
}
