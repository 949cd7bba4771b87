// YAML: an object exactly as the API returns it.

import { span } from '../../../src/views/model/cells.ts';
import { refText } from '../../../src/views/model/refs.ts';
import { valueOf } from '../../../src/views/model/response.ts';
import type { View } from '../../../src/views/model/view.ts';
import { itemOf } from '../../../src/views/model/world.ts';
import { yamlLines } from '../../../src/views/model/yaml-text.ts';

export const yamlView: View = {
  id: 'yaml',
  title: 'YAML',
  aliases: ['y'],
  about: 'object',
  description: 'an object as the API returns it',
  body: ({ world, subject, revisions }) => {
    if (subject === undefined) return { kind: 'text', lines: [] };
    const value =
      subject.kind === 'Revision'
        ? revisions.get(subject.name)?.find(({ revision }) => revision === subject.revision)
        : subject.kind === 'App'
          ? valueOf(world.plans.apps)?.get(subject.name)
          : itemOf(world, subject);
    if (value === undefined) return { kind: 'text', lines: [[span(` ${refText(subject)} is gone`, 'bad')]] };
    return { kind: 'text', lines: yamlLines(value) };
  },
};
