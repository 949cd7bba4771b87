// The texts about one app: its description, and why it fails or would not survive.

import { endpointsIn } from '../../../src/views/apps/endpoints.ts';
import {
  dataAgesOf,
  eventFilterOf,
  holdOf,
  memberFactsOf,
  problemsOfApp,
  survivalOf,
  updateFactsOf,
  usageOf,
} from '../../../src/views/apps/facts.ts';
import type { AppSubject } from '../../../src/views/apps/subject.ts';
import { diagnosisLines } from '../../../src/views/explain/diagnosis-lines.ts';
import { diagnoseIn } from '../../../src/views/explain/diagnosis.ts';
import { problemsIn } from '../../../src/views/explain/problems.ts';
import { volumePlaceOf } from '../../../src/views/explain/volume-place.ts';
import { field, heading } from '../../../src/views/kinds/facts.ts';
import type { LiveContext } from '../../../src/views/kinds/kind-view.ts';
import { type Line, span, wrapWords } from '../../../src/views/model/cells.ts';
import { type Ref, refOf, refText } from '../../../src/views/model/refs.ts';
import { age } from '../../../src/views/model/wording.ts';
import { describeLines, eventLines } from '../../../src/views/pages/describe.ts';
import { problemLine } from '../../../src/views/pages/problem-lines.ts';
import { coresOf, formatBytes } from '../../../src/views/text.ts';
import { volumeNamesIn } from '../../../src/views/volumes/volume-names.ts';
import { appIn } from './subjects.ts';

const blank: Line = [];

const gone = (name: string): readonly Line[] => [[span(` app/${name} is gone`, 'bad')]];

/** The description of an app or of any object. */
export function descriptionOf(ref: Ref, context: LiveContext): readonly Line[] {
  if (ref.kind !== 'App') return describeLines(ref, context);
  const subject = appIn(context, ref.name);
  if (subject === undefined) return gone(ref.name);
  const { app, world } = subject;
  const usage = usageOf(subject);
  const members = memberFactsOf(subject);
  const nameWidth = Math.max(...members.map(({ name }) => name.length));
  const urls = endpointsIn(world).of(...app.services);
  return [
    field('App', span(app.name, 'strong')),
    ...troubleLines(subject, context),
    ...urls.map((url, at) => field(at === 0 ? 'URL' : '', url)),
    ...(usage === undefined
      ? []
      : [field('Uses', `cpu ${coresOf(usage.cpu)}, memory ${formatBytes(usage.memory)}`)]),
    ...updateLines(subject),
    ...survivalLines(subject),
    ...heading(app.jobs.length > 0 ? 'Services and jobs' : 'Services'),
    ...members.map(({ name, state, details }) => [
      span(`  ${name.padEnd(nameWidth)}  `),
      state,
      span(`  ${details.join(', ')}`, 'dim'),
    ]),
    ...dataLines(subject),
    ...eventLines([...world.events.values()].filter(eventFilterOf(subject)), context),
  ];
}

/** The causes, the diagnosis of each member that needs attention, and the obstacles to a failover. */
export function appWhyLines(name: string, context: LiveContext): readonly Line[] {
  const subject = appIn(context, name);
  if (subject === undefined) return gone(name);
  const { world, now, width } = context;
  const diagnoses = memberFactsOf(subject).flatMap(({ member }): readonly Line[] => {
    const ref = refOf(member);
    const diagnosis = diagnoseIn(world, ref, now.wallMs);
    if (diagnosis?.needsAttention !== true) return [];
    const lines = diagnosisLines(refText(ref), diagnosis, width - 1);
    return [blank].concat(lines.map((line) => [span(' ')].concat(line)));
  });
  const trouble = troubleLines(subject, context).flatMap((line) => wrapWords(line, width, 3));
  return [
    ...(trouble.length + diagnoses.length === 0 ? [[span(` ${name} has no problem`, 'good')]] : trouble),
    ...diagnoses,
    [],
    ...survivalLines(subject).flatMap((line) => wrapWords(line, width, 14)),
  ];
}

function troubleLines(subject: AppSubject, context: LiveContext): readonly Line[] {
  const hold = holdOf(subject);
  const problems = problemsIn({ world: subject.world, wallMs: subject.nowMs });
  return [
    ...problemsOfApp(subject, problems).map((problem) => problemLine(problem, context)),
    ...(hold === undefined ? [] : [field(hold.label, span(hold.text, 'warn'))]),
  ];
}

function updateLines(subject: AppSubject): readonly Line[] {
  const { result, failedChecks, available } = updateFactsOf(subject);
  return [
    ...(available === undefined
      ? []
      : [field('Update', span(available.headline, 'accent'), ` ${available.text}`)]),
    ...failedChecks.map((text) => field('Update', span(text, 'warn'))),
    ...(result === undefined
      ? []
      : [
          field('Last update', result.headline, ` (${age(result.time, subject.nowMs)} ago): ${result.text}`),
          ...result.output.map((line) => field('', span(line, 'dim'))),
        ]),
  ];
}

function survivalLines(subject: AppSubject): readonly Line[] {
  const survival = survivalOf(subject);
  if (survival === undefined) return [field('Survival', span('the leader has not reported yet', 'dim'))];
  const { verdict, outlook, obstacles, rehearsal, protecting } = survival;
  return [
    field('Survival', verdict),
    ...(outlook === undefined ? [] : [field('', span(outlook, 'dim'))]),
    // Consecutive obstacles with the same hint show it once.
    ...obstacles.flatMap(({ message, hint }, at) =>
      hint === undefined || hint === obstacles[at + 1]?.hint
        ? [field('', message)]
        : [field('', message), field('', span(hint, 'accent'))],
    ),
    ...(rehearsal === undefined
      ? []
      : [field('Rehearsal', rehearsal, `, ${age(rehearsal.at, subject.nowMs)} ago`)]),
    ...(protecting === undefined ? [] : [field('Protecting', span(protecting, 'warn'))]),
  ];
}

function dataLines(subject: AppSubject): readonly Line[] {
  if (subject.volumes.length === 0) return [];
  return [
    ...heading('Data'),
    ...subject.volumes.map((volume) => {
      const { copy, backup } = dataAgesOf({ ...subject, volumes: [volume], view: undefined });
      return [
        span(`  ${volumeNamesIn(subject.world).of(volume.metadata.name)}  `),
        volumePlaceOf(volume),
        span(', copy ', 'dim'),
        copy,
        span(', backup ', 'dim'),
        backup,
      ];
    }),
  ];
}
