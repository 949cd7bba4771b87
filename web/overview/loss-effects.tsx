// What the loss of a node would do, as the unfolded rows of "Can I lose a machine?" show it.

import type { ComponentChildren, VNode } from 'preact';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import { predicateOf } from '../../src/views/apps/survival-line.ts';
import { addressText, namesText, quorumText } from '../../src/views/explain/loss.ts';
import { formatBytes } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { pathOf } from '../paths.ts';
import { Time, volumeText, withCode } from '../ui/text.tsx';

const linesMax = 6;

export function LossEffects({
  node,
  plan,
  wallMs,
}: {
  readonly node: string;
  readonly plan: LossResponse;
  readonly wallMs: number;
}): VNode {
  return (
    <dl class="facts">
      {Object.entries(effectsOf(plan)).map(([title, lines]) => [<dt>{title}</dt>, definitions(lines)])}
      <dt>Planned</dt>
      <dd>
        <Time at={new Date(wallMs).toISOString()} /> ·{' '}
        <a href={pathOf({ kind: 'Node', name: node }, 'plan')}>Full plan</a>
      </dd>
    </dl>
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
      return `${volumeText(name)}${bytes ? ` (${formatBytes(bytes)})` : ''} ${text}`;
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
