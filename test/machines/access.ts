// The scenario `access`: a default cluster of two machines and a witness runs one app of each kind, and each app serves a mark. Every
// client tries all addresses, ports, names and files. The marks that it finds must be those of the tables on the security page.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Assignment, Service } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { first, second, third, untilThreeVote } from './fleet.ts';
import { control, hostAddress, quoted } from './machine.ts';
import { installLineIn, releaseFile } from './release-install.ts';
import type { Scenario } from './scenarios.ts';
import { supplyReleaseFiles } from './supplies.ts';
import { importWebImage, manifestOf, serve, webImage, writeFile } from './web-image.ts';

const visitor = '203.0.113.7';
const hosts = ['blog.example.org', 'git.home.arpa'];

/** The marks of each row of the first table, each with the service that has it. */
const targets: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'a published port': { MARK_PUBLISHED: 'shop-web' },
  'a route with a public host': { MARK_PUBLIC: 'blog' },
  'a route with a private host': { MARK_PRIVATE: 'git-web' },
  'a port that a manifest declares': { MARK_DECLARED: 'queue', MARK_PROCESS: 'ledger' },
  'any other port of a container': { MARK_COMPOSE: 'shop-db', MARK_PORTLESS: 'cache' },
  'the secrets and volumes of a process': { MARK_SECRET: 'ledger', MARK_VOLUME: 'ledger' },
};

/** The rows of the table whose first column has this heading. */
function tableOf(heading: string): Record<string, Record<string, string>> {
  const page = readFileSync(join(projectRoot, 'docs/operations/security.md'), 'utf8');
  const table =
    page.split('\n\n').find((block) => block.startsWith(`| ${heading} |`)) ?? assert.fail(heading);
  const plain = table.replaceAll(/\[(.*?)\]\(.*?\)/g, '$1').replaceAll('`', '');
  const [columns = [], , ...rows] = plain.split('\n').map((line) => line.slice(2, -2).split(' | '));
  return Object.fromEntries(
    rows.map(([title, ...cells]) => [
      title,
      Object.fromEntries(cells.map((cell, at) => [columns[at + 1], cell])),
    ]),
  );
}

const container = (text: string): object => ({
  image: webImage,
  env: { TEXT: text },
  container: { pull: 'never' },
});
const composed = (text: string): object => ({ image: webImage, environment: { TEXT: text } });
const program = (script: string): object => ({ path: '/', command: ['sh', '-c', script] });

async function apply(name: string, spec: object): Promise<void> {
  await writeFile(`${name}.json`, manifestOf(name, spec));
  await first.type(`orion apply -f ${name}.json --wait --timeout 3m`);
}

async function start(name: string, services: object): Promise<void> {
  await writeFile(`${name}/compose.yaml`, { services });
  await first.type(`orion start ${name}/compose.yaml`);
}

const list = async <T>(plural: string): Promise<readonly T[]> =>
  (JSON.parse(await first.type(`orion get ${plural} -o json`)) as { items: T[] }).items;

/** A script that prints whatever it gets at these addresses, from every port that listens or is declared, and by every name. */
async function scanOf(addresses: readonly string[], more = ''): Promise<string> {
  const listening = (await first.root('ss -Hltn')).match(/(?<=:)\d+(?= )/g) ?? [];
  const ofReplicas = (await list<Assignment>('assignments')).flatMap(({ status }) =>
    Object.values(status.ports),
  );
  const ports = [...new Set([...listening, ...ofReplicas.map(String), '8080', '8081'])];
  const requests = addresses.flatMap((address) => [
    ...ports.map((port) => `http://${address}:${port}/`),
    ...hosts.map((host) => `--header 'Host: ${host}' http://${address}/`),
  ]);
  return `${requests.map((words) => `busybox timeout 6 busybox wget -qO- ${words} 2>&- &`).join('\n')}\n${more}\nwait`;
}

/** From within a replica, which also knows names, loopback, the addresses of containers, and files. */
async function scanFrom(service: string): Promise<string> {
  const containers = await first.root(
    `podman inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}' $(podman ps -q)`,
  );
  const names = (await list<Service>('services')).map(({ metadata }) => `${metadata.name}.orion`);
  const direct = [...(containers.match(/[\d.]+/g) ?? []), ...names].flatMap((host) =>
    ['', ':8080'].map((port) => `busybox timeout 6 busybox wget -qO- http://${host}${port}/ 2>&- &`),
  );
  const volume = await first.type('orion exec ledger -- printenv ORION_VOLUME_LEDGER');
  const files = `busybox cat ${volume}/rows /proc/[0-9]*/environ 2>&- | busybox grep -aoE 'MARK_(VOLUME|SECRET)'`;
  const script = await scanOf([first.address, second.address, '127.0.0.1'], [...direct, files].join('\n'));
  return first.type(`orion exec ${service} -- sh -c ${quoted(script)}`);
}

const scanFromLan = async (addresses: readonly string[]): Promise<string> =>
  control('lan', 'env', '-u', 'http_proxy', 'sh', '-c', await scanOf(addresses));

/** Like a router's port forward, this keeps the address of the client. */
async function scanFromInternet(): Promise<string> {
  const route = ['10.77.0.0/24', 'dev', 'br0', 'src'];
  await control('lan', 'ip', 'address', 'replace', `${visitor}/32`, 'dev', 'br0');
  await control('lan', 'ip', 'route', 'replace', ...route, visitor);
  const output = await scanFromLan([first.address, second.address]);
  await control('lan', 'ip', 'route', 'replace', ...route, hostAddress);
  return output;
}

/** `yes` if each of the outputs has all marks, and `no` if none has any. */
function cellOf(outputs: readonly string[], marks: readonly string[]): string {
  const found = outputs.map((output) => marks.filter((mark) => output.includes(mark)));
  if (found.flat().length === 0) return 'no';
  return found.every(({ length }) => length === marks.length) ? 'yes' : JSON.stringify(found);
}

const previews = async (): Promise<readonly string[]> =>
  (await list<Assignment>('assignments'))
    .filter((one) => isReady(one) && one.spec.service.includes('feat'))
    .map(({ spec }) => spec.service);

/** Each row of the second table: a command, and what its output has if it was permitted. */
const actions: Readonly<Record<string, readonly [line: string, mark: string]>> = {
  'names and states': ['orion get services', 'ledger'],
  'logs of a program without secrets': ['orion logs worker', 'started'],
  'variables, commands and checks': [
    'orion get services -o json; orion describe worker; orion logs worker',
    'MARK_',
  ],
  'logs of a program with secrets': ['orion logs ledger', 'started'],
  'secrets and volumes of services': ['orion exec ledger -- printenv PASSWORD', 'MARK_SECRET'],
  'directories of a node': [
    'orion apply -f mounter.json --wait && orion exec mounter -- busybox cat /srv/vault',
    'MARK_HOST',
  ],
  tokens: ['orion token ls', 'readonly'],
};

export const access: Scenario = () => ({
  'two machines and a witness are installed with the defaults': async () => {
    await supplyReleaseFiles();
    await control('wipe', '1', '2', '3');
    await control('up', '1', '2', '3');
    await Promise.all([first, second].map(importWebImage));
    await second.type(installLineIn(await first.type(`${releaseFile('run')} cluster init`)));
    await third.type(installLineIn(await first.type('orion cluster invite --witness --install')));
    await untilThreeVote();
    // Apps on one machine have the most ways to each other.
    await first.type(`orion node cordon ${second.name}`);
  },

  'one app of each kind runs, and so does a preview': async () => {
    await start('shop', {
      web: { ...composed('MARK_PUBLISHED'), ports: ['8081:8080'] },
      db: { ...composed('MARK_COMPOSE'), expose: [8_080] },
    });
    await start('git', {
      web: { ...composed('MARK_PRIVATE'), 'x-orion': { host: hosts[1], port: 8_080, tls: 'off' } },
    });
    await start('notes', { web: composed('') });
    const ports = [{ name: 'http', target: 8_080 }];
    await apply('blog', {
      services: [{ name: 'blog', ...container('MARK_PUBLIC'), ports }],
      routes: [{ host: hosts[0], service: 'blog', tls: 'off' }],
    });
    await apply('queue', {
      services: [
        { name: 'queue', ...container('MARK_DECLARED'), ports },
        { name: 'cache', ...container('MARK_PORTLESS') },
      ],
    });
    await first.type('printf MARK_SECRET | orion secret set password -f -');
    const ledger = {
      name: 'ledger',
      ...program(`echo started; echo MARK_VOLUME > $ORION_VOLUME_LEDGER/rows; ${serve}`),
      env: { TEXT: 'MARK_PROCESS', LISTEN: '127.0.0.1:', PASSWORD: '${secrets.password}' },
      ports: [{ name: 'http', port: 8_080 }],
      mounts: [{ volume: 'ledger' }],
    };
    await apply('ledger', { services: [ledger] });
    const worker = {
      name: 'worker',
      ...program('echo started $NOTE; exec sleep 9999'),
      env: { NOTE: 'MARK_NOTE' },
    };
    await apply('worker', { services: [worker] });

    const services = [
      { name: 'site', ...container(''), ports },
      { name: 'site-worker', source: '.', command: ['sleep', '9999'] },
    ];
    await writeFile(
      'site/orion.yaml',
      manifestOf('site', { services, routes: [{ host: 'site.example.org', service: 'site' }] }),
    );
    await first.type(`set -e; cd site; echo site > README; git init -q -b main; git add .
      git -c user.name=Ann -c user.email=ann@example.org commit -qm 'Add the site'; git branch feat`);
    await first.root('systemd-run -q --uid=tester git daemon --export-all --base-path=/home/tester');
    await first.type(`orion git follow site git://${first.address}/site --every 2s --previews feat`);
    await until('the preview runs', async () => {
      assert.equal(
        (await previews()).length,
        services.length,
        await first.type('orion describe repository/site'),
      );
      return true;
    });
  },

  'each app finds its own marks': async () => {
    for (const [mark, service] of Object.values(targets).flatMap((marks) => Object.entries(marks)))
      assert.ok((await scanFrom(service)).includes(mark), `${service} has ${mark}`);
  },

  'each client reaches what the security page says': async () => {
    const scansFrom = async (services: readonly string[]): Promise<readonly string[]> => {
      const outputs = [];
      for (const service of services) outputs.push(await scanFrom(service));
      return outputs;
    };
    const outputs = Object.entries({
      internet: [await scanFromInternet()],
      LAN: [await scanFromLan([first.address]), await scanFromLan([second.address])],
      'another app': await scansFrom(['notes-web', 'worker']),
      'a preview': await scansFrom(await previews()),
      "a witness's address": [await scanFromLan([third.address])],
    });
    const rows = Object.entries(targets).map(([title, marks]) => [
      title,
      Object.fromEntries(outputs.map(([client, found]) => [client, cellOf(found, Object.keys(marks))])),
    ]);
    assert.deepEqual(Object.fromEntries(rows), tableOf('reaches'));
  },

  'each role reads what the security page says': async () => {
    await first.root('echo MARK_HOST > /srv/vault; chmod 600 /srv/vault');
    const mounts = [{ source: '/srv', target: '/srv', readOnly: true }];
    await writeFile(
      'mounter.json',
      manifestOf('mounter', { services: [{ name: 'mounter', ...container(''), mounts }] }),
    );
    const found: Record<string, Record<string, string>> = {};
    for (const role of ['readonly', 'developer', 'admin']) {
      const token = await first.type(`orion token create --role ${role} --name ${role} 2>&-`);
      const login = `export ORION_PEERS=https://${first.address}:6060 ORION_TOKEN=${token}`;
      for (const [title, [line, mark]] of Object.entries(actions)) {
        const { stdout } = await first.attempt(`${login}; ${line}`);
        found[title] = { ...found[title], [role]: cellOf([stdout], [mark]) };
      }
    }
    assert.deepEqual(found, tableOf('reads'));
  },
});
