// The cluster at a glance: problems and apps, what a failure would do, then totals, nodes and the latest events.

import type { VNode } from 'preact';
import type { Node } from '../../src/model/objects.ts';
import { shownState } from '../../src/model/services/replica.ts';
import { causesOf } from '../../src/views/model/causes.ts';
import type { Span } from '../../src/views/model/cells.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { stateIn } from '../../src/views/model/service-state.ts';
import { nodeSpan, stateSpan } from '../../src/views/model/states.ts';
import { grouped } from '../../src/views/model/wording.ts';
import { replicaName } from '../../src/views/model/world.ts';
import { formatBytes, coresOf } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { Apps } from '../overview/apps.tsx';
import { Checklist } from '../overview/checklist.tsx';
import { Losses } from '../overview/losses.tsx';
import { pathOf } from '../paths.ts';
import { Icon } from '../ui/icon.tsx';
import { Bar, Empty, Meter, Panel, Tile } from '../ui/parts.tsx';
import { Badge, Link } from '../ui/text.tsx';
import { LatestEvents } from './latest-events.tsx';
import { Problems } from './problems.tsx';
import { QuorumTile } from './quorum.tsx';

const boxesMax = 12;
const chipsMax = 12;

const troubleFirst = (a: Span, b: Span): number => Number(a.tone === 'good') - Number(b.tone === 'good');

export function Overview(): VNode {
  const { world } = store;
  const nodes = [...world.nodes.values()].sort(
    (a, b) => troubleFirst(nodeSpan(a), nodeSpan(b)) || (a.metadata.name < b.metadata.name ? -1 : 1),
  );
  const services = [...world.services.values()].filter((one) => stateIn(world, one).tone !== 'dim');
  const causes = causesOf(world, store.wallMs);
  const hasBanner = store.freshness.banner(performance.now(), String) !== undefined; // stale data, no quorum, or an alert of a peer
  return (
    <>
      <Problems causes={causes} />
      {causes.length === 0 && !hasBanner && (
        <p class="notice good row">
          <Icon name="check" />
          No problems
        </p>
      )}
      <Apps />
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
          aside={<a href="/nodes">{nodes.length > boxesMax ? `All ${nodes.length} nodes` : 'All nodes'}</a>}
        >
          {nodes.length === 0 && <Empty text="No nodes yet: orion agent start" />}
          <ul class="list">
            {nodes.slice(0, boxesMax).map((node) => (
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
  const replicas = world
    .assignmentsOfNode(name)
    .map((one) => ({ one, state: stateSpan(shownState(one)) }))
    .sort((a, b) => troubleFirst(a.state, b.state));
  return (
    <li class="box" data-row>
      <h3 class="row">
        <Link to={refOf(node)} />
        <Badge {...nodeSpan(node)} />
        {world.cluster?.leader === name && <Badge text="leader" tone="accent" />}
      </h3>
      <Meter title="CPU" part={used?.cpu} whole={capacity.cpu} format={coresOf} />
      <Meter title="Memory" part={used?.memory} whole={capacity.memory} format={formatBytes} />
      <p class="row small dim">
        {replicas.slice(0, chipsMax).map(({ one, state }) => (
          <a key={one.metadata.name} class="chip" href={pathOf(refOf(one))}>
            <span class={`dot ${state.tone}`} />
            {replicaName(one)} {state.tone !== 'good' && <span class={state.tone}>{state.text}</span>}
          </a>
        ))}
        {replicas.length > chipsMax && `and ${replicas.length - chipsMax} more`}
        {replicas.length === 0 && 'No replicas'}
      </p>
    </li>
  );
}
