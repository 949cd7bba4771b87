// The two ways in which an app runs: as a project of Docker Compose on one machine, and under orion.

import { type Machine, quoted } from '../machines/machine.ts';
import type { RealApp, Site } from './app.ts';

/** The app's directory in the home of a machine's user. */
export class ComposeProject implements Site {
  readonly address: string;
  readonly #machine: Machine;
  readonly #name: string;

  constructor(machine: Machine, { name }: Pick<RealApp, 'name'>) {
    this.address = machine.address;
    this.#machine = machine;
    this.#name = name;
  }

  /** Replaces the directory by one without data. */
  async create(): Promise<void> {
    await this.#machine.root(`cd /home/tester; rm -rf ${this.#name}
      cp -R /share/projects/${this.#name} .; chown -R tester: ${this.#name}`);
  }

  compose(words: string): Promise<string> {
    return this.#machine.root(`cd /home/tester/${this.#name}; /share/docker-compose ${words}`);
  }

  exec(service: string, script: string): Promise<string> {
    return this.compose(`exec -T ${service} sh -ec ${quoted(script)}`);
  }
}

/** Reaches the app through `machine`, wherever it runs. */
export const orionSite = (machine: Machine, { name }: RealApp): Site => ({
  address: machine.address,
  exec: (service, script) => machine.type(`orion exec ${name}-${service} -- sh -ec ${quoted(script)}`),
});

/** Reaches a web app under its host name, through the proxy at the site's address. */
export const proxied = (site: Site, { host }: RealApp): Site => ({
  address: site.address,
  host,
  exec: (service, script) => site.exec(service, script),
});
