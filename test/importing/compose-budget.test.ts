// Small Compose projects whose parts multiply.

import { expect, onTestFinished, test } from 'vitest';
import { projectLimits } from '../../src/importing/compose/load/budget.ts';
import { matchesOf } from '../../src/importing/compose/translate/traefik-rule.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));
const mapOf = (length: number, make: (at: number) => unknown): Record<string, unknown> =>
  Object.fromEntries(times(length, (at) => [`n${at}`, make(at)]));
const servicesOf = (length: number, make: (at: number) => object): object => ({
  services: mapOf(length, (at) => ({ image: 'app:1', ...make(at) })),
});

const long = 'x'.repeat(10_000);
const files = {
  '.env': `LONG=${long}`,
  'long.env': `A=${long}`,
  'many.env': times(500, (at) => `A${at}=`).join('\n'),
  'aliases.yaml': `x-a: &a [${'x,'.repeat(30)}]\nx-b: [${'*a,'.repeat(30)}]`,
};

const importOf = (project: object, others: Readonly<Record<string, string>> = {}): ComposeApp =>
  new ComposeApp(folderWith({ ...files, 'compose.yaml': JSON.stringify(project), ...others }));

const one = servicesOf(1, () => ({}));
const rule = times(50, (at) => `Host(\`h${at}.example\`)`).join(' || ');

type Label = readonly [name: string, value: string];
const labelled = (labels: readonly Label[]): object =>
  servicesOf(1, () => ({
    expose: ['80'],
    labels: labels.map(([name, value]) => `traefik.http.${name}=${value}`),
  }));
const productOf = (length: number): string =>
  `Host(${times(length, (at) => `\`h${at}\``).join()}) && PathPrefix(${times(length, (at) => `\`/${at}\``).join()})`;

test.each<[string, object, Record<string, string>?]>([
  ['variables', servicesOf(1, () => ({ environment: mapOf(50, () => '$LONG') }))],
  ['variables without a value', servicesOf(50, () => ({ environment: ['LONG'] }))],
  ['variables of .env', one, { '.env': `A=${long}\n${'B=$A\n'.repeat(50)}` }],
  ['env files', servicesOf(50, () => ({ env_file: 'long.env' }))],
  [
    'lines of env files',
    servicesOf(1, () => ({ env_file: times(50, (at) => `${'./'.repeat(at)}many.env`) })),
  ],
  ['includes', { ...one, include: times(50, () => 'aliases.yaml') }],
  ['listed files', one, { '.env': `COMPOSE_FILE=compose.yaml${':aliases.yaml'.repeat(50)}` }],
  ['extends', servicesOf(50, (at) => (at === 0 ? { user: long } : { extends: 'n0' }))],
  [
    'volumes_from',
    servicesOf(20, (at) => (at === 0 ? {} : { volumes_from: [`n${at - 1}`, `n${at - 1}:ro`] })),
  ],
  ['comments', { ...servicesOf(50, (at) => ({ volumes: [`n0:/${at}`] })), volumes: { n0: { name: long } } }],
  ['exposed ports', servicesOf(4, () => ({ expose: ['1-512'] }))],
  ['published ports', servicesOf(20, (at) => ({ ports: [`127.0.0.1:${at + 1}00-${at + 1}99:100-199`] }))],
  [
    'shared networks',
    {
      ...servicesOf(150, () => ({ networks: times(25, (at) => `n${at}`) })),
      networks: mapOf(25, () => ({})),
    },
  ],
  [
    'products of rules',
    labelled(times(25, (at) => [`routers.r${at}.rule`, `${productOf(30)} && Method(\`GET\`)`])),
  ],
  [
    'chains of middlewares',
    labelled([
      ...times<Label>(100, (at) => [`routers.r${at}.middlewares`, 'm0']),
      ...times<Label>(200, (at) => [`middlewares.m${at}.chain.middlewares`, `m${at + 1}`]),
    ]),
  ],
  [
    'routes',
    servicesOf(1, () => ({
      expose: ['80'],
      labels: {
        'traefik.enable': 'true',
        'traefik.http.routers.a.rule': rule,
        'traefik.http.routers.a.middlewares': 'b',
        'traefik.http.middlewares.b.headers.customrequestheaders.C': long,
      },
    })),
  ],
])('%s count towards the budget of the project', (_, project, others) => {
  const original = { ...projectLimits };
  onTestFinished(() => void Object.assign(projectLimits, original));
  Object.assign(projectLimits, { valuesMax: 20_000, charsMax: 300_000 });
  expect(importOf(one).names).toHaveLength(1);
  expect(() => importOf(project, others)).toThrow(/the project is too large/);
});

test('a rule with too many combinations is not expanded', () => {
  let built = 0;
  expect(matchesOf(`${productOf(500)} && Host(\`a\`)`, (matches) => (built += matches))).toBeUndefined();
  expect(built).toBeLessThan(2_000);
});

test('the name of a project is limited', () => {
  const folder = folderWith({ 'compose.yaml': JSON.stringify({ ...one, name: long }) });
  expect(() => new ComposeApp(folder, { name: undefined })).toThrow(/name .* 255/);
});

test('the largest app fits, with a large base and a shared env file', () => {
  const base = JSON.stringify(servicesOf(100, () => ({ environment: mapOf(50, String) })));
  const project = servicesOf(100, (at) => ({
    extends: { file: 'base.yaml', service: `n${at}` },
    env_file: 'long.env',
  }));
  expect(importOf(project, { 'base.yaml': base }).names).toHaveLength(100);
});
