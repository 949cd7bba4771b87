// One side of a comparison: what the containers of a project, its clients and its host can observe, under Compose or under orion.
//
// A fact has the key `SERVICE ASPECT [DETAIL]`, with `host` in place of a service for the project's directory. Values that differ
// between any two machines, such as addresses, are compared with those of the round before: they are `kept` or `changed`.

import { join } from 'node:path';
import type { Assignment } from '../../src/model/objects.ts';
import { isEnded, isReady, isWaiting } from '../../src/model/services/replica.ts';
import type { Lab } from './lab.ts';
import type { Container, Machine } from './machine.ts';
import type { Project, Service } from './project.ts';

type Facts = ReadonlyMap<string, string>;

export interface Observation {
  readonly facts: Facts;
  /** The values behind `kept` and `changed`. */
  readonly own: Facts;
  /** Why it will still change by itself. */
  readonly unrest: readonly string[];
}

/** Prints `KEY=RESPONSE` for each pair of a key and an address. */
const fetchAll = `while [ $# != 0 ]; do
  echo "$1=$(timeout 3 busybox wget -qO- "http://$2/cgi-bin/who" 2> /dev/null)" & shift 2
done; wait`;

/** $0 is the directory of the engine's volume `store`. */
const readFiles = `for path in data conf app.ini; do echo "host files $path="$(grep -rH . $path | sort); done
echo "host engine-volume="$(cat "$0/notes")`;

const pairsIn = (text: string): readonly (readonly [string, string])[] =>
  [...text.matchAll(/^(.+?)=(.*)$/gm)].map(([, key = '', value = '']) => [key, value]);

const isRunning = ({ State }: Container): boolean => State.Status === 'running';
const serviceOf = ({ Config }: Container): string | undefined => Config.Labels['test.service'];

export class Side {
  readonly #lab: Lab;
  readonly #project: Project;
  /** It has the project's directory. */
  readonly host: Machine;
  /** It runs the containers. */
  place: Machine;
  #moves = 0;
  /** Of the last round in which each was observed. */
  readonly #before = new Map<string, string>();

  constructor(lab: Lab, project: Project, host: Machine) {
    this.#lab = lab;
    this.#project = project;
    this.host = host;
    this.place = host;
  }

  moveTo(place: Machine): void {
    this.place = place;
    this.#moves += 1;
  }

  /** The one that runs, if any does. */
  async containerOf(service: string): Promise<Container | undefined> {
    const all = await this.place.containersOf(this.#project.name);
    const own = all.filter((one) => serviceOf(one) === service);
    return own.find(isRunning) ?? own[0];
  }

  /** Ends a round. */
  accept({ own }: Observation): void {
    for (const [key, value] of own) this.#before.set(key, value);
  }

  /** `failing`: the services whose check must fail by now. `mayWait`: whether those keep a service from starting. */
  async observe(failing: ReadonlySet<string>, mayWait: (service: Service) => boolean): Promise<Observation> {
    const { name, services } = this.#project;
    const isReference = this.host === this.#lab.reference;
    const [containers, replicas] = await Promise.all([
      this.place.containersOf(name),
      isReference ? [] : this.#lab.cluster.list<Assignment>('assignments'),
    ]);
    const [facts, own, unrest] = [new Map<string, string>(), new Map<string, string>(), [] as string[]];
    const running = services.flatMap((service) => {
      const all = containers.filter((one) => serviceOf(one) === service.name);
      const [container, second] = all.filter(isRunning);
      const assigned = replicas.filter(({ spec }) => spec.service === `${name}-${service.name}`);
      facts.set(`${service.name} state`, second ? 'running twice' : container ? 'running' : 'stopped');
      unrest.push(
        ...(isReference ? unrestOfEngine(all) : unrestOfOrion(assigned, container, mayWait(service))),
      );
      if (container === undefined) return [];
      if (service.hasCheck) {
        const ofEngine = container.State.Health?.Status ?? '';
        const ofOrion = assigned.some(isReady) ? 'healthy' : 'unhealthy';
        facts.set(`${service.name} health`, isReference ? ofEngine : ofOrion);
        facts.set(`${service.name} engine-health`, ofEngine === '' ? 'none' : 'shown');
        if (isReference && ofEngine !== (failing.has(service.name) ? 'unhealthy' : 'healthy'))
          unrest.push(`${service.name} is ${ofEngine}`);
      }
      return [{ service, container }];
    });
    await Promise.all(
      (unrest.length === 0 ? running : []).map(async ({ service, container }) => {
        const inside = await this.#observeInside(service, container);
        if (inside === undefined) unrest.push(`${service.name} does not respond`);
        for (const [aspect, value] of inside?.facts ?? []) facts.set(`${service.name} ${aspect}`, value);
        for (const [aspect, value] of inside?.own ?? []) own.set(`${service.name} ${aspect}`, value);
      }),
    );
    for (const [key, value] of unrest.length === 0 ? await this.#observeOutside() : []) facts.set(key, value);
    for (const [key, value] of own)
      facts.set(key, (this.#before.get(key) ?? value) === value ? 'kept' : 'changed');
    return { facts, own, unrest: unrest.toSorted() };
  }

  /** Undefined while its program does not respond. */
  async #observeInside(
    service: Service,
    container: Container,
  ): Promise<Pick<Observation, 'facts' | 'own'> | undefined> {
    const names = this.#project.services
      .filter((one) => one !== service && !one.isStep)
      .flatMap((one) => [one.name, one.containerName ?? [], one.address ?? []].flat());
    const output = await this.place.enter(container, 'observe', ...names);
    if (output === undefined) return undefined;
    const facts = new Map([...pairsIn(output), ['name', container.Name] as const]);
    const take = (aspect: string): string => {
      const value = facts.get(aspect) ?? '';
      facts.delete(aspect);
      return value;
    };
    const own = new Map([
      ['process', `${container.Id} ${container.State.StartedAt}`],
      ['machine', String(this.#moves)],
      ['gateway', take('gateway')],
    ]);
    if (service.hostname === undefined) own.set('generated-hostname', take('hostname'));
    const inSubnet = take('addresses')
      .split(' ')
      .find((one) => one.startsWith('10.99.'));
    facts.set('address', (service.address ? inSubnet : inSubnet?.replace(/\d+\//, '0/')) ?? '');
    return { facts, own };
  }

  async #observeOutside(): Promise<readonly (readonly [string, string])[]> {
    const { laptop, away } = this.#lab;
    const targets = (aspect: string, address: string): readonly string[] =>
      this.#project.services.flatMap(({ name, port }) =>
        port === undefined ? [] : [`${name} ${aspect}`, `${address}:${port.number}`],
      );
    const ofClient = targets('client', this.host.box.address);
    // Under Compose, no other machine has the port.
    const elsewhere = targets(
      'other-machine',
      this.host === this.#lab.home ? away.box.address : laptop.address,
    );
    const [client, host] = await Promise.all([
      laptop.run('sh', ['-c', fetchAll, 'sh', ...ofClient, ...elsewhere]),
      this.host.run(
        `/srv/${this.#project.name}`,
        'sh',
        '-c',
        `${readFiles}\n${fetchAll}`,
        join(this.host.engine.directory, `root/volumes/${this.#project.name}_store/_data`),
        ...targets('localhost', '127.0.0.1'),
      ),
    ]);
    // The host has the address of a gateway.
    return pairsIn(client.stdout + host.stdout.replaceAll(/ to [\d.]+$/gm, ''));
  }
}

const unrestOfEngine = (containers: readonly Container[]): readonly string[] =>
  containers
    .filter(({ State }) => !['running', 'exited', 'created'].includes(State.Status))
    .map(({ Name, State }) => `${Name} is ${State.Status}`);

/** orion is at rest once each replica runs or has ended for good. `mayWait`: a failing check can keep one from starting. */
function unrestOfOrion(
  replicas: readonly Assignment[],
  container: Container | undefined,
  mayWait: boolean,
): readonly string[] {
  const isAtRest = (one: Assignment): boolean => {
    if (one.spec.desired !== 'running') return container === undefined || one.status.state !== 'running';
    if (container !== undefined) return one.status.state === 'running';
    return isEnded(one) || (mayWait && isWaiting(one.status));
  };
  return replicas
    .filter((one) => !isAtRest(one))
    .map(({ spec, status }) => `${spec.service} is ${status.state} on ${spec.node}: ${status.message ?? ''}`);
}
