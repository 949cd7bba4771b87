// `orion why SERVICE|ASSIGNMENT|JOB|URL`: explains a failure or a wait, or how a URL is routed.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import type { Job, Service, Volume } from '../../../model/objects.ts';
import { diagnose, diagnoseJob } from '../../../views/explain/diagnosis.ts';
import { whyJob } from '../../../views/explain/why-job.ts';
import { type WhyUrl, whyUrl } from '../../../views/explain/why-url.ts';
import { whyOf } from '../../../views/explain/why.ts';
import { printable } from '../../../views/text.ts';
import { orApp } from '../../apps.ts';
import { explainIsolation, withIsolation } from '../../isolation.ts';
import { nameOfKind, objectName, parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { renderWhy } from '../../output/why.ts';
import { findObject, objectsNow } from './observe.ts';

export class WhyCommand extends OutputCommand {
  static override paths = [['why']];
  static override usage = {
    category: 'Inspection',
    description: 'Explain the status of an app, service, replica or job, or how a URL is routed.',
    details:
      'Starts with the cause, the last lines of output and the next step. Then it lists the replicas, the requirements that each node does not meet, and the latest warnings. `-o wide` adds the conditions, the requirements that are met, and all events. For an app, it shows each cause once, with the members that wait for it. `orion status` explains the whole cluster.',
    examples: [
      ['Why are there fewer replicas than asked for?', '$0 why hello'],
      ['What is wrong with this one?', '$0 why hello-0-17'],
      ['What is wrong with this app?', '$0 why app/photos'],
      ['Why did the backup not run?', '$0 why job/backup'],
      ['Why does this page return 503?', '$0 why https://shop.example.org/cart'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'SERVICE|app/NAME|ASSIGNMENT|JOB|URL' });

  protected override async run(): Promise<void> {
    if (/^https?:\/\//i.test(this.name)) return this.#explainUrl(urlOf(this.name));
    const client = this.client();
    await orApp(
      client,
      { text: this.name, kinds: ['Service', 'Job'] },
      () => this.#explainObject(),
      async (app) => this.show(...(await (await import('../apps/report.ts')).explainApp(client, app))),
    );
  }

  async #explainObject(): Promise<void> {
    const client = this.client();
    const run = nameOfKind('Run', this.name);
    const jobName =
      run === undefined ? nameOfKind('Job', this.name) : (await client.get('runs', run)).spec.job;
    if (jobName !== undefined) return this.#explainJob(await client.get('jobs', jobName));
    const name = nameIn(this.name);
    const objects = await objectsNow(client, ['Service', 'Assignment', 'Node', 'Event']);
    // Only apps and volumes need the jobs.
    const hasTies = objects.of('Service').some(({ spec }) => (spec.app ?? spec.volumes) !== undefined);
    const jobs = hasTies ? (await client.listAll('jobs')).items : [];
    const facts = {
      services: objects.of('Service'),
      jobs,
      assignments: objects.of('Assignment'),
      nodes: objects.of('Node'),
      events: objects.of('Event'),
      volumes: await this.#volumesOf([...objects.of('Service'), ...jobs]),
      wallMs: Date.now(),
    };
    const object = [...facts.services, ...facts.assignments].find(({ metadata }) => metadata.name === name);
    const why = whyOf(name, facts);
    if (object === undefined || why === undefined) {
      const job = await findObject(client, 'jobs', this.name);
      if (job !== undefined) return this.#explainJob(job);
      throw new OrionError('NOT_FOUND', `There is neither a service nor an assignment "${name}".`);
    }
    const service = object.kind === 'Service' ? name : object.spec.service;
    const isolation = await explainIsolation(client, [service], facts.services);
    const diagnosis = diagnose(object, facts);
    const notes = withIsolation(diagnosis.notes, isolation);
    await this.show(isolation.length === 0 ? why : { ...why, isolation }, {
      table: (value, style) =>
        renderWhy(objectName(object.kind, name), { ...diagnosis, notes }, style, value),
      names: (value) => [objectName(value.kind, value.name)],
    });
  }

  async #explainJob(job: Job): Promise<void> {
    const objects = await objectsNow(this.client(), ['Service', 'Job', 'Run', 'Assignment', 'Node']);
    const facts = {
      services: objects.of('Service'),
      jobs: objects.of('Job'),
      runs: objects.of('Run'),
      volumes: await this.#volumesOf([job, ...objects.of('Service')]),
      assignments: objects.of('Assignment'),
      nodes: objects.of('Node'),
      wallMs: Date.now(),
    };
    const name = objectName('job', job.metadata.name);
    const isolation = await explainIsolation(
      this.client(),
      [serviceNameOf(job.metadata.name)],
      facts.services,
    );
    const diagnosis = diagnoseJob(job, facts);
    const notes = withIsolation(diagnosis.notes, isolation);
    await this.show(
      { ...whyJob(job, facts), ...(isolation.length > 0 && { isolation }) },
      {
        table: (_why, style) => renderWhy(name, { ...diagnosis, notes }, style),
        names: () => [name],
      },
    );
  }

  async #volumesOf(users: readonly (Service | Job)[]): Promise<readonly Volume[]> {
    const hasVolumes = users.some(({ spec }) => spec.volumes !== undefined);
    return hasVolumes ? (await this.client().listAll('volumes')).items : [];
  }

  async #explainUrl(url: URL): Promise<void> {
    const objects = await objectsNow(this.client(), ['Route', 'Service', 'Certificate', 'Node']);
    const why = whyUrl(url, {
      routes: objects.of('Route'),
      services: objects.of('Service'),
      certificates: objects.of('Certificate'),
      nodes: objects.of('Node'),
    });
    await this.show(why, {
      table: renderWhyUrl,
      names: ({ service }) => (service === undefined ? [] : [objectName('service', service)]),
    });
  }
}

/** Throws `USAGE`. */
function urlOf(text: string): URL {
  if (URL.canParse(text)) return new URL(text);
  throw new OrionError(
    'USAGE',
    `"${text}" is not a valid URL: write one such as https://shop.example.org/cart`,
  );
}

function renderWhyUrl({ answer, service, problems }: WhyUrl): string {
  const lines = problems.length === 0 ? ['the cluster knows of no problem with it'] : problems;
  const more = service === undefined ? '' : `\norion why ${service} shows more about the service.\n`;
  return `answered by ${answer}\n${lines.map((line) => `  ${printable(line)}\n`).join('')}${more}`;
}

/** Accepts `service/hello` as well as `hello`. Throws `USAGE` for another kind. */
function nameIn(text: string): string {
  if (!text.includes('/')) return text;
  const { kind, name = '' } = parseTarget(text, undefined);
  if (kind.name === 'Service' || kind.name === 'Assignment') return name;
  const hint = kind.name === 'Volume' ? `: see orion describe ${text}` : '';
  throw new OrionError(
    'USAGE',
    `orion why explains apps, services, assignments and jobs, not a ${kind.singular}${hint}`,
  );
}
