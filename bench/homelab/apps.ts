// Nearly idle Compose apps. Each has a web server with data and a health check. Every second one also has a stand-in for a database,
// which appends a line every 5 s.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { Registry } from '../../test/agent/containers/registry.ts';
import { until } from '../../test/e2e/until.ts';
import { diskPath, type Machine, ownAddress, shell } from './machine.ts';

const registryPort = 5_000;
export const registryAddress = `${ownAddress}:${registryPort}`;
export const image = `${registryAddress}/public/tool:1`;
const patienceMs = 600_000;

interface App {
  readonly name: string;
  readonly port: number;
  readonly hasDatabase: boolean;
  readonly home: Machine;
}

/** The image has only BusyBox, and the file /version. Resolves with its tar file. */
export async function packVersion(directory: string, version: number): Promise<string> {
  await shell(
    `mkdir -p "$1/image/bin"; cd "$1/image"; cp "$(command -v busybox)" bin; echo ${version} > version
    for name in sh cat sleep httpd wget; do ln -sf busybox bin/$name; done
    tar -cf ../image.tar .`,
    directory,
  );
  return join(directory, 'image.tar');
}

/** Serves the image of the apps. */
export async function openRegistry(directory: string): Promise<Registry> {
  const registry = await Registry.open(await packVersion(directory, 0), {}, registryPort, ownAddress);
  registry.asksForLogin = false;
  return registry;
}

function servicesOf({ name, port, hasDatabase }: App): object {
  const service = (directory: string, script: string): object => ({
    image,
    command: [
      'sh',
      '-c',
      `cat /proc/sys/kernel/random/uuid >> /data/${name}-${directory}.starts; trap exit TERM; ${script}`,
    ],
    restart: 'unless-stopped',
    volumes: [`./${directory}:/data`],
  });
  return {
    web: {
      ...service('web', 'httpd -f -p 80 -h /data & wait'),
      ports: [`${port}:80`],
      healthcheck: { test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/'], interval: '30s' },
    },
    ...(hasDatabase && { db: service('db', 'while :; do echo row >> /data/log; sleep 5 & wait; done') }),
  };
}

export class Apps {
  readonly machines: readonly Machine[];
  readonly #apps: readonly App[];

  /** The apps are dealt out to `homes`. */
  constructor(count: number, machines: readonly Machine[], homes = machines) {
    this.machines = machines;
    this.#apps = Array.from({ length: count }, (_, at) => ({
      name: `app${at + 1}`,
      port: 8_101 + at,
      hasDatabase: at % 2 === 1,
      home: present(homes[at % homes.length], 'there are machines'),
    }));
  }

  get containers(): number {
    return this.#apps.length + this.#apps.filter(({ hasDatabase }) => hasDatabase).length;
  }

  /** Writes each project, and runs a command in its directory. Resolves when all containers have started. */
  async deploy(commandOn: (machine: Machine) => readonly string[]): Promise<void> {
    const deployOn = async (machine: Machine): Promise<void> => {
      for (const app of this.#apps.filter(({ home }) => home === machine)) {
        const directory = join(machine.disk, 'stacks', app.name);
        const services = servicesOf(app);
        for (const name of Object.keys(services)) fs.mkdirSync(join(directory, name), { recursive: true });
        fs.writeFileSync(join(directory, 'web/index.html'), app.name);
        fs.writeFileSync(join(directory, 'compose.yaml'), JSON.stringify({ services }, undefined, 2));
        const command = ['env', '-C', join(diskPath, 'stacks', app.name), ...commandOn(machine)];
        // An overloaded host causes elections, during which orion asks its user to retry.
        await until(`${app.name} is deployed`, () => machine.run(...command));
      }
    };
    await Promise.all(this.machines.map(deployOn));
    await this.untilServed();
    await this.untilStarted(1);
  }

  /** Asks each app at `entrance`, or else at its own machine. */
  async untilServed(entrance?: Machine): Promise<void> {
    for (const { name, port, home } of this.#apps) {
      const responds = async (): Promise<boolean> => {
        const options = { headers: { connection: 'close' }, signal: AbortSignal.timeout(1_000) };
        const response = await fetch(`http://${(entrance ?? home).address}:${port}/`, options);
        return (await response.text()) === name;
      };
      await until(`${name} responds`, responds, patienceMs);
    }
  }

  async untilStarted(times: number): Promise<void> {
    const haveStarted = async (): Promise<boolean> =>
      (await this.#startsOfEach()).filter((starts) => starts >= times).length === this.containers;
    await until(`each container has had start number ${times}`, haveStarted, patienceMs);
  }

  /** Of all containers, since they were deployed. */
  async countStarts(): Promise<number> {
    return (await this.#startsOfEach()).reduce((sum, starts) => sum + starts, 0);
  }

  /** Each start leaves an id in the container's volume, which several disks may have. */
  async #startsOfEach(): Promise<readonly number[]> {
    // grep fails if a copy renames a directory meanwhile.
    const search = `grep -rs --include='*.starts' --exclude-dir=docker . "$@" || true`;
    const found = await shell(search, ...this.machines.map(({ disk }) => disk));
    const counts = new Map<string, number>();
    for (const line of new Set(found.match(/.+/g)?.map((one) => basename(one)))) {
      const [container = ''] = line.split(':');
      counts.set(container, (counts.get(container) ?? 0) + 1);
    }
    return [...counts.values()];
  }
}
