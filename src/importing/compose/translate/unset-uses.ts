// Lists the values of a service that depend on a variable or file that is missing. importing/losses.ts compares them with the running app.

import { relative } from '../../../lib/posix-path.ts';
import type { UnsetUse } from '../../../model/commit-plan.ts';
import { normalPath } from '../../../model/services/binding.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';

/** Call it after the translation, because it marks fields as read. */
export function unsetUsesOf({ service, draft }: Member, { project }: App): readonly UnsetUse[] {
  const program = draft.name;
  const useOf = (
    field: UnsetUse['field'],
    key: string,
    parts: readonly (Field | undefined)[],
  ): UnsetUse[] => {
    const unset = parts.flatMap((part) => part?.place.unset ?? []);
    const variables = [...new Set(unset.map(({ name }) => name))];
    const isEmpty = unset.some((one) => one.isEmpty);
    return variables.length === 0 ? [] : [{ program, field, key, variables, isEmpty }];
  };
  const wordsOf = (key: string): readonly (Field | undefined)[] => {
    const field = service.get(key);
    return Array.isArray(field?.content) ? field.content : [field];
  };
  return [
    ...(service.get('environment')?.entries() ?? []).flatMap(([key, field]): UnsetUse[] =>
      field.content === null && field.variable(key) === undefined
        ? [{ program, field: 'env', key, variables: [key], isEmpty: true }]
        : useOf('env', key, [field]),
    ),
    ...(service.get('env_file')?.items() ?? [])
      .map((item) => (item.get('path') ?? item).filePath())
      .filter((file) => !project.disk.isFile(file))
      .map((file): UnsetUse => {
        return {
          program,
          field: 'env_file',
          key: relative(project.directory, file),
          variables: [],
          isEmpty: true,
        };
      }),
    ...useOf('image', '', [service.get('image')]),
    ...useOf('command', '', [...wordsOf('entrypoint'), ...wordsOf('command')]),
    ...(service.get('volumes')?.items() ?? []).flatMap((item) =>
      useOf('mount', normalPath(item.get('target')?.text()), [item.get('source')]),
    ),
  ];
}
