// "Can I lose a machine?": the answer of `orion plan --lose` for each node, which unfolds to its details.

import type { ComponentChildren, VNode } from 'preact';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import { predicateOf } from '../../src/views/apps/survival.ts';
import {
  addressText,
  answerTones,
  namesText,
  quorumText,
  type Verdict,
  verdictOf,
} from '../../src/views/explain/loss.ts';
import { type Fetched, valueOf } from '../../src/views/model/response.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { pathOf } from '../paths.ts';
import { client } from '../session/session.ts';
import { Empty, Panel } from '../ui/parts.tsx';
import { Badge, capitalized, Time, withCode } from '../ui/text.tsx';
import { usePlans } from './loss-plans.ts';

const nodesMax = 12;
const linesMax = 6;

function verdictFor(response: Fetched<LossResponse>): Verdict {
  if (response === undefined) return { answer: 'unknown', reason: 'planning…' };
  return 'error' in response ? { answer: 'unknown', reason: response.error } : verdictOf(response.value);
}

export function Losses(): VNode {
  const up = [...store.world.nodes.values()].filter(({ status }) => status.state !== 'down');
  const nodes = up
    .map(({ metadata }) => metadata.name)
    .sort()
    .slice(0, nodesMax);
  const { plans, wallMs, refresh } = usePlans(nodes, (node) => client.planLoss(node));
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
          return (
            <li key={node}>
              {/* The details have the ages of copies, so they need a new plan. */}
              <details onToggle={({ currentTarget }) => currentTarget.open && refresh()}>
                <summary>
                  <span class="strong">{node}</span>
                  <Badge text={capitalized(answer)} tone={answerTones[answer]} />
                  <span class="dim">{printable(reason)}</span>
                </summary>
                {plan && (
                  <dl class="facts">
                    {Object.entries(effectsOf(plan)).map(([title, lines]) => [
                      <dt>{title}</dt>,
                      definitions(lines),
                    ])}
                    <dt>Planned</dt>
                    <dd>
                      <Time at={new Date(wallMs).toISOString()} /> ·{' '}
                      <a href={pathOf({ kind: 'Node', name: node }, 'plan')}>Full plan</a>
                    </dd>
                  </dl>
                )}
              </details>
            </li>
          );
        })}
      </ul>
    </Panel>
  );
}

function effectsOf(plan: LossResponse): Readonly<Record<string, readonly string[]>> {
  const { placement, volumes = [], continuing = [], ending = [], apps } = plan;
  const moving = plan.quorum?.outcome === 'lost' ? [] : placement.filter(({ node }) => node !== null);
  const waiting = placement.filter((one) => !moving.includes(one));
  return {
    ...(apps && { Apps: apps.map((app) => `${app.name} ${predicateOf(app)}`) }),
    Continues: continuing.length === 0 ? [] : [namesText(continuing, 12)],
    Moves: moving.map(({ service, index, node }) => `${service}/${index} to ${node}`),
    Waits: [
      ...waiting.map(
        ({ service, index, reason = 'it needs the quorum to move' }) => `${service}/${index}: ${reason}`,
      ),
      ...ending.map((service) => `${service}: it stops, and does not start on another node`),
    ],
    'Data at risk': volumes.map(({ name, text }) => {
      const bytes = store.world.objects.Volume.get(name)?.status.sizeBytes;
      return `${name}${bytes ? ` (${formatBytes(bytes)})` : ''} ${text}`;
    }),
    Address: [addressText(plan)],
    Quorum: [quorumText(plan)],
  };
}

function definitions(lines: readonly string[]): ComponentChildren {
  if (lines.length === 0) return <dd class="dim">nothing</dd>;
  const more = lines.length > linesMax ? [`and ${lines.length - linesMax} more`] : [];
  return [...lines.slice(0, linesMax), ...more].map((line) => <dd>{withCode(line)}</dd>);
}
