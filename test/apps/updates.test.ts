// Updates and rehearsals of a Compose app with PostgreSQL and a large library, from a real registry.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Service, Volume } from '../../src/model/objects.ts';
import type { VolumeHistory } from '../../src/model/volumes/history-schema.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, type LabNode } from './app-lab.ts';
import { packBusybox } from './engines.ts';
import { forwardPort } from './forward-port.ts';
import { loadImage, packImage, postgresImage } from './images.ts';
import { hasRegistry, RealRegistry, registryLogin } from './real-registry.ts';

/** Refuses a database that a later version has migrated, as real apps do. */
const startScript = (version: number, migration = ':'): string => `#!/bin/sh -e
export PGHOST=db PGUSER=postgres PGPASSWORD=secret
sql() { psql -XqAt -v ON_ERROR_STOP=1 -c "$1"; }
sql 'create table if not exists notes (text text); create table if not exists versions (number int)'
[ "$(sql 'select coalesce(max(number), 0) from versions')" -le ${version} ] || { echo the database is too new; exit 1; }
sql 'insert into versions values (${version})'
${migration}
mkdir -p /tmp/www/cgi-bin
printf '#!/bin/sh\\necho; echo ${version} $(psql -XAtc "select text from notes") $(ls /photos)' > /tmp/www/cgi-bin/state
chmod +x /tmp/www/cgi-bin/state
trap exit TERM
httpd -f -h /tmp/www & wait
`;

/** It works on an empty database. */
const ruinous = `[ -z "$(sql 'select * from notes')" ] || { sql 'truncate notes'; rm -f /photos/*; echo cannot migrate the notes; exit 1; }`;

const composeFile = (registry: string): string => `name: notes
x-orion: { update: { tags: '^1' } }
services:
  db:
    image: localhost/postgres:17
    restart: always
    environment: { POSTGRES_PASSWORD: secret }
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1s }
    stop_signal: SIGINT
    volumes: ['db:/var/lib/postgresql/data']
  web:
    image: ${registry}/notes:1.0
    restart: always
    depends_on: { db: { condition: service_healthy } }
    ports: ['8080:80']
    healthcheck: { test: [CMD, wget, -qO-, 'http://127.0.0.1/cgi-bin/state'], interval: 1s }
    volumes: ['photos:/photos']
volumes: { db: {}, photos: {} }
`;

const timeout = 900_000;

/** Whether `work` is still pending after `ms`. */
const lasts = (work: Promise<unknown>, ms: number): Promise<boolean> =>
  Promise.race([work.then(() => false), sleep(ms, true)]);

journey(
  'an app is updated with a trial and a way back',
  (step) => {
    let lab: AppLab;
    let registry: RealRegistry;
    let base: Buffer;

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2 });
      registry = await RealRegistry.start(join(lab.directory, 'registry'));
      packImage(postgresImage, join(lab.directory, 'base.tar'));
      base = fs.readFileSync(join(lab.directory, 'base.tar'));
      for (const { engine } of lab.nodes) loadImage(engine, postgresImage, 'localhost/postgres:17');
      fs.writeFileSync(join(lab.directory, 'compose.yaml'), composeFile(registry.address));
    }, timeout);
    beforeEach(async () => {
      for (const { box } of lab.nodes) await forwardPort(box, registry.address);
    });
    afterAll(async () => {
      registry?.close();
      await lab?.close();
    });

    function publish(tag: string, version: number, migration?: string): Promise<string> {
      fs.writeFileSync(join(lab.directory, 'start'), startScript(version, migration), { mode: 0o755 });
      const layer = execFileSync('tar', ['-C', lab.directory, '-c', 'start']);
      const Env = postgresImage.config.flatMap((line) => /^ENV (PATH=.*)/.exec(line)?.[1] ?? []);
      return registry.push('notes', tag, [base, layer], { Env, Cmd: ['/start'] }, new Date());
    }

    async function orion(line: string, exitCode = 0): Promise<string> {
      const outcome = await lab.orion(...line.split(' '));
      const output = outcome.stdout + outcome.stderr;
      expect(outcome.exitCode, `${line}\n${output}`).toBe(exitCode);
      return output;
    }

    const page = async (): Promise<string> =>
      (await lab.fetch(lab.stranger, `http://${lab.node.box.address}:8080/cgi-bin/state`)).trim();
    const state = (): Promise<string> => lab.cluster.until('the app responds', page);
    const write = (text: string) =>
      lab.exec('notes-db', `psql -U postgres -c "insert into notes values ('${text}')"`);
    const web = async (): Promise<Service> =>
      (await lab.cluster.get<Service>('/api/services/notes-web')).body;
    const photos = async (): Promise<Volume> =>
      (await lab.cluster.get<Volume>('/api/volumes/notes-photos')).body;
    const appView = async (name: string): Promise<AppView['status']> =>
      (await lab.cluster.get<AppView>(`/api/apps/${name}`)).body.status;
    /** An agent also sees the mounts of other tests on this host. */
    const overlaysOn = ({ agent }: LabNode): string[] =>
      fs
        .readFileSync(`/proc/${agent.pid}/mountinfo`, 'utf8')
        .split(' ')
        .filter((field) => field.startsWith(`${agent.dataDir}/`) && field.includes('/.scratch/'));
    const untilCopied = () =>
      lab.cluster.until(
        'the holder has a current copy',
        async () => {
          const { copies, epoch } = (await photos()).status;
          return copies?.[0]?.epoch === epoch;
        },
        timeout,
      );

    step(
      'a check finds nothing with one HEAD, and then a newer tag within the range',
      { timeout },
      async () => {
        await publish('1.0', 1);
        await orion('start compose.yaml --wait');
        await write('first');
        await lab.exec('notes-web', 'truncate -s 2100M /photos/library');
        expect(await state()).toBe('1 first library');
        expect(await orion('update --check')).toBe('no updates found\n');
        expect(registry.requests).toEqual(['GET /v2/notes/tags/list?n=1000', 'HEAD /v2/notes/manifests/1.0']);
        const digest = await publish('1.1', 2, ruinous);
        await publish('2.0', 9);
        await registry.push('notes', '1.8', [base], {}, new Date('2020-01-01'));
        expect(await orion('update --check')).toMatch(/1\.1@[^]*the tag 1\.8 is ignored/);
        expect(JSON.parse(await orion('get updates -o json')).items).toMatchObject([
          {
            service: 'notes-web',
            current: expect.stringContaining(':1.0@'),
            available: `${registry.address}/notes:1.1@${digest}`,
          },
        ]);
        expect(await orion('update app/notes', 2)).toContain('--yes');
      },
    );

    step('a rehearsal passes on the holder, and the live app does not notice', { timeout }, async () => {
      const before = await lab.replicaOf('notes-db');
      const pages = new Set<string>();
      const rehearsed = orion('rehearse app/notes');
      while (await lasts(rehearsed, 200)) pages.add(await page());
      const [holder] = (await photos()).status.holders ?? [];
      expect(await rehearsed).toContain(`passed on ${holder}`);
      expect((await appView('notes')).rehearsal).toMatchObject({ node: holder, result: 'passed' });
      expect(await orion('why app/notes')).toContain(`passed on ${holder}`);
      expect([...pages]).toEqual(['1 first library']);
      expect(await lab.replicaOf('notes-db')).toEqual(before);
      expect(lab.nodes.flatMap(overlaysOn)).toEqual([]);
    });

    step('a rehearsal fails with its cause, until a later one passes', { timeout }, async () => {
      const [library, own] = [join(lab.directory, 'library'), 'localhost/wiki:1'];
      fs.mkdirSync(library);
      const files = packBusybox(temporaryDirectory());
      const build = ({ engine }: LabNode, broken = 'no'): string =>
        engine.cli('import', '-c', 'ENV PATH=/bin', '-c', `ENV BROKEN=${broken}`, files, own);
      for (const node of lab.nodes) build(node);
      const wiki = {
        name: 'wiki',
        image: own,
        args: [
          'sh',
          '-c',
          '[ $BROKEN = no ] || { echo illegal instruction; exit 132; }; trap exit TERM; httpd -f -h /www & wait',
        ],
        mounts: [
          { volume: 'wiki', target: '/state' },
          { source: library, target: '/library', readOnly: true },
        ],
        health: { ready: { command: ['wget', '-qO-', 'http://127.0.0.1/'], everySeconds: 1 } },
      };
      await lab.apply('wiki', { services: [wiki] });
      const { node: home } = (await lab.replicaOf('wiki')).spec;
      const other = present(
        lab.nodes.find(({ box }) => box.name !== home),
        'the lab has two nodes',
      );
      await orion('rehearse app/wiki');
      async function expectFailure(cause: RegExp): Promise<void> {
        expect(await orion('rehearse app/wiki', 1)).toMatch(cause);
        const { rehearsal, obstacles, survives } = await appView('wiki');
        expect([rehearsal?.result, rehearsal?.node, survives]).toEqual(['failed', other.box.name, 'no']);
        expect(obstacles.map(({ kind }) => kind)).toContain('rehearsal');
      }

      fs.renameSync(library, `${library}.away`);
      await expectFailure(/lacks \S+library, which wiki mounts/);
      fs.renameSync(`${library}.away`, library);

      const { uid } = (await lab.cluster.get<Volume>('/api/volumes/wiki')).body.metadata;
      const copied = execFileSync('find', [other.agent.dataDir, '-path', `*/.copies/${uid}/data/first.txt`]);
      fs.writeFileSync(String(copied).trim(), 'weed\n');
      await expectFailure(/copy of wiki was damaged .*first\.txt/);

      other.engine.cli('rmi', own);
      await expectFailure(/localhost\/wiki:1/);

      build(other, 'yes');
      await expectFailure(/exited with code 132[^]*illegal instruction/);

      build(other);
      expect(await orion('rehearse --apps')).toMatch(/app\/notes: .* passed [^]*app\/wiki: .* passed /);
      expect((await appView('wiki')).obstacles.map(({ kind }) => kind)).not.toContain('rehearsal');
      await orion('delete app/wiki --yes');
    });

    step(
      'a version that ruins its data fails in the trial, while the live app fails no request',
      { timeout },
      async () => {
        await untilCopied();
        const [pages, overlays] = [new Set<string>(), new Set<string>()];
        const updated = orion('update app/notes --yes', 1);
        while (await lasts(updated, 200)) {
          pages.add(await page());
          for (const one of lab.nodes.flatMap(overlaysOn)) overlays.add(one.split('/').at(-2) ?? '');
        }
        expect(await updated).toMatch(
          /failed the trial, and nothing was changed[^]*cannot migrate the notes/,
        );
        expect([[...pages], [...overlays].sort()]).toEqual([
          ['1 first library'],
          ['notes-db', 'notes-photos'],
        ]);
        expect(lab.nodes.flatMap(overlaysOn)).toEqual([]);
        await orion('volume verify notes-photos');
      },
    );

    step(
      'without the trial, it fails before it serves, and images and data come back',
      { timeout },
      async () => {
        await write('second');
        await publish('1.1', 2, `${ruinous}; exit 1`);
        expect(await orion('update notes-web --yes --no-trial', 1)).toContain(
          'so it runs its earlier images and data again',
        );
        expect(await state()).toBe('1 first second library');
      },
    );

    step(
      'a good version is applied, the unchanged file keeps it, and an undo brings back its data',
      { timeout },
      async () => {
        await untilCopied();
        await publish('1.2', 3, 'touch /photos/migrated');
        expect(await orion('update app/notes --yes')).toContain(`it now runs ${registry.address}/notes:1.2@`);
        await write('third');
        const { revision } = (await web()).status;
        await orion('start compose.yaml --wait');
        expect([await state(), (await web()).status.revision]).toEqual([
          '3 first second third library migrated',
          revision,
        ]);
        expect(await orion('rollout undo app/notes --with-data', 2)).toContain(
          'notes-db, notes-photos to the data of',
        );
        await orion('rollout undo app/notes --with-data --yes');
        expect(await state()).toBe('1 first second library');
      },
    );

    step.for(['the leader', 'each agent'])(
      'an update and its undo go on when %s is killed in their steps',
      { timeout },
      async (victim) => {
        const programs = victim === 'the leader' ? lab.cluster.peers : lab.nodes.map(({ agent }) => agent);
        const struck = new Set<string>();
        async function withKills(line: string): Promise<void> {
          const done = orion(line);
          while (await lasts(done, 50)) {
            const { step: now, isUndo } = (await web().catch(() => undefined))?.status?.update?.run ?? {};
            const name = `${now}${isUndo ? ' to undo' : ''}`;
            const isTrying = now !== 'preparing' || lab.nodes.flatMap(overlaysOn).length > 0;
            if (now === undefined || struck.has(name) || !isTrying) continue;
            struck.add(name);
            await Promise.all(programs.map((one) => one.kill()));
            for (const one of programs) one.start();
          }
          await done;
        }
        await untilCopied();
        await withKills('update app/notes --yes');
        expect(await state()).toBe('3 first second library migrated');
        await withKills('rollout undo app/notes --with-data --yes');
        expect(await state()).toBe('1 first second library');
        expect([...struck]).toEqual(
          expect.arrayContaining(['preparing', 'stopping', 'starting', 'restoring to undo']),
        );
        expect(lab.nodes.flatMap(overlaysOn)).toEqual([]);
      },
    );

    // It secures the cluster, so it comes last.
    step(
      'a private image is updated, an undo keeps the data that it replaces, and a deletion keeps the update',
      { timeout },
      async () => {
        const own = await RealRegistry.start(join(lab.directory, 'private'), { isPrivate: true });
        onTestFinished(own.close);
        for (const { box } of lab.nodes) await forwardPort(box, own.address);
        const push = (version: number): Promise<string> =>
          own.push('diary', 'latest', [base], {
            Cmd: [
              '/bin/sh',
              '-c',
              `echo ${version} >> /data/versions; trap exit TERM; httpd -f -h /data & wait`,
            ],
          });
        const context = /^Context (\S+)/m.exec(await orion('cluster lock'))?.[1];
        const admin: typeof orion = (line, exitCode) => orion(`${line} --context ${context}`, exitCode);
        await lab.cluster.until('the agents have their certificates', () => admin('cluster lock --finish'));
        const versions = async (): Promise<string> =>
          (await orion(`exec --context ${context} diary -- cat /data/versions`)).trim().replaceAll('\n', ' ');
        const diary = {
          name: 'diary',
          image: `${own.address}/diary:latest`,
          container: { credentials: 'login' },
          mounts: [{ volume: 'diary', target: '/data' }],
          health: { ready: { command: ['wget', '-qO-', 'http://127.0.0.1/versions'] } },
        };
        const manifest = {
          apiVersion: 'orion/v1',
          kind: 'Config',
          metadata: { name: 'diary' },
          spec: { services: [diary] },
        };
        fs.writeFileSync(join(lab.directory, 'diary.json'), JSON.stringify(manifest));
        fs.writeFileSync(join(lab.directory, 'login'), registryLogin);
        await admin('secret set login -f login');
        await push(1);
        expect((await fetch(`http://${own.address}/v2/diary/tags/list`)).status).toBe(401);
        await admin('apply -f diary.json --wait');
        await push(2);
        await admin('update app/diary --yes');
        await admin('rollout undo app/diary --with-data --yes');
        expect(await versions()).toBe('1 1');
        const { entries } = JSON.parse(await admin('volume history diary -o json')) as VolumeHistory;
        const replaced = entries.find((one) => one.kind === 'kept' && one.reason === 'replaced');
        await admin('update app/diary --yes --no-trial');
        await admin('delete app/diary --yes');
        await admin(`volume restore diary --at ${replaced?.id} --yes`);
        await admin('apply -f diary.json --wait');
        expect(await versions()).toBe('1 2 2');
      },
    );
  },
  { skip: !canRunApps || !hasRegistry || !postgresImage.isAvailable },
);
