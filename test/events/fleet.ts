// Twenty services of all runtimes that this machine has, with the files that they run.
// Every other one is recreated instead of rolled: its replicas run twice only after their node was declared down.

import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RuntimeName } from '../../src/model/services/runtime-names.ts';
import { image } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { echoScript } from '../e2e/services.ts';

const size = 20;

interface Program {
  /** Of its manifest entry. */
  readonly fields: object;
  write(directory: string): void;
}

const script = (file: string, text: string) => (directory: string) =>
  writeFileSync(join(directory, file), text);

const programs: Readonly<Partial<Record<RuntimeName | 'typescript', Program>>> = {
  node: {
    fields: { entry: 'main.mjs', ports: [{ name: 'http' }], build: 'date > built.txt' },
    write: script('main.mjs', echoScript()),
  },
  typescript: {
    fields: { entry: 'main.ts', ports: [{ name: 'http' }] },
    write: script(
      'main.ts',
      `const port: string = process.env.PORT ?? '';\n${echoScript().replace('process.env.PORT', 'port')}`,
    ),
  },
  command: { fields: { command: ['sleep', '1000000'] }, write: () => {} },
  static: {
    fields: { runtime: 'static', ports: [{ name: 'http' }] },
    write: script('index.html', '<h1>hello</h1>'),
  },
  wasm: {
    fields: { entry: 'waiter.wasm' },
    write: (directory) =>
      copyFileSync(join(projectRoot, 'test/agent/wasm/program.wasm'), join(directory, 'waiter.wasm')),
  },
  bun: {
    fields: { runtime: 'bun', entry: 'main.mjs', ports: [{ name: 'http' }] },
    write: script('main.mjs', echoScript()),
  },
  deno: {
    fields: { runtime: 'deno', entry: 'main.mjs', ports: [{ name: 'http' }] },
    write: script('main.mjs', echoScript()),
  },
  container: {
    fields: {
      image,
      command: ['/bin/sh', '-c', 'trap "exit 0" TERM; sleep 1000000 & wait'],
      container: { pull: 'never' },
    },
    write: () => {},
  },
};

export class Fleet {
  readonly names: readonly string[];
  readonly manifestFile: string;
  readonly #directory: string;
  /** Rises with each deployment of a service. */
  readonly #versions = new Map<string, number>();

  /** Writes everything below `folder`. `runtimes`: those of the nodes. */
  constructor(directory: string, runtimes: ReadonlySet<string>) {
    this.#directory = directory;
    this.manifestFile = join(directory, 'orion.yaml');
    const usable = Object.entries(programs).filter(
      ([name]) => runtimes.has(name) || (name === 'typescript' && runtimes.has('node')),
    );
    const services = Array.from({ length: size }, (_, number) => {
      const [kind, program] = usable[number % usable.length] ?? ['', { fields: {}, write: () => {} }];
      const name = `${kind}-${number}`;
      const source = join('services', name);
      mkdirSync(join(directory, source), { recursive: true });
      program.write(join(directory, source));
      return {
        name,
        ...(kind !== 'container' && { source }),
        ...program.fields,
        stop: { graceSeconds: 2 },
        placement: { rebalance: false }, // a settled fleet must keep its replicas
        ...(number % 2 === 1 && { rollout: { strategy: 'recreate' } }),
      };
    });
    this.names = services.map(({ name }) => name);
    const metadata = { name: 'events' };
    writeFileSync(
      this.manifestFile,
      JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata, spec: { services } }),
    );
    for (const name of this.names) this.change(name);
  }

  /** Never two processes of one replica, not even of different revisions. */
  isSole(service: string): boolean {
    return this.names.indexOf(service) % 2 === 1;
  }

  /** The files of `service` are new; the next apply deploys them. */
  change(service: string): void {
    const version = (this.#versions.get(service) ?? 0) + 1;
    this.#versions.set(service, version);
    if (service.startsWith('container')) return;
    writeFileSync(join(this.#directory, 'services', service, 'version.txt'), `${version}\n`);
  }
}
