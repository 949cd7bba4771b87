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
    name: 'shop',
    files: [{ name: 'compose.yaml', text, variables: new Map(Object.entries(variables)) }],
    parts: [],
    isTemplate: false,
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

type App = Parameters<typeof ejectedProject>[0];

const contents = {
  image: 'nginx',
  isImageLocal: false,
  hasImageCheck: false,
  env: {},
  binds: [],
  inlineFiles: [],
};

function eject(started: string, { edited = started, ...changed }: Partial<App> & { edited?: string } = {}) {
  const { kept, services } = start(started);
  assert(kept !== undefined, 'it is kept');
  const { files, ...project } = ejectedProject({
    name: 'shop',
    services: services.map(({ name, spec }) =>
      Object.assign({ name, spec, devices: spec.devices }, contents),
    ),
    secrets: new Map(),
    kept: { ...kept, files: [{ name: 'compose.yaml', text: edited }] },
    networks: { ofOthers: new Set(), existing: new Map() },
    containers: new Map(),
    movedPorts: [],
    ...changed,
  });
  return { ...project, override: files['compose.override.yaml'] };
}

const plain = web('init: true');

test.for([
  [plain, undefined],
  [web('x-orion: { host: a.test, port: 80, timeoutSeconds: 600 }'), undefined],
  [web('use_api_socket: true'), 'its file has "use_api_socket"'],
  [`${plain}---\n${web('use_api_socket: true')}`, 'its file has "use_api_socket"'],
  [`${plain}include: [/etc/other.yaml]`, 'its file refers to /etc/other.yaml'],
  [web('extends: { file: ../other.yaml, service: a }'), 'its file refers to ../other.yaml'],
  [web('hostname: ${secrets.foreign}'), 'no variable of its containers has the secret foreign'],
] as const)('%j is used unless %s', ([edited, why]) => {
  expect(eject(plain, { edited }).whyWritten).toBe(why);
});

test('the kept file can add neither a privilege nor a service', () => {
  const { override } = eject(plain, { edited: `${web('privileged: true')}  other: { image: nginx }` });
  expect(override).toContain('privileged: !reset');
  expect(override).toContain('other: !reset');
});

test.for([
  [undefined, '8080:80/tcp'],
  [false, '8081:80/tcp'],
] as const)('a port that an adoption has moved, with keeps: %s, becomes %s', ([keeps, port]) => {
  const movedPorts = [{ app: 'shop', port: 8080, publish: 8081, keeps }];
  const { override } = eject(web('ports: ["8081:80"]'), { edited: web('ports: ["8080:80"]'), movedPorts });
  expect(override).toMatch(new RegExp(`ports: !override\\s+- "?${port}`));
});

test('an address that came from the engine is written out', () => {
  const [service] = start(web('ports: ["127.0.0.1:8080:80"]')).services;
  assert(service !== undefined, 'it is imported');
  const services = [{ ...service, ...contents, devices: undefined, hasDefaultAddress: true }];
  const { override } = eject(web('ports: ["127.0.0.1:8080:80"]'), {
    edited: web('ports: ["8080:80"]'),
    services,
  });
  expect(override).toMatch(/ports: !override\s+- "?127\.0\.0\.1:8080:80/);
});

test('a range is written as one', () => {
  const { override } = eject(web('ports: ["30000-40000:10000-20000/udp"]'), {
    movedPorts: [{ app: 'shop', port: 10_000, count: 10_001, protocol: 'udp', publish: 30_000 }],
  });
  expect(override).toMatch(/ports: !override\s+- "?10000-20000:10000-20000\/udp"?\n/);
});

test('several replicas with a published port become one', () => {
  expect(eject(web('scale: 2\n    ports: ["8080:80"]')).whyWritten).toContain('only one container');
});

test.for([
  ['is absent', [], []],
  ['is its own', [['shop_default', 'default']], []],
  ['exists without the label of Compose', [['shop_default', undefined]], ['shop_default']],
] as const)('a network that %s is external only if Compose would refuse it', ([, existing, external]) => {
  const networks = { ofOthers: new Set<string>(), existing: new Map<string, string | undefined>(existing) };
  expect(eject(plain, { networks }).externalNetworks).toEqual(external);
});

test.for([
  ['shop', false],
  [undefined, true],
] as const)('a container name that the project %s has is given up: %s', ([project, isReset]) => {
  const { override } = eject(web('container_name: front'), { containers: new Map([['front', project]]) });
  expect(override?.includes('container_name: !reset')).toBe(isReset);
});
