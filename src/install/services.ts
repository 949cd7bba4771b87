// The peer and the agent of a box as services of systemd, which start at boot.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../lib/errors.ts';
import { agentFolder, type Box, peerFolder } from './box.ts';
import { copyFolder, forServices, isCopy } from './program.ts';
import type { Runner } from './runner.ts';
import type { System } from './system.ts';
import { agentUnit, serviceUser, shutdownUnit, startedUnits, unitsOf } from './units.ts';

export interface ServicesOptions {
  /** Of the box. */
  readonly folder: string;
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
  readonly system: System;
}

const unitPath = (unit: string, { root }: System): string => join(`${root}/etc/systemd/system`, unit);

/** Of the box that runs as services here; undefined if there is none. */
export function folderOfServices(system: System): string | undefined {
  const path = unitPath(agentUnit, system);
  if (!existsSync(path)) return undefined;
  return /^EnvironmentFile=(.+)\/orion\.env$/m.exec(readFileSync(path, 'utf8'))?.[1];
}

/** Throws USAGE for a folder that services cannot use. */
export function assertUsable(folder: string): void {
  if (/^[\w./@+-]+$/.test(folder) && !/^\/(home|root|tmp|run)\//.test(`${folder}/`)) return;
  const message = `services cannot keep data in ${folder}: choose a folder outside of homes, without spaces, with --data-dir`;
  throw new OrionError('USAGE', message);
}

export class Services implements Runner {
  readonly logs = 'see `journalctl -u orion-peer -u orion-agent`';
  readonly #options: ServicesOptions;
  #failure: string | undefined;

  constructor(options: ServicesOptions) {
    this.#options = options;
  }

  async start(box: Box): Promise<void> {
    process.once('SIGINT', () => (this.#failure = 'interrupted'));
    process.umask(0o022); // Services read the files that describe the box.
    const { folder, mainFile, system } = this.#options;
    const program = forServices({ node: process.execPath, mainFile }, system.root + copyFolder);
    this.#makeUser();
    system.run('chown', '-R', `${serviceUser}:${serviceUser}`, peerFolder(folder), agentFolder(folder));
    const systemd = Number(/\d+/.exec(system.run('systemctl', '--version'))?.[0]);
    for (const [name, text] of unitsOf(box, { folder, program, systemd }))
      writeFileSync(this.#pathOf(name), text);
    system.run('systemctl', 'daemon-reload');
    system.run('systemctl', 'enable', ...startedUnits(box));
    system.run('systemctl', 'restart', ...startedUnits(box));
  }

  /** Only a person ends the wait: systemd starts again what ends. */
  failure(): string | undefined {
    return this.#failure;
  }

  /** What `remove` takes away, in words. */
  installed(): readonly string[] {
    const copy = this.#options.system.root + copyFolder;
    return [...this.#units(), ...(isCopy(copy) ? [copy] : [])];
  }

  async remove(): Promise<void> {
    const { system } = this.#options;
    const units = this.#units();
    const started = startedUnits({ role: 'founder' }).filter((name) => units.includes(this.#pathOf(name)));
    if (started.length > 0) system.run('systemctl', 'disable', '--now', ...started);
    for (const path of this.installed()) rmSync(path, { recursive: true, force: true });
    if (units.length > 0) system.run('systemctl', 'daemon-reload');
  }

  /** Once nothing belongs to it. One that somebody else has made stays. Throws INTERNAL while it has processes. */
  removeUser(): void {
    const { folder, system } = this.#options;
    if (!this.#hasUser()) return;
    const [, , , , , home] = system.run('getent', 'passwd', serviceUser).split(':');
    if (home === folder) system.run('userdel', serviceUser);
  }

  #units(): readonly string[] {
    const names = [...startedUnits({ role: 'founder' }), shutdownUnit];
    return names.map((name) => this.#pathOf(name)).filter((path) => existsSync(path));
  }

  #pathOf(unit: string): string {
    return unitPath(unit, this.#options.system);
  }

  #makeUser(): void {
    const { folder, system } = this.#options;
    if (this.#hasUser()) return;
    const place = ['--home-dir', folder, '--shell', '/usr/sbin/nologin'];
    system.run('useradd', '--system', '--user-group', ...place, serviceUser);
  }

  #hasUser(): boolean {
    try {
      this.#options.system.run('id', '-u', serviceUser);
      return true;
    } catch {
      return false;
    }
  }
}
