// Edits of a pasted app against the real state: what its form shows after other changes, and what stays.

import { expect, test } from 'vitest';
import { type AppForm, emptyForm } from '../../src/importing/form/fields.ts';
import { jobManifest } from '../../src/importing/form/job.ts';
import { formOfSetting } from '../../src/importing/form/kept-form.ts';
import { withKeptParts } from '../../src/importing/form/kept-parts.ts';
import { type FormCluster, proposalOf } from '../../src/importing/form/proposal.ts';
import { formOfRoute, routeManifest } from '../../src/importing/form/route.ts';
import { runningForm } from '../../src/importing/form/running-form.ts';
import { variablesOf } from '../../src/importing/form/variables.ts';
import { withEntry } from '../../src/importing/form/yaml-edit.ts';
import { appNamed } from '../../src/model/apps.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { singleManifest } from '../../src/model/manifest/single.ts';
import { sealSecret } from '../git/follow-rig.ts';
import { lockedLab } from '../state/locked-lab.ts';

const file = `x-common: &common
  restart: always
services:
  web:
    <<: *common
    image: web:\${TAG} # pinned
    ports: ["8001:80"]
    volumes: [./data:/data]
    environment:
      UMASK: "0022"
      URL: db://app:\${PASSWORD}@db
  db:
    image: db:1
    environment:
      - DB_PASSWORD=\${PASSWORD}
      - ROOT_TOKEN=first
`;

class PastedApp {
  readonly lab = lockedLab();

  get #cluster(): FormCluster {
    return {
      factsFor: () => ({ isSecure: true, settings: [], volumes: [], mountSources: [] }),
      planRepository: () => Promise.reject(new Error('there is no repository')),
      keptSecrets: [...this.lab.state.table('secret').values()].map(({ metadata }) => metadata.name),
    };
  }

  get parts() {
    const { state } = this.lab;
    const [routes, jobs] = [[...state.table('route').values()], [...state.table('job').values()]];
    return { services: [...state.services.values()], routes, jobs };
  }

  /** The form that the tab shows. */
  shown(): Promise<AppForm> {
    const kept = formOfSetting('shop', this.lab.state.settings.get('pasted-compose-shop')?.spec.data ?? '');
    return runningForm(kept!, this.parts, this.#cluster);
  }

  apply(manifests: object, more: object = {}): readonly string[] {
    const parsed = parseManifests(JSON.stringify(manifests), 'json');
    const result = this.lab.run({ kind: 'manifest.apply', manifests: parsed, prune: false, ...more });
    if (result.kind !== 'applied') throw new Error(JSON.stringify(result));
    return result.changes.flatMap(({ name, action }) => (action === 'unchanged' ? [] : `${name} ${action}`));
  }

  async deploy(form: AppForm, before?: AppForm): Promise<readonly string[]> {
    const unedited = before && (await proposalOf(before, this.#cluster));
    const { manifests, values } = withKeptParts(await proposalOf(form, this.#cluster), unedited, this.parts);
    const secrets = values
      .filter(({ kind }) => kind === 'secret')
      .map(({ name, data }) => sealSecret(name, Buffer.from(data)));
    const settings = values
      .filter(({ kind }) => kind === 'setting')
      .map(({ name, data }) => ({ name, data, isGenerated: false }));
    return this.apply(manifests, { prune: true, values: { secrets, settings } });
  }

  async edit(change: (form: AppForm) => Partial<AppForm>): Promise<readonly string[]> {
    const form = await this.shown();
    return this.deploy({ ...form, ...change(form) }, form);
  }
}

const variables = (tag: string, password: string): AppForm['variables'] => [
  { name: 'TAG', value: tag },
  { name: 'PASSWORD', value: password },
];

async function pasted(): Promise<PastedApp> {
  const app = new PastedApp();
  await app.deploy({
    ...emptyForm,
    source: 'compose',
    name: 'shop',
    host: 'shop.example',
    compose: file,
    variables: variables('1', 'hunter2'),
  });
  return app;
}

const replacing =
  (old: string | RegExp, text: string) =>
  ({ compose }: AppForm): Partial<AppForm> => ({ compose: compose.replace(old, text) });

test.each<[string, (form: AppForm) => Partial<AppForm>]>([
  ['a tag and a password in variables', () => ({ variables: variables('2', 'undone') })],
  ['an image', replacing('db:1', 'db:2')],
  ['a password in the file', replacing(/ROOT_TOKEN=[^"]*/, 'ROOT_TOKEN=undone')],
  ['a new variable', replacing('      URL', '      NEW: a\n      URL')],
  ['a new key', replacing('    image: db', '    command: [serve, --fast]\n    image: db')],
])(
  'after the undo of %s, the form is the earlier one, and deploying it changes nothing',
  async (_, change) => {
    const app = await pasted();
    const before = await app.shown();
    await app.edit(change);
    expect(app.lab.refusal({ kind: 'app.undo', name: 'shop' })).toBeUndefined();
    const after = await app.shown();
    expect({ ...after, compose: after.compose.replaceAll('"', '') }).toEqual({
      ...before,
      compose: before.compose.replaceAll('"', ''),
    });
    expect(await app.edit(() => ({}))).toEqual([]);
  },
);

test('an edit of one service shows in the file, and leaves a shared variable to the others', async () => {
  const app = await pasted();
  const db = app.lab.service('shop-db');
  const edited = singleManifest(db, (fields) => ({
    ...fields,
    image: 'db:3',
    env: { DB_PASSWORD: '${secrets.shop-db-root-token}', PRICE: '5$' },
  }));
  app.apply(edited, { ifMatch: db.metadata.resourceVersion });
  expect((await app.shown()).compose.split('  db:\n')[1]).toBe(
    '    image: db:3\n    environment:\n      - DB_PASSWORD=${secrets.shop-db-root-token}\n      - PRICE=5$$\n',
  );
  expect(await app.edit(() => ({}))).toEqual([]);
});

test('routes and jobs of forms survive an edit, and a job follows the image and password of its service', async () => {
  const app = await pasted();
  const [web, [own]] = [app.lab.service('shop-web'), app.parts.routes];
  const form = { ...formOfRoute(own!.spec), allow: '10.0.0.0/8' };
  app.apply(routeManifest(form, own!, []), { ifMatch: own!.metadata.resourceVersion });
  app.apply(routeManifest({ ...form, host: 'https://Other.example/', allow: '' }, web, []), {
    ifNoneMatch: true,
  });
  const env = Object.fromEntries(variablesOf(web.spec).map(({ name, value }) => [name, value]));
  const job = { name: 'tidy', base: web, command: ['tidy'], schedule: '@daily', timeZone: '', env };
  app.apply(jobManifest(job, appNamed('shop', app.parts.services)), { ifNoneMatch: true });
  expect(await app.edit(replacing('0022', '0002'))).toEqual(['shop-web updated']);

  await app.edit(() => ({ host: 'new.example', variables: variables('2', 'hunter3') }));
  const { image, secrets, volumes } = app.lab.service('shop-web').spec;
  expect(app.parts.jobs).toMatchObject([{ spec: { image, secrets, volumes, app: 'shop' } }]);
  expect(app.parts.routes.map(({ spec }) => [spec.host, spec.allow])).toEqual([
    ['new.example', ['10.0.0.0/8']],
    ['other.example', undefined],
  ]);
});

test('the form has no host name once its route is deleted', async () => {
  const app = await pasted();
  app.lab.run({ kind: 'route.delete', name: 'shop-example' });
  expect((await app.shown()).host).toBe('');
});

test.each([
  ['a:\r\n  b: 0022 # note\r\n', 'c', 'x', 'a:\r\n  b: 0022 # note\r\n  c: x\r\n'],
  ['a:\r\n  c: 1 # note\r\n  b: 2\r\n', 'c', undefined, 'a:\r\n  b: 2\r\n'],
  ['a:\n  c: |\n    one\n    two\nd: 1\n', 'c', 'no', 'a:\n  c: "no"\nd: 1\n'],
  ['a: { c: 1, b: 2 }', 'c', undefined, 'a: { b: 2 }'],
  ['a: [b=1]', 'c', 'x,y', 'a: [b=1, "c=x,y"]'],
  ['z: 1\n', 'c', 'x', 'z: 1\na: {"c":"x"}\n'],
  ['z: &z { c: 1 }\na: *z\n', 'c', 'x', undefined],
])('in %j, a.%s becomes %j and nothing else changes', (text, key, value, expected) => {
  expect(withEntry(text, ['a', key], value)).toBe(expected);
});
