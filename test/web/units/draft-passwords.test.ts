// Which drafts an insecure cluster keeps off the browser's disk.

import { expect, test } from 'vitest';
import { type AppForm, emptyForm } from '../../../src/importing/form/fields.ts';
import { mayHavePassword } from '../../../web/draft-passwords.ts';

test.for<[Partial<AppForm>, boolean]>([
  [{ image: 'nginx', variables: [{ name: 'TZ', value: 'UTC', isSecret: false }] }, false],
  [{ token: 'ghp_0123' }, true],
  [{ variables: [{ name: 'PIN', value: '0123', isSecret: true }] }, true],
  [{ variables: [{ name: 'DB_PASSWORD', value: '0123' }] }, true],
  [{ url: 'https://ann:0123@example.org/a.git' }, true],
])('the form %j may have a password: %s', ([fields, expected]) => {
  expect(mayHavePassword({ form: { ...emptyForm, ...fields }, deployed: undefined })).toBe(expected);
});
