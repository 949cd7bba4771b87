// From the deploy form to manifests. test/web/tasks/deploy.test.ts runs them, and covers git.

import { expect, test } from 'vitest';
import { type AppForm, emptyForm } from '../../src/importing/form/fields.ts';
import { formOfSetting } from '../../src/importing/form/kept-form.ts';
import { pastedVariables } from '../../src/importing/form/pasted.ts';
import { type Proposal, proposalOf } from '../../src/importing/form/proposal.ts';
import { withChangedValues } from '../../src/importing/form/revision.ts';
import { splitVariables } from '../../src/importing/form/variables.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';

async function propose(form: Partial<AppForm>, isSecure = true) {
  const proposal = await proposalOf(
    { ...emptyForm, image: 'shop', ...form },
    {
      factsFor: () => ({ isSecure, settings: [], volumes: ['shop-data'], mountSources: [] }),
      planRepository: () => Promise.reject(new Error('there is no repository')),
    },
  );
  parseManifests(JSON.stringify(proposal.manifests), 'json');
  const { spec } = proposal.manifests[0]!;
  return { ...proposal, spec, service: spec.services[0]! };
}

const password = { name: 'PASSWORD', value: 'hunter2' };

const compose = (...lines: readonly string[]): Partial<AppForm> => ({
  source: 'compose',
  compose: ['\uFEFFservices:', '  web:', ...['image: web', ...lines].map((line) => `    ${line}`)].join(
    '\r\n',
  ),
  variables: [password],
});

test.each([
  [{ image: 'nginx' }, true],
  [{ image: 'nginx', host: 'https://Shop.example.org/' }, false],
  [{ image: 'postgres:17' }, false],
  [{ image: 'postgres:17', publish: '5432' }, true],
])('%j is checked, and published: %s', async (form, isPublished) => {
  const { service } = await propose(form);
  expect(service.health?.ready).toHaveProperty('tcp');
  expect(service.ports?.[0]?.publish !== undefined).toBe(isPublished);
});

test.each<[Partial<AppForm>, RegExp]>([
  [{ name: 'My Shop' }, /^Name:/],
  [{ port: '8080:80' }, /^App port: must be a number/],
  [{ host: 'shop.example.org' }, /^App port: enter/],
  [{ port: '80', host: 'a b' }, /^Host name:/],
  [{ volumes: './data:/data' }, /^Volumes:/],
  [{ volumes: '/a/b, /a-b' }, /share a volume/],
  [{ variables: [password, password] }, /^Variable 2: PASSWORD is listed twice/],
  [compose('volumes: [./nginx.conf:/etc/nginx.conf]'), /compose.yaml:4.*does not bring .\/nginx.conf/],
  [compose('labels: { key: "${PASSWORD}" }'), /is a secret, which only/],
  [{ ...compose('ports: ["81:80", "82:8080"]'), host: 'a.example' }, /81 \(web\), 82 \(web\)/],
  [{ source: 'compose', name: 'a', compose: 'services: { a: { build: . } }' }, /has no sources/],
])('%j is refused', async (form, message) => {
  await expect(propose(form)).rejects.toThrow(message);
});

test('variables replace the .env of a Compose file, and secrets stay references', async () => {
  const { service, values } = await propose(
    compose('env_file: .env', 'environment: ["URL=db://app:${PASSWORD:-none}@db"]'),
  );
  expect(service.env).toEqual({
    PASSWORD: '${secrets.web-env-password}',
    URL: 'db://app:${secrets.web-env-password}@db',
  });
  expect(values).toContainEqual({ kind: 'secret', name: 'web-env-password', data: 'hunter2' });
});

test('the host name leads to the chosen port of a Compose file', async () => {
  const { spec, service } = await propose({
    ...compose('ports: ["81:80", "82:8080"]'),
    host: 'a.example',
    port: '82',
  });
  expect(spec.routes).toEqual([
    { host: 'a.example', service: 'web', port: service.ports?.[1]?.name, tls: 'auto' },
  ]);
});

test.each(['postgres', 'redis', 'gitea'] as const)(
  'the template %s needs no secrets in an insecure cluster',
  async (template) => {
    const { spec, values } = await propose({ source: 'template', template }, false);
    expect(JSON.stringify(spec)).not.toContain('secrets');
    expect(values[0]).toMatchObject({ kind: 'setting', isGenerated: true });
  },
);

test('the plan names a volume that has data of an earlier app', async () => {
  expect((await propose({ volumes: '/data' })).notes.join()).toContain('shop-data exists');
});

test('an edit keeps references, and overwrites no secret', () => {
  const kept = { name: 'TOKEN', value: '${secrets.token}', isSecret: true };
  const { env } = splitVariables([kept, password], {
    owner: 'web',
    isSecure: true,
    taken: ['web-env-password'],
  });
  expect(env).toEqual({ TOKEN: kept.value, PASSWORD: '${secrets.web-env-password-2}' });
});

test('a pasted password keeps its dollar sign', () => {
  expect(pastedVariables('\uFEFFexport A=pa$word\r\n')).toEqual([{ name: 'A', value: 'pa$word' }]);
});

const keptOf = ({ name, values }: Proposal): AppForm | undefined =>
  formOfSetting(name, values.find((one) => one.name === `pasted-compose-${name}`)?.data ?? '');

const secretsOf = ({ values }: Proposal): string[] =>
  values.filter(({ kind }) => kind === 'secret').map(({ name, data }) => `${name}=${data}`);

const configured = (content: string): Partial<AppForm> => ({
  source: 'compose',
  compose: `services:\n  web: { image: web, configs: [app] }\nconfigs: { app: { content: "${content}" } }`,
});

test.each<[Partial<AppForm>, string]>([
  [compose('environment: { A: "${PASSWORD}" }'), 'hunter2'],
  [compose('environment:', '  DB_PASSWORD: hunter3 # the database', '  B: c'), 'hunter3'],
  [compose('environment: { DB_PASSWORD: hunter$$3 }'), 'hunter$3'],
  [compose('environment: { DB_PASSWORD: 314159 }'), '314159'],
  [compose('environment: [URL=db://app:hunter3@db]'), 'hunter3'],
  [compose('environment:', '  - TOKEN=${UNSET:-hunter3}'), 'hunter3'],
  [compose('environment:', '  KEY: |', '    hunter3', '    hunter4', '  B: c'), 'hunter3\nhunter4'],
  [compose('x-env: &env { TOKEN: hunter3 }', 'environment: { <<: *env }', 'env_file: .env'), 'hunter3'],
  [
    { ...compose('environment: { TOKEN: $WORD }'), variables: [{ name: 'WORD', value: 'hunter3' }] },
    'hunter3',
  ],
])('%j is kept without its password, and then gives the same app', async (form, data) => {
  const first = await propose(form);
  const secret = first.values.find((one) => one.data === data);
  expect(JSON.stringify(first.service.env)).toContain(`\${secrets.${secret?.name}}`);
  expect(JSON.stringify(keptOf(first))).not.toMatch(/hunter|314159/);
  const second = await propose({ ...keptOf(first) });
  expect([second.manifests, keptOf(second), secretsOf(second)]).toEqual([first.manifests, keptOf(first), []]);
});

test('a new password replaces no secret to which the file still refers', async () => {
  const edited = compose(
    'environment: { TOKEN: new, A: "${secrets.web-web-token} ${secrets.web-env-password}" }',
  );
  expect(secretsOf(await propose(edited))).toEqual(['web-env-password-2=hunter2', 'web-web-token-2=new']);
});

test('a file whose password cannot be replaced is deployed, but not kept', async () => {
  const proposal = await propose(configured('password: hunter3'));
  expect([keptOf(proposal), secretsOf(proposal).length]).toEqual([undefined, 1]);
  expect(proposal.notes.join()).toContain('not kept');
});

test('an edit writes the content of a file only if that has changed, or is missing', async () => {
  const [deployed, edited] = [await propose(configured('a')), await propose(configured('b'))];
  expect(keptOf(withChangedValues(deployed, deployed, () => true))).toMatchObject(configured('a'));
  expect(secretsOf(withChangedValues(deployed, deployed, () => true))).toEqual([]);
  expect(secretsOf(withChangedValues(deployed, deployed, () => false))).toHaveLength(1);
  expect(secretsOf(withChangedValues(edited, deployed, () => true))).toHaveLength(1);
});
