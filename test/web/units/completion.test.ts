import { expect, test } from 'vitest';
import { jsonSchemas } from '../../../src/protocol/api/json-schemas.ts';
import { complete } from '../../../src/views/completion.ts';

const { Manifest } = jsonSchemas();
const service = 'spec:\n  services:\n    - name: web\n';

test.each([
  ['ki|', ['kind']],
  ['kind: |', ['Config']],
  ['kind: Config|', []],
  ['kind: Config\n---\nki|', ['kind']],
  [`${service}\n# note\n      repl|`, ['replicas']],
  ['spec:\n  services:\n  - repl|', ['replicas']],
  [`${service}      nam|`, []],
  [`${service}    - nam|`, ['name']],
  [`${service}      repl|\n      replicas: 1`, []],
  [`${service}      repl|\n    - replicas: 1`, ['replicas']],
  [`${service}      ports:\n        - pub|`, ['publish']],
  [`${service}      health:\n        ready:\n          ht|`, ['http']],
  [`${service}      everyNode: t|`, ['true']],
  [`${service}      unknown:\n        n|`, []],
])('at the caret of %j, the editor suggests %j', (text, labels) => {
  const { suggestions = [] } = complete(Manifest, text.replace('|', ''), text.indexOf('|')) ?? {};
  expect(suggestions.map(({ label }) => label)).toEqual(labels);
});
