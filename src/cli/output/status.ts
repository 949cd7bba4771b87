// Renders the status of a cluster on one screen. `-o wide` leaves nothing out.

import type { StatusProblem } from '../../views/explain/status-problem.ts';
import type { Status } from '../../views/explain/status.ts';
import { clean, cut, span, widthOf, wrapWords } from '../../views/model/cells.ts';
import { plural } from '../../views/model/wording.ts';
import { withLocalTimes } from '../../views/time.ts';
import type { TableStyle } from './table.ts';

/** A terminal of 24 rows also shows the command and the next prompt. */
const screen = { rows: 22, cells: 80 };
/** For lists, such as the apps of a problem. */
const listRowsMax = 3;
/** For the detail of a problem, if that is one paragraph. Its cause and its hint are often at the end. */
const causeRowsMax = 12;

export function renderStatus(status: Status, style: TableStyle): string {
  const { cluster, ok, machines, apps, problems, inProgress, partlyBackedUp } = status;
  const verdict = ok ? 'all is well' : plural(problems.length, 'problem');
  const size = machines === 0 ? '' : ` (${plural(machines, 'machine')}, ${plural(apps, 'app')})`;
  const lines = [
    `${clean(cluster)}: ${style.paint(verdict, ok ? 'good' : 'bad')}${size}`,
    ...(inProgress.length === 0 ? [] : paragraph(`In progress: ${inProgress.join(', ')}`, '', style)),
    ...(partlyBackedUp.length === 0
      ? []
      : paragraph(`No backup has the data outside of volumes of: ${partlyBackedUp.join(', ')}`, '', style)),
    ...awayLines(status, style),
  ];
  for (const [at, problem] of problems.entries()) {
    const block = ['', ...problemLines(problem, style)];
    const rest = ['', `and ${problems.length - at} more: orion status -o wide`];
    const rows = lines.length + block.length + (at === problems.length - 1 ? 0 : rest.length);
    const fits = style.isWide || at === 0 || rows <= screen.rows;
    lines.push(...(fits ? block : rest));
    if (!fits) break;
  }
  return lines.map((line) => `${line}\n`).join('');
}

function awayLines({ away, leader }: Status, style: TableStyle): readonly string[] {
  if (away.length === 0) return [];
  const apps = away.map(({ app, node, home }) => `${app} (on ${node}, home ${home})`);
  const canReturn = leader !== null && away.some((one) => one.canReturn);
  return [
    ...paragraph(`Away from home: ${apps.join(', ')}`, '', style),
    ...(canReturn ? ['  orion rebalance --with-data'] : []),
  ];
}

function problemLines(problem: StatusProblem, style: TableStyle): readonly string[] {
  const { severity, summary, detail, apps, steps } = problem;
  const { paint } = style;
  const tone = severity === 'critical' ? 'bad' : 'warning';
  const isNamed = apps.every((app) => `${summary} ${detail}`.includes(app));
  const details = detail.split('\n').filter(Boolean);
  const rowsMax = details.length === 1 ? causeRowsMax : listRowsMax;
  return [
    ...paragraph(`${summary}.`, '', style).map((line) => paint(line, tone)),
    ...details.flatMap((line) => paragraph(withLocalTimes(line), '  ', style, rowsMax)),
    ...(isNamed ? [] : paragraph(`Apps: ${apps.join(', ')}`, '  ', style)),
    // A command is never broken, so that it can be pasted with its note.
    ...steps.flatMap(({ command, note }) => {
      const line = `  ${clean(command)}`;
      if (note === undefined) return line;
      return widthOf(`${line}  # ${note}`) <= cellsOf(style)
        ? `${line}  ${paint(`# ${clean(note)}`, 'faint')}`
        : paragraph(note, '  # ', style)
            .map((one) => paint(one, 'faint'))
            .concat(line);
    }),
  ];
}

const cellsOf = ({ cells = screen.cells }: TableStyle): number => cells;

function paragraph(
  text: string,
  margin: string,
  style: TableStyle,
  rowsMax = listRowsMax,
): readonly string[] {
  if (style.isWide) return [margin + clean(text)];
  const cells = cellsOf(style) - margin.length;
  const rows = wrapWords([span(clean(text))], cells, 0).map((line) => line.map((one) => one.text).join(''));
  const last = cut(rows.slice(rowsMax - 1).join(''), cells, '…');
  return [...rows.slice(0, rowsMax - 1), last].filter(Boolean).map((row) => margin + row.trimEnd());
}
