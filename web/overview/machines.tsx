// The lower part of the overview: what a failure would do, the setup, totals, nodes and the latest events.

import type { VNode } from 'preact';
import type { Node } from '../../src/model/objects.ts';
import { isLive } from '../../src/model/services/replica.ts';
import type { Span } from '../../src/views/model/cells.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { stateIn } from '../../src/views/model/service-state.ts';
import { nodeSpan } from '../../src/views/model/states.ts';
import { grouped, plural } from '../../src/views/model/wording.ts';
import { formatBytes, coresOf } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { Bar, Empty, Meter, Panel, Tile } from '../ui/parts.tsx';
import { Badge, Link } from '../ui/text.tsx';
import { LatestEvents } from '../views/latest-events.tsx';
import { QuorumTile } from '../views/quorum.tsx';
import { Checklist } from './checklist.tsx';
import { Losses } from './losses.tsx';

const nodesMax = 12;

const troubleFirst = (a: Span, b: Span): number => Number(a.tone === 'good') - Number(b.tone === 'good');

export function Machines(): VNode {
  const { world } = store;
  const nodes = [...world.nodes.values()].sort(
    (a, b) => troubleFirst(nodeSpan(a), nodeSpan(b)) || (a.metadata.name < b.metadata.name ? -1 : 1),
  );
  const services = [...world.services.values()].filter((one) => stateIn(world, one).tone !== 'dim');
  return (
    <>
      <Losses />
      <Checklist />
      <div class="tiles">
        <QuorumTile />
        <Total
          title="Nodes"
          ready={nodes.filter((one) => nodeSpan(one).tone === 'good').length}
          all={nodes.length}
        />
        <Total
          title="Services"
          ready={services.filter((one) => stateIn(world, one).tone === 'good').length}
          all={services.length}
        />
        <Total
          title="Replicas"
          ready={services.reduce((sum, { status }) => sum + Math.min(status.ready, status.desired), 0)}
          all={services.reduce((sum, { status }) => sum + status.desired, 0)}
        />
      </div>
      <div class="columns">
        <Panel
          title="Nodes"
          aside={<a href="/nodes">{nodes.length > nodesMax ? `All ${nodes.length} nodes` : 'All nodes'}</a>}
        >
          {nodes.length === 0 && <Empty text="No nodes yet: `orion agent start` adds one" />}
          <ul class="list">
            {nodes.slice(0, nodesMax).map((node) => (
              <InstalledMachine key={node.metadata.name} node={node} />
            ))}
          </ul>
        </Panel>
        <LatestEvents />
      </div>
    </>
  );
}

const Total = ({
  title,
  ready,
  all,
}: {
  readonly title: string;
  readonly ready: number;
  readonly all: number;
}): VNode => (
  <Tile title={title} value={grouped(ready)} unit={`of ${grouped(all)} ready`}>
    <Bar
      parts={[
        [ready, 'good'],
        [all - ready, 'warn'],
      ]}
      whole={all}
    />
  </Tile>
);

function InstalledMachine({ node }: { readonly node: Node }): VNode {
  const { world } = store;
  const { name } = node.metadata;
  const { capacity } = node.status;
  const used = world.stats?.nodes[name];
  const replicas = world.assignmentsOfNode(name).filter(isLive);
  return (
    <li class="box" data-row>
      <h3 class="row">
        <Link to={refOf(node)} />
        <Badge {...nodeSpan(node)} />
        {world.cluster?.leader === name && <Badge text="leader" tone="accent" />}
        <span class="count">{plural(replicas.length, 'replica')}</span>
      </h3>
      <Meter title="CPU" part={used?.cpu} whole={capacity.cpu} format={coresOf} />
      <Meter title="Memory" part={used?.memory} whole={capacity.memory} format={formatBytes} />
    </li>
  );
}
