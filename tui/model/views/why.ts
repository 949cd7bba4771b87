// Why an app, service, replica, job or run fails or waits, and which nodes reject it.

import { diagnosisLines, placementLines } from '../../../src/views/explain/diagnosis-lines.ts';
import { diagnoseIn } from '../../../src/views/explain/diagnosis.ts';
import { type Line, span } from '../../../src/views/model/cells.ts';
import { type Ref, refText } from '../../../src/views/model/refs.ts';
import type { View, ViewContext } from '../../../src/views/model/view.ts';
import { itemOf } from '../../../src/views/model/world.ts';
import { appWhyLines } from '../apps/pages.ts';

export const whyView: View = {
  id: 'why',
  title: 'Why',
  aliases: ['w'],
  about: 'object',
  description: 'the cause of a failure, the last output and the next step',
  body(context) {
    const { subject } = context;
    if (subject?.kind === 'App') return { kind: 'text', lines: appWhyLines(subject.name, context) };
    return { kind: 'text', lines: subject === undefined ? [] : whyLines(subject, context).map(withMargin) };
  },
};

const withMargin = (line: Line): Line => [span(' '), ...line];

function whyLines(subject: Ref, { world, now, width }: ViewContext): readonly Line[] {
  const name = refText(subject);
  if (itemOf(world, subject) === undefined) return [[span(`${name} is gone`, 'dim')]];
  const diagnosis = diagnoseIn(world, subject, now.wallMs);
  if (diagnosis === undefined) return [[span('only services, replicas and jobs are explained', 'dim')]];
  const { placement } = diagnosis;
  return [
    ...diagnosisLines(name, diagnosis, width - 1),
    ...(placement === undefined ? [] : [[], ...placementLines(placement, width - 1)]),
  ];
}
