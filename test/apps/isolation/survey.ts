// Finds out who reaches whom. Every container and machine runs the server of reach.pl, and all record their requests in one file.
// So a datagram counts even if its response is dropped, and so does a connection that succeeded only for a moment.

import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import {
  hostOfService,
  isRoutedAddress,
  routedAddressOf,
} from '../../../src/model/network/service-address.ts';
import { projectRoot } from '../../e2e/program.ts';
import { until } from '../../e2e/until.ts';
import type { Box } from '../../hosts/box.ts';
import type { AppLab } from '../app-lab.ts';
import { loadImage, type TestImage } from '../images.ts';
import { type Contact, type Expectation, machines, namesOf, textOf, ways } from './expectations.ts';
import { type Layout, type Member, serviceOf } from './layout.ts';

const script = join(projectRoot, 'test/apps/isolation/reach.pl');
const port = 7_000;
/** Where the proxy listens for the two ports of a service. */
const proxyPorts = [18_000, 18_001];

const imageName = 'localhost/reach:1';
const image: TestImage = {
  isAvailable: true,
  user: { name: 'reach', id: 999, home: '/tmp' },
  volumes: [],
  programs: { '/usr/local/bin/perl': '/usr/bin/perl' },
  data: [script],
  entry: `exec perl ${script} serve "$1" /survey`,
  config: ['ENV PATH=/usr/local/bin:/bin', `EXPOSE ${port}`, `EXPOSE ${port}/udp`],
};

export interface Container {
  readonly service: string;
  readonly pid: number;
  /** Those that orion has opened for it on its node. */
  readonly nodePorts: readonly number[];
}

export class Survey {
  readonly directory: string;
  readonly #lab: AppLab;

  private constructor(lab: AppLab) {
    this.#lab = lab;
    this.directory = join(lab.directory, 'survey');
  }

  /** The servers on the machines end with the lab. */
  static async start(lab: AppLab): Promise<Survey> {
    const survey = new Survey(lab);
    fs.mkdirSync(survey.directory);
    survey.forget();
    const serve = (box: Box, name: string): Promise<unknown> =>
      box.run('sh', ['-c', 'perl "$@" > reach.log 2>&1 &', 'sh', script, 'serve', name, survey.directory]);
    await serve(lab.stranger, machines.outside);
    for (const { box, engine } of lab.nodes) {
      loadImage(engine, image, imageName);
      await serve(box, machines.node);
    }
    return survey;
  }

  /** The keys of a Compose service that runs the server. */
  readonly serverFor = (member: Member): object => ({
    image: imageName,
    command: [serviceOf(member)],
    volumes: [`${this.directory}:/survey`],
  });

  /** Forgets the requests so far. */
  forget(): void {
    fs.writeFileSync(join(this.directory, 'arrivals'), '');
  }

  /** The requests that have reached a server since `forget`. */
  get arrivals(): readonly Contact[] {
    return contactsIn(fs.readFileSync(join(this.directory, 'arrivals'), 'utf8'));
  }

  /** Probes until all that is required works in one round. Fails as soon as anything else has arrived since `forget`. */
  async expectReach(
    layout: Layout,
    expectation: Expectation,
    list: () => Promise<readonly Container[]>,
  ): Promise<void> {
    await until('the required connections work', async () => {
      const working = new Set((await this.probe(layout, await list())).map(textOf));
      const missing = expectation.required.map(textOf).filter((one) => !working.has(one));
      if (missing.length === 0 || !this.arrivals.every(expectation.permits)) return true;
      throw new Error(`it is not so that\n${missing.join('\n')}`);
    });
    this.expectNoneForbidden(expectation);
  }

  expectNoneForbidden({ permits }: Expectation): void {
    expect([...new Set(this.arrivals.filter((one) => !permits(one)).map(textOf))]).toEqual([]);
  }

  /** Each container tries every way to every server. Resolves with those that have responded. */
  async probe(layout: Layout, containers: readonly Container[]): Promise<readonly Contact[]> {
    const names = layout.flatMap((one) => [...namesOf(one), hostOfService(serviceOf(one))]);
    const probes = [...probesOf(names, [port]), ...this.#probesOfAddresses(containers)];
    const outputs = containers.map(async ({ service, pid }) => {
      const links = linksOf(pid).map((index) => `udp link-${index} ${port}`);
      const command = ['/usr/local/bin/perl', script, 'probe', service, ...probes, ...links];
      const env = { PATH: process.env['PATH'], RES_OPTIONS: 'timeout:1 attempts:1' };
      const args = [`--target=${pid}`, '--net', '--mount', ...command];
      return (await promisify(execFile)('nsenter', args, { env, timeout: 120_000 })).stdout;
    });
    return contactsIn((await Promise.all(outputs)).join(''));
  }

  /** From now on, each container keeps trying the servers that it must not reach, and itself. So do those that replace it. */
  keepProbing(containers: readonly Container[], { permits }: Expectation): void {
    for (const { service: client } of containers) {
      const isForbidden = (server: string): boolean => !permits({ client, server, way: '', protocol: '' });
      const hosts = containers
        .filter(({ service }) => isForbidden(service))
        .flatMap(({ service, pid }) => addressesOf(pid).concat(routedAddressOf(service)));
      // Without the rules of the names, the address of any service is just one of the node.
      if (isForbidden(machines.node)) hosts.push(...this.#machineAddresses, routedAddressOf(client));
      const probes = [...probesOf(hosts, [port, ...proxyPorts]), `udp 127.0.0.1 ${port}`];
      fs.writeFileSync(join(this.directory, `${client}.probes`), probes.join('\n'));
    }
  }

  stopProbing(): void {
    for (const file of fs.readdirSync(this.directory))
      if (file.endsWith('.probes')) fs.rmSync(join(this.directory, file));
  }

  /** Resolves when each of these services has made ten more rounds of `keepProbing`. */
  async untilProbed(services: readonly string[]): Promise<void> {
    const before = this.arrivals.length;
    await until('every container keeps probing', () => {
      const rounds = this.arrivals.slice(before).filter(({ client, server }) => client === server);
      return services.every((service) => rounds.filter(({ client }) => client === service).length >= 10);
    });
  }

  get #machineAddresses(): readonly string[] {
    const { stranger, nodes } = this.#lab;
    return [stranger.address, ...nodes.flatMap(({ box }) => box.pids().slice(0, 1).flatMap(addressesOf))];
  }

  #probesOfAddresses(containers: readonly Container[]): readonly string[] {
    const nodes = this.#lab.nodes.map(({ box }) => box.address);
    const services = containers.map(({ service }) => routedAddressOf(service));
    return [
      ...probesOf([...containers.flatMap(({ pid }) => addressesOf(pid)), ...this.#machineAddresses], [port]),
      ...probesOf(services, [port, ...proxyPorts]),
      ...probesOf(nodes, [...containers.flatMap(({ nodePorts }) => nodePorts), ...proxyPorts]),
    ];
  }
}

const probesOf = (hosts: readonly string[], ports: readonly number[]): string[] =>
  [...new Set(hosts)].flatMap((host) => ports.flatMap((one) => [`tcp ${host} ${one}`, `udp ${host} ${one}`]));

const addressesOf = (pid: number): readonly string[] =>
  (fs.readFileSync(`/proc/${pid}/net/fib_trie`, 'utf8').match(/[\d.]+(?=\s+\/32 host LOCAL)/g) ?? []).filter(
    (address) => !address.startsWith('127.'),
  );

/** The indexes of the interfaces that have an IPv6 link-local address. */
const linksOf = (pid: number): readonly number[] =>
  [...fs.readFileSync(`/proc/${pid}/net/if_inet6`, 'utf8').matchAll(/^fe80\w+ (\w+)/gm)].map(
    ([, index = '']) => Number.parseInt(index, 16),
  );

const contactsIn = (text: string): readonly Contact[] =>
  [...text.matchAll(/^(\S+) (\S+) (\S+) (\S+) (\d+)\n/gm)].map(
    ([, server = '', client = '', protocol = '', host = '', to]) => ({
      client,
      server,
      protocol,
      way: wayOf(host, Number(to)),
    }),
  );

function wayOf(host: string, to: number): string {
  if (host.startsWith('link-')) return ways.linkLocal;
  if (host.endsWith('.orion')) return ways.serviceName;
  if (isRoutedAddress(host)) return ways.serviceAddress;
  if (!/^[\d.]+$/.test(host)) return host;
  return to === port ? ways.address : ways.nodePort;
}
