// Describe: the details of one app or object.

import type { View } from '../../../src/views/model/view.ts';
import { descriptionOf } from '../apps/pages.ts';

export const describeView: View = {
  id: 'describe',
  title: 'Describe',
  aliases: ['desc'],
  about: 'object',
  description: 'details of one app or object, with its replicas and events',
  body: (context) => ({
    kind: 'text',
    wrap: 14,
    lines: context.subject === undefined ? [] : descriptionOf(context.subject, context),
  }),
};
