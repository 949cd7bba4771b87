// A diagnosis as lines of text, for `orion why` and the terminal UI. Long lines wrap, and nothing is cut.

import { type Line, span, type Tone, wrapWords } from '../model/cells.ts';
import { stateSpan } from '../model/states.ts';
import { plural } from '../model/wording.ts';
import { type Diagnosis, failedChecks, type Placement } from './diagnosis.ts';

const labelCells = 8;

export function diagnosisLines(name: string, diagnosis: Diagnosis, width: number): readonly Line[] {
  const { state, needsAttention, cause, where, output, next, log, notes } = diagnosis;
  const field = (label: string, texts: readonly (string | undefined)[], tone?: Tone): readonly Line[] =>
    texts
      .filter(Boolean)
      .flatMap((text = '', at) =>
        wrapWords(
          [span((at === 0 ? `${label}:` : '').padEnd(labelCells), 'dim'), span(text, tone)],
          width,
          labelCells,
        ),
      );
  return [
    ...wrapWords([span(`${name}: `, 'strong'), stateSpan(state)], width, 2),
    ...(needsAttention ? field('Cause', [cause], 'strong') : field('Status', [cause])),
    ...field('Where', [where]),
    ...field(
      'Output',
      output.map((line) => `| ${line}`),
    ),
    ...field('Next', [next], 'accent'),
    ...field('Logs', [log && `orion logs ${log.source}${log.isPrevious ? ' --previous' : ''}`]),
    ...field('Notes', notes),
  ];
}

/** The failed checks of each node. Passed ones are only counted. */
export function placementLines({ summary, nodes }: Placement, width: number): readonly Line[] {
  const indent = Math.max(0, ...nodes.map(({ node }) => node.length)) + 4;
  const checks = nodes.flatMap(({ filters }) => filters);
  const failed = nodes.flatMap((one) =>
    failedChecks(one).map((text) => [span(`  ${one.node}`.padEnd(indent)), span(text, 'bad')]),
  );
  const hints = new Set(checks.flatMap(({ remedy }) => remedy ?? []));
  return [
    [
      span(summary),
      span(` (${plural(checks.filter(({ passed }) => passed).length, 'check')} passed)`, 'dim'),
    ],
    ...failed,
    ...[...hints].map((hint) => [span(`  ${hint}`)]),
  ].flatMap((line) => wrapWords(line, width, indent));
}
