// Pulse: an overview of the cluster, with its problems, load and latest events.

import { type ShownNodeState, shownNodeState } from '../../model/scheduling/node.ts';
import { problemsIn } from '../explain/problems.ts';
import type { Step } from '../explain/status-problem.ts';
import { type Line, lineWidth, type Span, span, window, wrapWords } from '../model/cells.ts';
import { bar, type Glyphs, loadTone } from '../model/glyphs.ts';
import { refText } from '../model/refs.ts';
import type { Ring } from '../model/ring.ts';
import { stateIn } from '../model/service-state.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age, percent } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { latestFirst, regardingText } from './events.ts';
import { fateLines, problemLine } from './problem-lines.ts';

const graphHeight = 4;
const barWidth = 20;
/** Of each problem. */
const effectsMax = 3;

export const pulseView: View = {
  id: 'pulse',
  title: 'Pulse',
  digit: '0',
  aliases: ['home', 'pu'],
  description: 'the cluster at a glance: quorum, nodes, services, load, problems',
  body: (context) => ({ kind: 'text', lines: pulseLines(context) }),
};

function pulseLines(context: ViewContext): readonly Line[] {
  const { world, width } = context;
  if (!world.listed) return [[], [span('  waiting for the first response from a peer', 'dim')]];
  const problems = problemLines(context).flatMap((line) => wrapWords(line, width, 3));
  return [...problems, [], ...summaryLines(context), [], ...graphLines(context), [], ...eventLines(context)];
}

const field = (name: string, ...content: readonly Span[]): Line => [
  span(` ${name.padEnd(9)} `, 'title'),
  ...content,
];

function summaryLines({ world, glyphs }: ViewContext): readonly Line[] {
  const nodes = [...world.nodes.values()];
  const states = nodes.map(shownNodeState);
  const inState = (state: ShownNodeState): number => states.filter((one) => one === state).length;
  const ready = inState('ready');
  const services = [...world.services.values()];
  const tones = services.map((one) => stateIn(world, one).tone);
  const failing = tones.filter((tone) => tone === 'bad').length;
  const moving = tones.filter((tone) => tone === 'warn').length;
  const wanted = services.reduce((sum, one) => sum + one.status.desired, 0);
  const there = services.reduce((sum, one) => sum + Math.min(one.status.ready, one.status.desired), 0);
  return [
    field('Quorum', quorumSpan(world)),
    field(
      'Nodes',
      ...bar(glyphs, ready, nodes.length, barWidth, ready < nodes.length ? 'warn' : 'good'),
      span(`  ${ready} ready`),
      ...maintained.map((state) => count(inState(state), state, 'warn')),
      count(inState('unknown'), 'unknown', 'warn'),
      count(inState('down'), 'down', 'bad'),
    ),
    field(
      'Services',
      ...bar(
        glyphs,
        services.length - failing - moving,
        services.length,
        barWidth,
        failing + moving > 0 ? 'warn' : 'good',
      ),
      span(`  ${services.length - failing - moving} healthy`),
      count(moving, 'in progress', 'warn'),
      count(failing, 'failing', 'bad'),
    ),
    field(
      'Replicas',
      ...bar(glyphs, there, wanted, barWidth, there < wanted ? 'warn' : 'good'),
      span(`  ${there}/${wanted} ready`),
    ),
  ];
}

const maintained = ['cordoned', 'draining', 'drained', 'leaving'] as const;

const count = (value: number, word: string, tone: 'warn' | 'bad'): Span =>
  value === 0 ? span('') : span(`, ${value} ${word}`, tone);

/** The voters and the failures that they tolerate. */
export function quorumSpan({ cluster }: World): Span {
  if (cluster === undefined) return span('no data yet', 'dim');
  const { have, need, voters } = cluster.quorum;
  if (have === null) return span(`${voters} voters, ${need} needed; reachable voters unknown`, 'bad');
  const spare = have - need;
  const tone = spare < 0 ? 'bad' : spare > 0 ? 'good' : voters === 1 ? 'plain' : 'warn';
  return span(
    `${have}/${voters} voters, ${spare < 0 ? 'writes are unavailable' : `can lose ${spare}`}`,
    tone,
  );
}

/** CPU and memory of all nodes together, side by side. */
function graphLines({ world, glyphs, width }: ViewContext): readonly Line[] {
  const each = Math.min(100, Math.floor((width - 3) / 2));
  const cpu = graph('CPU', world.total.cpu, each, glyphs);
  const memory = graph('Memory', world.total.memory, each, glyphs);
  return cpu.map((line, index) => padTo(line, each + 1).concat(memory[index] ?? []));
}

function graph(title: string, ring: Ring<number>, width: number, glyphs: Glyphs): readonly Line[] {
  const values = ring.toArray().slice(-(width - 1));
  const last = values.at(-1);
  const valueText = last === undefined ? 'no data yet' : percent(last);
  const top: Line = [
    span(` ${title} `, 'title'),
    span(valueText, last === undefined ? 'dim' : loadTone(last)),
  ];
  const levels = glyphs.levels.length - 1;
  const rows = Array.from({ length: graphHeight }, (_, fromTop): Line => {
    const floor = graphHeight - 1 - fromTop;
    const columns = values.map((value) => {
      const eighths = Math.round(Math.min(1, value) * graphHeight * levels) - floor * levels;
      const least = floor === 0 && value > 0 ? 1 : 0;
      return glyphs.levels[Math.max(least, Math.min(levels, eighths))] ?? '';
    });
    return [
      span(' '),
      span(columns.join('').padStart(width - 1), last === undefined ? 'dim' : loadTone(last)),
    ];
  });
  return [top, ...rows];
}

function problemLines(context: ViewContext): readonly Line[] {
  const problems = problemsIn({ world: context.world, wallMs: context.now.wallMs });
  if (problems.length === 0) return [[span(' No problems', 'good')]];
  const names = volumeNamesIn(context.world);
  return problems.flatMap((problem) => {
    const { cause, steps } = problem;
    const first = [problemLine(problem, context)];
    if (cause === undefined) return first.concat(steps.map(stepLine));
    const fates = fateLines(problem, context.world);
    if (fates.length > 0) return first.concat(fates);
    const effects = cause.effects.filter(({ ref }) => ref.kind !== 'Alert'); // They repeat the others.
    const lines = effects.slice(0, effectsMax).map(({ ref, state, why }): Line => {
      const line = [
        span(`   ${names.inText(refText(ref))} `),
        ...state,
        span(`  ${names.inText(why)}`, 'dim'),
      ];
      return window(line, 0, context.width);
    });
    const more = effects.length - effectsMax;
    return first.concat(lines, more > 0 ? [[span(`   and ${more} more`, 'dim')]] : []);
  });
}

const stepLine = ({ command, note }: Step): Line => [
  span(`   ${command}`),
  span(note === undefined ? '' : `  # ${note}`, 'dim'),
];

function eventLines(context: ViewContext): readonly Line[] {
  const { world, now, height } = context;
  const latest = [...world.events.values()].sort(latestFirst).slice(0, Math.max(4, height - 18));
  if (latest.length === 0) return [[span(' No events', 'dim')]];
  return [
    [span(' Latest events', 'title')],
    ...latest.map((one): Line => [
      span(` ${age(one.status.lastSeen, now.wallMs).padStart(5)}  `, 'dim'),
      span(regardingText(one, context)),
      span(`  ${one.spec.reason}`, one.spec.type === 'Warning' ? 'warn' : 'plain'),
      span(one.status.count > 1 ? ` x${one.status.count}` : ''),
      span(`  ${one.spec.message.split('\n')[0] ?? ''}`, 'dim'),
    ]),
  ];
}

function padTo(line: Line, width: number): Line {
  return [...line, span(' '.repeat(Math.max(0, width - lineWidth(line))))];
}
