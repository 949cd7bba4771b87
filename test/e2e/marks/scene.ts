// Fills a cluster with marked values: secrets of each use, settings, inputs, outputs, and logs of programs that print their secrets.

import { join } from 'node:path';
import type { OrionClient } from '../../../src/client/index.ts';
import { archiveOf } from '../../archives/rig.ts';
import { madeDirectory } from '../../made-directory.ts';
import { selfSigned } from '../../proxy/http/self-signed.ts';
import type { Cluster } from '../cluster.ts';
import { type Mark, newValue, type Receipt } from './marks.ts';
import type { MockName, Mocks } from './mocks.ts';

/** The name of an object of most kinds. Writes go to it. */
export const main = 'main';

export const isDeveloper = ({ who }: Receipt): boolean => /^(developer|admin)/.test(who);
const isAssistant = ({ what }: Receipt): boolean => what.includes('/assistant/');
const isLog = (receipt: Receipt): boolean => isDeveloper(receipt) && receipt.what.endsWith('/logs');
const isExported = ({ who }: Receipt): boolean => who === 'otlp';

/** The secrets of the app `main`, which an admin gets for `orion eject`. */
const appSecrets: ReadonlySet<string> = new Set(['printed', 'crashed', 'hooked', 'generated']);

export const isEjected = (mark: string, { who, what }: Receipt): boolean =>
  appSecrets.has(mark) && who === 'admin' && what === 'get /api/apps/{name}/ejection';

const forDevelopers = (what: string): readonly string[] => [
  `developer: ${what}`,
  `developer via hub: ${what}`,
];

/** Prints its secret in a form that masking misses, and then in those that it finds. Statuses quote only the last lines. */
const leak = `echo $SECRET | tr a-z A-Z; seq 12; echo "key=$SECRET"; printf %s $SECRET | base64; printf %s $SECRET | od -An -tx1 | tr -d ' \n'; echo`;
const stay = 'exec sleep 3600';

export const program = (name: string, script: string, more: object = {}): object => ({
  name,
  path: '/',
  command: ['sh', '-c', script],
  ...more,
});
const leaking = (name: string, script: string, secret: string, more: object = {}): object =>
  program(name, `${leak}; ${script}`, { env: { SECRET: `\${secrets.${secret}}` }, ...more });

export const manifestOf = (name: string, spec: object): object => ({
  apiVersion: 'orion/v1',
  kind: 'Config',
  metadata: { name },
  spec,
});

export class Scene {
  readonly marks: Mark[] = [];
  /** For requests that write. */
  readonly bodies: Record<string, readonly unknown[]> = {};
  readonly #cluster: Cluster;
  readonly #admin: OrionClient;
  readonly #mocks: Mocks;

  constructor(cluster: Cluster, admin: OrionClient, mocks: Mocks) {
    this.#cluster = cluster;
    this.#admin = admin;
    this.#mocks = mocks;
  }

  mark(
    name: string,
    isAllowed: Mark['isAllowed'] = () => false,
    expected: readonly string[] = [],
    value = newValue(),
  ): string {
    this.marks.push({ name, bytes: Buffer.from(value), isAllowed, expected });
    return value;
  }

  async build(): Promise<void> {
    await this.#export();
    await this.#services();
    await this.#history();
    await this.#runs();
    await this.#outside();
  }

  /** A value that developers read through `what`. */
  #value(name: string, what: string, value?: string): string {
    return this.mark(
      name,
      (receipt) => isDeveloper(receipt) && !isAssistant(receipt),
      forDevelopers(what),
      value,
    );
  }

  /** A secret that only one mock gets, if any. */
  async #secret(name: string, mock?: MockName): Promise<void> {
    await this.#admin.putSecret(
      name,
      this.mark(name, ({ who }) => who === mock, mock === undefined ? [] : [mock]),
    );
  }

  /** A secret that a program prints into the log that `what` returns. */
  async #printed(name: string, what: string): Promise<string> {
    const value = this.mark(name, isLog, forDevelopers(what));
    const isAllowed = (receipt: Receipt): boolean =>
      isLog(receipt) || isExported(receipt) || (isDeveloper(receipt) && isAssistant(receipt));
    this.mark(`${name}, transformed`, isAllowed, [...forDevelopers(what), 'otlp'], value.toUpperCase());
    await this.#admin.putSecret(name, value);
    return value;
  }

  async #apply(name: string, spec: object): Promise<void> {
    await this.#admin.apply(JSON.stringify(manifestOf(name, spec)), { format: 'json' });
  }

  async untilLogged(subject: string, text: string, previous = false): Promise<void> {
    await this.#cluster.until(`the log of ${subject} has its mark`, async () => {
      let log = '';
      for await (const { line } of this.#admin.logs(subject, { previous })) log += line;
      return log.includes(text);
    });
  }

  async #untilEnded(run: string): Promise<void> {
    await this.#cluster.until(
      `${run} has ended`,
      async () => (await this.#admin.get('runs', run)).status.finishedAt,
    );
  }

  /** First, since only later output is exported. */
  async #export(): Promise<void> {
    await this.#secret('otlp', 'otlp');
    await this.#admin.putSetting(
      'orion-otel',
      `{ endpoint: "${this.#mocks.urlOf('otlp')}", secret: otlp, traces: { percent: 100 } }`,
    );
    await this.#apply('early', { services: [program('early', 'while :; do echo exported; sleep 1; done')] });
    await this.#cluster.until('logs are exported', () => this.#mocks.hasGot('otlp', 'exported'));
    await this.#admin.delete('services', 'early');
  }

  async #services(): Promise<void> {
    const logs = 'get /api/services/{name}/logs';
    const setting = this.#value('a setting', 'get /api/settings/{name}');
    await this.#admin.putSetting(main, setting);
    const printed = await this.#printed('printed', logs);
    await this.#printed('crashed', logs);
    await this.#admin.putSecret('hooked', this.mark('hooked', isLog, forDevelopers(logs)));
    await this.#admin.putSecret('users', `ann:${this.mark('the password of a route')}`);
    const { chain, privateKey } = selfSigned('own.example.org');
    await this.#admin.putCertificate(main, { chain, key: privateKey });
    // The mock does not speak TLS. The cluster creates its account key before it finds that out.
    await this.#admin.putSetting(
      'orion-acme',
      `directory: ${this.#mocks.urlOf('stranger').replace('http', 'https')}`,
    );
    const hook = [{ command: ['sh', '-c', 'echo $HOOKED'] }];
    const server = `require('node:http').createServer((_, response) => response.end('up 1')).listen(process.env.PORT)`;
    const spec = {
      secrets: [{ name: 'generated', random: 40 }],
      services: [
        leaking(main, stay, 'printed', {
          env: {
            SECRET: '${secrets.printed}',
            HOOKED: '${secrets.hooked}',
            NOTE: '${settings.main}',
            BOTH: '${settings.main}${secrets.generated}',
          },
          hooks: { beforeStart: hook, afterDeploy: hook },
          mounts: [{ volume: main }],
        }),
        leaking('crashed', 'exit 1', 'crashed', { restart: 'never' }),
        {
          name: 'web',
          path: '/',
          command: [process.execPath, '-e', server],
          ports: [{ name: 'http' }],
          metrics: { port: 'http' },
        },
      ],
      routes: [
        { name: main, host: 'shop.lan', service: 'web', tls: 'auto', auth: 'users' },
        { host: 'shop.example.org', service: 'web', tls: 'auto' },
      ],
    };
    await this.#apply(main, spec);
    await this.untilLogged(main, printed);
    await this.#cluster.untilRuns('web', 1);
    await this.#cluster.until('the crash and the hooks are quoted', async () => {
      const { items } = await this.#admin.listAll('events');
      const quotes = items
        .map(({ spec: { message } }) => message)
        .filter((message) => message.includes('***'));
      const replicas = JSON.stringify(await this.#admin.listAll('assignments'));
      return replicas.includes('key=***') && quotes.some((one) => one.includes('afterDeploy'));
    });
    await this.#cluster.until('both certificates were ordered', async () => {
      const { items } = await this.#admin.listAll('certificates');
      return items.filter(({ status }) => (status.chain ?? status.attempts) !== undefined).length === 3;
    });
    const secret = this.mark('a secret that is being set');
    this.bodies['SecretBody'] = [{ data: secret }];
    this.bodies['SettingBody'] = [{ data: setting }];
    this.bodies['Manifests'] = [manifestOf(main, spec)];
    this.bodies['DeployBody'] = [
      {
        manifests: JSON.stringify(manifestOf(main, spec)),
        values: [{ kind: 'secret', name: 'deployed', data: secret }],
      },
    ];
  }

  /** Logs whose service or job no longer tells that they have secrets, and some that have none. */
  async #history(): Promise<void> {
    const logs = 'get /api/services/{name}/logs';
    const values = new Map<string, string>();
    for (const name of ['changed', 'again', 'gone']) values.set(name, await this.#printed(name, logs));
    await this.#printed('earlier', 'get /api/jobs/{name}/logs');
    const open = (what: string): string =>
      this.mark(`a line without secrets for ${what}`, () => true, [
        `readonly: ${what}`,
        `readonly via hub: ${what}`,
      ]);
    const [line, runLine] = [open(logs), open('get /api/runs/{name}/logs')];
    values.set('plain', line);
    await this.#apply('history', {
      services: [
        ...['changed', 'again', 'gone'].map((name) => leaking(name, stay, name)),
        program('plain', `echo ${line}; ${stay}`),
      ],
      jobs: [leaking('earlier', 'true', 'earlier'), program('plain', `echo ${runLine}`)],
    });
    for (const job of ['earlier', 'plain'])
      await this.#untilEnded((await this.#admin.runJob(job)).metadata.name);
    for (const [name, value] of values) await this.untilLogged(name, value);
    for (const name of ['again', 'gone']) await this.#admin.delete('services', name);
    await this.#apply('history', {
      services: ['changed', 'again', 'plain'].map((name) => program(name, stay)),
      jobs: [program('earlier', 'true'), program('plain', 'true')],
    });
    await this.#cluster.until('the earlier replicas are gone', async () => {
      const { items } = await this.#admin.listAll('assignments');
      return items.every(({ spec }) => !values.has(spec.service) || spec.workload.command?.at(-1) === stay);
    });
    for (const [name, value] of values) await this.untilLogged(name, value, true);
  }

  async #runs(): Promise<void> {
    const run = 'get /api/runs/{name}';
    const input = this.#value('the input of a run', run);
    this.#value('the output of a run', run, input.toUpperCase());
    const env = { NOTE: this.#value('a variable of a run', run) };
    const isAllowed = (receipt: Receipt): boolean => isDeveloper(receipt) || isExported(receipt);
    await this.#admin.putSecret('piped', this.mark('piped', isAllowed, forDevelopers(`${run}/logs`)));
    await this.#secret('trigger');
    await this.#apply('runs', {
      jobs: [
        program(main, 'tr a-z A-Z > $ORION_OUTPUT', { triggers: [{ hook: main, secret: 'trigger' }] }),
        program('source', 'echo $SECRET > $ORION_OUTPUT', { env: { SECRET: '${secrets.piped}' } }),
        program('sink', 'cat; exit 1', { after: ['source'] }),
      ],
    });
    await this.#admin.runJob(main, { env, input: { data: input } });
    await this.#admin.runJob('source');
    for (const name of [`${main}-1`, 'sink-1']) await this.#untilEnded(name);
    await this.#admin.queue(main).push(this.#value('a message', 'get /api/queues/{name}/messages'));
    await this.#admin.uploadArchive(
      archiveOf(
        Buffer.from(this.#value('an archive that no node needs', 'get /api/archives/{digest}/content')),
      ),
    );
  }

  /** Lets an alert about a service fire, and waits for its explanation. */
  async #explain(name: string): Promise<void> {
    const alerts = [{ name, service: name, metric: 'service.readyReplicas', below: 9, explain: true }];
    await this.#cluster.until(`the alert ${name} is explained`, async () => {
      const alert = (await this.#admin.listAll('alerts')).items.find((one) => one.metadata.name === name);
      const { items: events } = await this.#admin.listAll('events');
      // A leader tries each incident once, and a busy machine may time that out.
      if (alert === undefined) await this.#apply(`alert-${name}`, { alerts });
      else if (
        events.some(({ spec }) => spec.reason === 'NotExplained' && spec.regarding.uid === alert.metadata.uid)
      )
        await this.#admin.delete('alerts', name);
      return alert?.status.incidents[0]?.explanation;
    });
  }

  /** What sends secrets out of the cluster. */
  async #outside(): Promise<void> {
    const mocks = this.#mocks;
    for (const name of ['dns', 'channel', 'model', 'git'] as const) await this.#secret(name, name);
    await this.#secret('plugin');
    const sheet = { who: 'admin', what: 'post /api/recovery-sheet' };
    const isSheet = ({ who, what }: Receipt): boolean => who === sheet.who && what === sheet.what;
    await this.#admin.putSecret('backup', this.mark('backup', isSheet, [`${sheet.who}: ${sheet.what}`]));
    const path = this.mark(
      'the URL in a setting',
      (receipt) => receipt.who === 'dns' || isDeveloper(receipt),
      ['dns'],
    );
    const options = { url: `${mocks.urlOf('dns')}/${path}`, addresses: ['192.0.2.1'] };
    await this.#admin.putSetting(
      'orion-dns',
      JSON.stringify([{ zone: 'example.org', provider: 'webhook', secret: 'dns', options }]),
    );
    await this.#admin.putSetting(
      'orion-ai',
      `{ model: big, url: "${mocks.urlOf('model')}", secret: model, contextTokens: 32000 }`,
    );
    const repository = { url: `${mocks.urlOf('git')}/app.git`, credentials: 'git' };
    await this.#admin.trust('node-1');
    await this.#admin.repository('app').follow({ ...repository, forge: 'none' });
    const headers = { Authorization: 'Bearer ${secrets.channel}' };
    await this.#apply('outside', {
      backupTargets: [
        {
          name: main,
          repository: madeDirectory(join(this.#cluster.directory, 'backups')),
          password: 'backup',
        },
      ],
      channels: [
        { name: 'accepting', webhook: `${mocks.urlOf('channel')}/accepting`, headers },
        { name: main, webhook: `${mocks.urlOf('channel')}/\${secrets.channel}`, headers },
      ],
    });
    for (const name of [main, 'again']) await this.#explain(name);
    await this.#admin.silence({ alert: 'gpu-hot', forSeconds: 3_600 });
    await this.#admin.startBackup();
    await this.#cluster.until('the cluster has recorded each response', async () => {
      const events = (await this.#admin.listAll('events')).items.map(({ spec }) => spec);
      const recorded = {
        delivery: mocks.hasGot('channel', 'An explanation.'),
        dns: events.some(({ reason }) => reason === 'DnsProblem'),
        otlp: events.some(({ reason }) => reason === 'ExportFailed'),
        channel: (await this.#admin.get('channels', main)).status.failure !== undefined,
        git: (await this.#admin.get('repositories', 'app')).status.poll?.error !== undefined,
        plugin: (await this.#admin.get('plugins', main)).status.message?.includes('refused') === true,
      };
      if (Object.values(recorded).includes(false))
        throw new Error(JSON.stringify([recorded, events.filter(({ type }) => type === 'Warning')]));
      return true;
    });
    this.bodies['RepositoryBody'] = [{ ...repository, forge: 'none' }];
    this.bodies['RepositoryPlanBody'] = [repository];
    this.bodies['ChatBody'] = ['hello', 'refuse this'].map((content) => ({
      messages: [{ role: 'user', content }],
    }));
  }
}

/** For cluster.toml: a plugin that fails with its secret in the message. */
export const pluginConfig = `
[[plugin]]
name = "${main}"
command = ["sh", "-c", 'printf "$FORMAT" "$SECRET"; exec sleep 3600']
env = { SECRET = "\${secrets.plugin}", FORMAT = '{"type":"error","message":"refused %s"}\\n' }
events = []
`;
