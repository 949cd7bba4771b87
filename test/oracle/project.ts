// Draws a Compose project from a seed, and writes its file. The programs of its containers are in image.ts.

import { present } from '../../src/lib/assert.ts';
import type { Prng } from '../../src/lib/prng.ts';
import { image } from '../apps/engines.ts';

/** By their targets. The directories `data` and `conf`, and the file `app.ini`, are in the project's directory. */
const mounts = {
  '/data': './data:/data',
  '/conf': './conf:/conf:ro',
  '/app.ini': './app.ini:/app.ini',
  '/store': 'store:/store',
  '/state': '/state',
  '/etc/localtime': '/etc/localtime:/etc/localtime:ro',
} as const;
type Target = keyof typeof mounts;

type Condition = 'service_started' | 'service_healthy' | 'service_completed_successfully';

export interface Service {
  readonly name: string;
  /** It exits with status 0 at once. */
  readonly isStep: boolean;
  readonly restart: 'always' | 'unless-stopped' | 'on-failure' | 'no' | 'absent';
  readonly hasCheck: boolean;
  readonly containerName: string | undefined;
  readonly hostname: string | undefined;
  readonly port: { readonly number: number; readonly isLocal: boolean } | undefined;
  readonly networks: readonly string[];
  /** In the network `back`. */
  readonly address: string | undefined;
  readonly dependsOn: Readonly<Record<string, Condition>>;
  readonly targets: readonly Target[];
}

export interface Project {
  readonly name: string;
  /** Of the network `back`. */
  readonly subnet: string | undefined;
  readonly services: readonly Service[];
}

export const pick = <T>(random: Prng, all: readonly T[]): T =>
  present(all[random.int({ from: 0, to: all.length })], 'there is a choice');

/** Projects whose seeds differ by less than 100 share no name, port or subnet. */
export function drawProject(seed: number, random: Prng): Project {
  const [name, slot] = [`p${seed}`, seed % 100];
  const hasBack = random.chance(0.4);
  const prefix = hasBack && random.chance(0.6) ? `10.99.${slot}` : undefined;
  const names = pick(random, [['web'], ['db', 'web'], ['db', 'web'], ['db', 'web'], ['db', 'job', 'web']]);
  const services: Service[] = [];
  for (const [at, own] of names.entries()) {
    const isStep = own === 'job' && random.chance(0.6);
    const networks = hasBack ? pick(random, [['back'], ['back', 'default'], ['default']]) : ['default'];
    const conditionFor = (other: Service): Condition => {
      if (other.isStep) return 'service_completed_successfully';
      return other.hasCheck && random.chance(0.4) ? 'service_healthy' : 'service_started';
    };
    const awaited = services.filter((other) => other.isStep || random.chance(0.7));
    const hasPort = !isStep && random.chance(own === 'web' ? 0.9 : 0.3);
    const isFixed = prefix !== undefined && networks.includes('back') && random.chance(0.6);
    services.push({
      name: own,
      isStep,
      restart: isStep
        ? 'absent'
        : pick(random, ['always', 'unless-stopped', 'unless-stopped', 'on-failure', 'no', 'absent'] as const),
      hasCheck: !isStep && random.chance(own === 'db' ? 0.5 : 0.15),
      containerName: random.chance(0.3) ? `${own}-of-${name}` : undefined,
      hostname: random.chance(0.2) ? `${own}-host` : undefined,
      port: hasPort ? { number: 8_000 + slot * 10 + at, isLocal: random.chance(0.2) } : undefined,
      networks,
      address: isFixed ? `${prefix}.${100 + at}` : undefined,
      dependsOn: Object.fromEntries(awaited.map((other) => [other.name, conditionFor(other)])),
      targets: (Object.keys(mounts) as Target[]).filter((one) => random.chance(one === '/data' ? 0.6 : 0.2)),
    });
  }
  return { name, subnet: prefix && `${prefix}.0/24`, services };
}

/** The check of a service passes while the laptop serves this path. */
export const checkPathOf = (project: Project, service: string): string => `${project.name}-${service}`;

/** `editions`: by service, the value of its variable EDITION. `checksUrl`: the laptop's web server. */
export function fileOf(
  project: Project,
  editions: Readonly<Record<string, number>>,
  checksUrl: string,
): string {
  const definitionOf = (one: Service): object => ({
    image,
    command: one.isStep ? 'true' : 'serve',
    labels: { 'test.project': project.name, 'test.service': one.name },
    environment: { SERVICE: one.name, EDITION: String(editions[one.name] ?? 0) },
    container_name: one.containerName,
    hostname: one.hostname,
    restart: one.restart === 'absent' ? undefined : one.restart,
    ports: one.port && [`${one.port.isLocal ? '127.0.0.1:' : ''}${one.port.number}:80`],
    networks: Object.fromEntries(
      one.networks.map((name) => [name, { ipv4_address: name === 'back' ? one.address : undefined }]),
    ),
    depends_on: Object.fromEntries(
      Object.entries(one.dependsOn).map(([name, condition]) => [name, { condition }]),
    ),
    volumes: one.targets.map((target) => mounts[target]),
    healthcheck: one.hasCheck
      ? {
          test: ['CMD', 'wget', '-qO-', `${checksUrl}/${checkPathOf(project, one.name)}`],
          interval: '5s',
          retries: 2,
        }
      : undefined,
  });
  const back = { ipam: project.subnet && { config: [{ subnet: project.subnet }] } };
  return JSON.stringify({
    services: Object.fromEntries(project.services.map((one) => [one.name, definitionOf(one)])),
    networks: project.services.some((one) => one.networks.includes('back')) ? { back } : undefined,
    volumes: project.services.some((one) => one.targets.includes('/store')) ? { store: {} } : undefined,
  });
}
