// Manifests as people write them: which short forms mean what, and which are refused with the form to write.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { modelLimits } from '../../src/model/limits.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { describeIssue } from '../../src/views/issue-text.ts';
import { like } from '../wording.ts';
import { parseManifests } from './file-schema.ts';

const head = 'apiVersion: orion/v1\nkind: Config\nmetadata: { name: shop }\nspec:\n  services:\n';
const server = '    - name: web\n      path: /srv\n      runtime: node\n      entry: server.js\n';
const program = '    - name: web\n      path: /srv\n      runtime: command\n';

const specOf = (text: string): ServiceSpec | undefined =>
  parseManifests(head + text, 'yaml')[0]?.services[0]?.spec;

/** Each problem as `LINE: PATH: MESSAGE`, where the path begins at the service; the service itself begins in line 6. */
function problemsOf(text: string, format: 'yaml' | 'json' = 'yaml'): readonly string[] {
  try {
    parseManifests(text, format);
  } catch (error) {
    if (!isOrionError(error, 'INVALID', 'MALFORMED')) throw error;
    return error.issues.map(({ line, path, message }) =>
      [line, path.replace('spec.services[0].', ''), message]
        .filter((part) => part !== '' && part !== undefined)
        .join(': '),
    );
  }
  return [];
}

test('what the first release made of a manifest is made of it still', () => {
  const text = `apiVersion: orion/v1
kind: Config
metadata: { name: shop, description: everything }
spec:
  services:
    - name: web
      path: /srv/web
      runtime: node
      entry: server.js
      args: [--verbose, "8080"]
      replicas: 2
      ports: [{ name: http }, { name: admin, port: 9090 }]
      env: &common
        VERSION: 1.10
        MODE: 007
        DEBUG: true
        RATIO: 1e3
        NONE: ""
        DATABASE: postgres://app:\${settings.db-password}@db/app
        LITERAL: $\${settings.x}
      files: [{ setting: app-conf, path: conf/app.conf }]
      resources: { cpu: 0.25, memory: 64Mi }
      labels: { tier: front }
      placement: { labels: { disk: ssd }, strategy: binpack }
      restart: on-failure
      stop: { signal: SIGINT, graceSeconds: 3 }
    - name: worker
      path: /srv/worker/../worker
      runtime: command
      command: sh -c 'echo "$HOME" | cat' a\\ b
      env: *common
`;
  const env = {
    VERSION: '1.10',
    MODE: '007',
    DEBUG: 'true',
    RATIO: '1e3',
    NONE: '',
    DATABASE: 'postgres://app:${settings.db-password}@db/app',
    LITERAL: '$${settings.x}',
  };
  const manifests = parseManifests(text, 'yaml');
  expect(manifests).toStrictEqual([
    {
      owner: 'shop',
      services: [
        {
          name: 'web',
          labels: { tier: 'front' },
          spec: {
            path: '/srv/web',
            runtime: 'node',
            entry: 'server.js',
            args: ['--verbose', '8080'],
            replicas: 2,
            ports: [{ name: 'http' }, { name: 'admin', port: 9090 }],
            env,
            files: [{ setting: 'app-conf', path: 'conf/app.conf' }],
            resources: { cpu: 0.25, memory: 67_108_864 },
            placement: { labels: { disk: 'ssd' }, strategy: 'binpack' },
            restart: 'on-failure',
            stop: { signal: 'SIGINT', graceSeconds: 3 },
          },
        },
        {
          name: 'worker',
          labels: {},
          spec: {
            path: '/srv/worker/../worker',
            runtime: 'command',
            command: ['sh', '-c', 'echo "$HOME" | cat', 'a b'],
            args: [],
            replicas: 1,
            ports: [],
            env,
            resources: { cpu: 0, memory: 0 },
            placement: { labels: {}, strategy: 'spread' },
            restart: 'always',
            stop: { signal: 'SIGTERM', graceSeconds: 10 },
          },
        },
      ],
    },
  ]);
  expect(parseManifests(renderManifests(manifests), 'json')).toStrictEqual(manifests);
});

const http = { name: 'http', port: 8080 };

test.each<[string, string, Partial<ServiceSpec>]>([
  ['ports by number', 'ports: [8080, 9090]', { ports: [http, { name: 'port-9090', port: 9090 }] }],
  ['a port in quotes', 'ports: ["8080"]', { ports: [http] }],
  ['one port without a list', 'ports: 8080', { ports: [http] }],
  ['a port without a name', 'ports: [{ port: "8080" }]', { ports: [http] }],
  ['variables as KEY=value', 'env: [A=1.10, B=x=y, C=]', { env: { A: '1.10', B: 'x=y', C: '' } }],
  [
    'variables as a list of maps',
    'env:\n        - A: 1.10\n        - B: 007',
    { env: { A: '1.10', B: '007' } },
  ],
  ['thousandths of a core', 'resources: { cpu: 500m }', { resources: { cpu: 0.5, memory: 0 } }],
  ['cores in quotes', 'resources: { cpu: "1.5" }', { resources: { cpu: 1.5, memory: 0 } }],
  ['mebibytes in full', 'resources: { memory: 64 MiB }', { resources: { cpu: 0, memory: 67_108_864 } }],
  ['numbers as arguments', 'args: [8080, 1.10, true, 007]', { args: ['8080', '1.10', 'true', '007'] }],
  ['a number in quotes', 'replicas: "3"', { replicas: 3 }],
  ['a signal without SIG', 'stop: { signal: int }', { stop: { signal: 'SIGINT', graceSeconds: 10 } }],
  [
    'labels that YAML takes for numbers',
    'placement: { labels: [disk=1, v=1.10] }',
    {
      placement: { labels: { disk: '1', v: '1.10' }, strategy: 'spread' },
    },
  ],
])('%s are taken, and stored in full', (_, field, spec) => {
  expect(specOf(`${server}      ${field}\n`)).toMatchObject(spec);
});

test('a volume takes its copies in quotes', () => {
  const [manifest] = parseManifests(`${head}${server}  volumes: [{ name: db, copies: "2" }]\n`, 'yaml');
  expect(manifest?.sections?.volumes).toEqual([{ name: 'db', copies: 2 }]);
});

test('a command takes numbers as they are written', () => {
  const command = ['node', 'server.js', '--port', '8080', '1.10'];
  expect(specOf(`${program}      command: [node, server.js, --port, 8080, 1.10]\n`)?.command).toEqual(
    command,
  );
});

test('an optional key that is left empty counts as absent', () => {
  const absent = specOf(server);
  const keys = ['args', 'command', 'replicas', 'ports', 'env', 'files', 'resources', 'labels', 'placement'];
  for (const key of [...keys, 'restart', 'stop']) {
    expect([key, specOf(`${server}      ${key}:\n`)]).toEqual([key, absent]);
  }
  expect(specOf(`${server}      resources:\n        cpu:\n        memory:\n      ports:\n`)).toEqual(absent);
  expect(problemsOf(`${head}${server}      colour:\n`)).toEqual(['10: colour: unknown key']);
  expect(problemsOf(`${head}${server.replace('web', '')}`)).toEqual(['6: name: it is required']);
  // With --prune, no services at all would remove every one.
  expect(problemsOf(head)).toEqual(['5: spec.services: it is empty: write a list']);
});

test('merge keys take what a map has not itself, the first source first', () => {
  const text = `${head}${server}      env: &common { V: 1.10, Z: 007 }
    - name: api
      path: /srv
      runtime: node
      entry: server.js
      env: { V: own, <<: [{ A: 1, Z: 1 }, *common] }
`;
  expect(parseManifests(text, 'yaml')[0]?.services[1]?.spec.env).toEqual({ V: 'own', A: '1', Z: '1' });
  // What is wrong is told where it stands, once for each service that takes it.
  const problem = '… variable name … z_z';
  expect(problemsOf(text.replace('Z: 007', 'z-z: 1'))).toEqual([
    like(`10: env.z-z: ${problem}`),
    like(`10: spec.services[1].env.z-z: ${problem}`),
  ]);
  expect(problemsOf('a: { <<: 1 }')).toEqual([like('1: … merge key … <<: *name')]);
  expect(problemsOf('a: &a {}\nb: { <<: *a, <<: *a }')).toEqual([
    '2: <<: this key stands twice: write <<: [*one, *other]',
  ]);
});

test.each([
  ['ports: ["8080:80"]', 'ports[0]: … { port: 80, publish: 8080 } … { publish: 8080 } … PORT …'],
  ['ports: ["127.0.0.1:80:80/tcp"]', 'ports[0]: write { publish: 80 } … PORT …'],
  ['ports: [81/tcp]', 'ports[0]: write 81'],
  ['ports: [http]', 'ports[0]: … number … { name: http } …'],
  ['ports: { http: 8080 }', 'ports: … list … - { name: http, port: 8080 }'],
  ['ports: { name: web }', 'ports: must be a list: write - { name: web }'],
  ['env: [KEY]', 'env[0]: … KEY: VALUE … shell …'],
  ['env: [{ name: KEY, value: x }]', 'env[0]: write KEY: "x"'],
  ['env: ["A=\'x\'"]', "env[0]: … quotes … A: 'x'"],
  ['env: [A=1, A=2]', 'env[1]: A stands twice'],
  ['env: { A: }', 'env.A: … empty … "" …'],
  ['env: { A: [1] }', 'env.A: must be a string: write it in quotes'],
  ['env: x', 'env: … map … not a text'],
  ['rollout: { deadlineSeconds: "1.5" }', 'rollout.deadlineSeconds: … write 1.5 without quotes'],
  ['env: { my-key: x }', 'env.my-key: … variable name … my_key'],
  ['environment: { A: x }', 'environment: unknown key; did you mean env?'],
  ['args: --port 8080', 'args: must be a list: write args: ["--port","8080"]'],
  ['args: [echo a: b]', 'args[0]: must be a string: write it in quotes'],
  ['resources: { memory: 512M }', 'resources.memory: … Ki, Mi, Gi or Ti … 512Mi'],
  ['resources: { cpu: "0,5" }', 'resources.cpu: … cores … 0.5 … 500m'],
  ['files: [{ setting: a, path: ~/x }]', 'files[0].path: ~ … absolute path'],
])('%s is refused with the form to write', (field, problem) => {
  expect(problemsOf(`${head}${server}      ${field}\n`)).toEqual([like(`10: ${problem}`)]);
});

test.each(['~/web', '~', '~deploy/web', '$HOME/web', '${HOME}'])(
  'the path %s is refused: no shell resolves it',
  (path) => {
    const [start] = path.split('/');
    const text = head + server.replace('/srv', path);
    const problem = like(`7: path: ${start} … absolute path`);
    expect(problemsOf(text)).toEqual([problem]);
    expect(() => parseManifests(text, 'yaml', { resolvePath: () => '/' })).toThrow('not valid');
  },
);

test('what agents find processes by cannot be set, nor what they would overwrite', () => {
  const env = (name: string): string => `${head}${server}      env: { ${name}: x }\n      ports: [8080]\n`;
  for (const name of ['ORION_AGENT_ID', 'ORION_ASSIGNMENT_ID']) {
    expect(problemsOf(env(name))).toEqual([like(`10: env.${name}: agents set …`)]);
  }
  for (const name of ['ORION_MANAGED', 'ORION_SERVICE_NAME', 'ORION_NODE_ID', 'PORT', 'PORT_HTTP']) {
    expect(problemsOf(env(name))).toEqual([like(`10: env.${name}: orion sets …`)]);
  }
});

test('an error shows a character that nobody can see', () => {
  const issue = { path: 'replicas\u200b', line: 10, message: 'unknown key' };
  expect(problemsOf(`${head}${server}      replicas\u200b: 3\n`)).toEqual([
    `10: ${issue.path}: ${issue.message}`,
  ]);
  expect(describeIssue(issue, 'a.yaml')).toBe('a.yaml:10: replicas<U+200B>: unknown key');
});

test('a tab in an indentation is named, and lines may end in CRLF', () => {
  expect(problemsOf(`${head}${server}\t\t\treplicas: 3\n`)).toEqual([like('10: Tabs …')]);
  const text = `# A comment\n${head}${server}`;
  expect(parseManifests(text.replaceAll('\n', '\r\n'), 'yaml')).toEqual(parseManifests(text, 'yaml'));
});

test('as many services as a request holds may share one anchor; aliases that multiply are refused', () => {
  const services = Array.from({ length: limits.manifestServicesMax }, (_, at) =>
    server.replace('web', `web-${at}`).concat(`      env: ${at === 0 ? '&env { A: 1, B: 2 }' : '*env'}\n`),
  );
  const shared = parseManifests(head + services.join(''), 'yaml')[0]?.services ?? [];
  expect(shared).toHaveLength(limits.manifestServicesMax);
  expect(shared.at(-1)?.spec.env).toEqual({ A: '1', B: '2' });
  const tenfold = (at: number): string =>
    `a${at}: &a${at} [${Array(10)
      .fill(`*a${at - 1}`)
      .join(', ')}]\n`;
  const laughs = `a0: &a0 [ha]\n${Array.from({ length: 30 }, (_, at) => tenfold(at + 1)).join('')}`;
  expect(() => parseManifests(laughs, 'yaml')).toThrow(`more than ${modelLimits.documentPartsMax} parts`);
  expect(() => parseManifests('a: &a [*a]', 'yaml')).toThrow('nested too deeply');
  expect(problemsOf('a: *.js')).toEqual([like('1: no &.js … quotes')]);
});

test.each([
  [
    'a Kubernetes Deployment',
    'apiVersion: apps/v1\nkind: Deployment\nmetadata: { name: api }\nspec: {}\n',
    'api',
  ],
  [
    'an object as orion get prints it',
    'kind: Service\nmetadata: { name: api }\nspec: {}\nstatus: {}\n',
    'api',
  ],
])('%s is named, with the form that orion reads', (kind, text, name) => {
  let message = '';
  try {
    parseManifests(text, 'yaml');
  } catch (error) {
    message = isOrionError(error, 'INVALID') ? error.message : '';
  }
  expect(message).toMatch(new RegExp(`${kind}\\b.*orion init `));
  const [, form = ''] = message.split('looks like this:\n');
  const [manifest] = parseManifests(form.replace('- name', '- path: /srv\n        name'), 'yaml');
  expect(manifest?.services.map((service) => service.name)).toEqual([name]);
});

test.each([
  ['a Compose file', 'services:\n  api:\n    image: node:22\n    ports: ["8080:80"]\n'],
  ['an ecosystem file of PM2', 'apps:\n  - name: api\n    script: app.js\n'],
  ['an ecosystem file of PM2', 'module.exports = {\n  apps: [{ name: "api", script: "app.js" }],\n};\n'],
  ['a Procfile', 'web: node server.js\nworker: node worker.js\n'],
])('%s is named, with the command that imports it', (kind, text) => {
  expect(() => parseManifests(text, 'yaml')).toThrow(
    new RegExp(`${kind}\\b.*orion import FILE > orion\\.yaml`),
  );
});
