// "Can I lose a machine?": the answer of `orion plan --lose` for each node, which unfolds to its details.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import { appOf } from '../../src/views/explain/headline.ts';
import { answerTones, type Verdict, verdictOf } from '../../src/views/explain/loss.ts';
import { type Fetched, valueOf } from '../../src/views/model/response.ts';
import { store } from '../live/store.ts';
import { client } from '../session/session.ts';
import { lazy } from '../ui/lazy.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import { Badge, capitalized, withCode } from '../ui/text.tsx';
import { usePlans } from './loss-plans.ts';

const nodesMax = 12;

const LossEffects = lazy(async () => (await import('./loss-effects.tsx')).LossEffects);

function verdictFor(response: Fetched<LossResponse>): Verdict {
  if (response === undefined) return { answer: 'unknown', reason: 'planning…' };
  if ('error' in response) return { answer: 'unknown', reason: response.error };
  return verdictOf(response.value, (part) => appOf(part, store.world));
}

export function Losses(): VNode {
  const up = [...store.world.nodes.values()].filter(({ status }) => status.state !== 'down');
  const nodes = up
    .map(({ metadata }) => metadata.name)
    .sort()
    .slice(0, nodesMax);
  const { plans, wallMs, refresh } = usePlans(nodes, (node) => client.planLoss(node));
  const [wasOpened, setOpened] = useState(false);
  const onOpen = (): void => {
    setOpened(true);
    refresh();
  };
  return (
    <Panel
      title="Can I lose a machine?"
      aside={
        up.length > nodesMax ? (
          <a href="/nodes">{up.length - nodesMax} more nodes</a>
        ) : (
          <a href="/map">Cluster map</a>
        )
      }
    >
      {nodes.length === 0 && <Empty text="No node is up" />}
      <ul class="list losses">
        {nodes.map((node) => {
          const { answer, reason } = verdictFor(plans.get(node));
          const plan = valueOf(plans.get(node));
          // Nothing is wrong with a cluster that has only one voter to lose.
          const isBySize = plan?.quorum?.voters === 1 && plan.quorum.outcome === 'lost';
          return (
            <li key={node}>
              {/* The details have the ages of copies, so they need a new plan. */}
              <details onToggle={({ currentTarget }) => currentTarget.open && onOpen()}>
                <summary>
                  <span class="strong">{node}</span>
                  <Badge text={capitalized(answer)} tone={isBySize ? 'plain' : answerTones[answer]} />
                  <span class="dim">{withCode(reason)}</span>
                </summary>
                {plan && wasOpened && <LossEffects node={node} plan={plan} wallMs={wallMs} />}
              </details>
            </li>
          );
        })}
      </ul>
    </Panel>
  );
}
