// What the cluster keeps of a Compose file, and when an ejected app continues with it. test/apps/eject.test.ts runs the result.

import { expect, test } from 'vitest';
import { documentOfDraft } from '../../src/importing/draft.ts';
import { ejectedProject } from '../../src/importing/eject/project.ts';
import { pastedCompose } from '../../src/importing/form/pasted.ts';
import { projectOfSetting, projectText, settingOfProject } from '../../src/importing/kept-project.ts';
import { assert } from '../../src/lib/assert.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';

const web = (fields: string): string => `services:\n  web:\n    image: nginx\n    ${fields}\n`;

function start(text: string, variables: Record<string, string> = {}) {
  const none = new Set<string>();
  const cluster = {
    isSecure: true,
    settings: none,
    volumes: none,
    mountSources: none,
    localNodes: { kind: 'none' },
  } as const;
  const draft = pastedCompose(text, { name: 'shop', variables }, cluster);
  const manifests = parseManifests(JSON.stringify(documentOfDraft(draft)), 'json');
  const setting = settingOfProject({
    app: 'shop',
    files: [{ name: 'compose.yaml', text }],
    variables: new Map(Object.entries(variables)),
    titles: new Map([['shop-web', 'web']]),
    stored: draft.stored,
    manifests,
    isSecure: true,
  });
  const kept = 'data' in setting ? projectOfSetting('shop', setting.data) : undefined;
  return { kept, services: manifests.flatMap(({ services }) => services) };
}

test.for([
  ['a literal', 'environment: { PASSWORD: hunter2 }', {}],
  ['a default that is not used', 'environment: { PASSWORD: "${P:-hunter2}" }', { P: 'other' }],
  ['a variable with a harmless name', 'environment: { PASSWORD: "${A}-${B}" }', { A: 'hunter2', B: 'tail' }],
  ['a comment', 'init: true # DB_PASSWORD=hunter2', {}],
  ['a variable that the file does not use', 'init: true', { OTHER: 'hunter2' }],
] as const)('the kept file has no password from %s', ([, fields, variables]) => {
  const { kept } = start(web(fields), variables);
  assert(kept !== undefined, 'it is kept');
  expect(projectText(kept)).toContain('image: nginx');
  expect(projectText(kept)).not.toContain('hunter2');
});

test('a file that would show a password is not kept', () => {
  expect(start(web('environment: { PASSWORD: hunter2 } # log in with hunter2')).kept).toBeUndefined();
});

function ejectWith(edited: string): ReturnType<typeof ejectedProject> {
  const { kept, services } = start(web('init: true'));
  assert(kept !== undefined, 'it is kept');
  return ejectedProject({
    name: 'shop',
    services: services.map(({ name, spec }) => ({ name, spec, image: 'nginx', env: {}, binds: [] })),
    secrets: new Map(),
    kept: { ...kept, files: [{ name: 'compose.yaml', text: edited }] },
  });
}

test.for([
  [web('init: true'), undefined],
  [web('use_api_socket: true'), 'its file has "use_api_socket"'],
  [`${web('init: true')}include: [other.yaml]`, 'its file has "include"'],
  [`${web('init: true')}networks: { proxy: { external: true } }`, 'its file has "external"'],
  [`${web('init: true')}  other: { image: nginx }`, 'its file has other services'],
  [web('hostname: ${secrets.foreign}'), 'no variable of its containers has the secret foreign'],
] as const)('%j is used unless %s', ([text, why]) => {
  expect(ejectWith(text).whyWritten).toBe(why);
});

test('the kept file cannot add a privilege', () => {
  expect(ejectWith(web('privileged: true')).files['compose.override.yaml']).toContain('privileged: !reset');
});
