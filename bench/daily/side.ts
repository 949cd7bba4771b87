// The machines of one side of the daily benchmark, under Compose or under one build of orion. The first runs the app, and the second has
// its copy. The third has the backups on its disk, and with `--remote` it is the owner's computer.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { quote } from '../../src/lib/shell.ts';
import { projectRoot } from '../../test/e2e/program.ts';
import { programs } from '../../test/machines/engines.ts';
import type { Build } from '../../test/released/build.ts';
import { Apps, image } from '../homelab/apps.ts';
import { diskPath, type Machine } from '../homelab/machine.ts';
import { installOrion, orionOn, restartOrion } from '../homelab/orion.ts';
import { enginePort, engines } from './engines.ts';
import type { Row } from './rows.ts';
import type { Setting } from './setting.ts';

const sources = join(projectRoot, 'bench/daily');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const MiB = 1_024 ** 2;

export interface Sample {
  readonly ms: number;
  readonly cpuMs: number;
  /** Of the work that was done. */
  readonly share: number;
}

/** Bash on `machine` reads it first. */
export const profileOf = ({ directory }: Machine): string => join(directory, 'profile');

export class Side {
  readonly name: string;
  readonly machines: readonly Machine[];
  readonly #home: Machine;
  readonly #other: Machine;
  readonly #third: Machine;
  readonly #setting: Setting;
  /** Undefined under Compose. */
  readonly #build: Build | undefined;

  constructor(name: string, machines: readonly Machine[], setting: Setting, build?: Build) {
    const at = (index: number): Machine => present(machines[index], 'a side has three machines');
    [this.#home, this.#other, this.#third] = [at(0), at(1), at(2)];
    this.name = name;
    this.machines = machines.slice(0, setting.remote ? 3 : 2);
    this.#setting = setting;
    this.#build = build;
  }

  get #nodes(): readonly Machine[] {
    return [this.#home, this.#other];
  }

  get #client(): Machine {
    return this.#setting.remote ? this.#third : this.#home;
  }

  /** `memory`: a directory in memory, or undefined for real disks. */
  async setUp(memory: string | undefined): Promise<void> {
    const { size, engine, megabits, apps } = this.#setting;
    const build = this.#build;
    const gibibytes = Math.ceil(16 * Math.max(1, size));
    for (const machine of [...this.#nodes, this.#third]) {
      await machine.createDisk(memory === undefined ? { gibibytes } : { path: join(memory, machine.name) });
      // The installation of orion ends with a reboot, and needs no engine before that.
      machine.engine = build === undefined && machine !== this.#third ? engines[engine] : undefined;
      machine.megabits = megabits;
    }
    await Promise.all(this.machines.map((machine) => machine.boot()));
    for (const node of this.#nodes) node.engine = engines[engine];
    await (build === undefined ? this.#setUpCompose() : this.#setUpOrion(build));
    if (apps === 0) return;
    await new Apps(apps, this.#nodes).deploy((node) =>
      build === undefined
        ? [`DOCKER_HOST=unix://${engines[engine].socket}`, composeProgram, 'up', '-d']
        : orionOn(node, build, 'start . --yes --no-wait'),
    );
  }

  async #setUpCompose(): Promise<void> {
    const configuration = join(this.#other.directory, 'rsyncd.conf');
    const module = `[disk]\npath = ${diskPath}\nread only = no\nuid = 0\ngid = 0\n`;
    writeFileSync(configuration, `reverse lookup = no\n${module}`);
    this.#other.start('rsync', ['rsync', '--daemon', '--no-detach', `--config=${configuration}`]);
    this.#writeProfiles('');
    await this.#run(this.#client, 'up; runs');
  }

  async #setUpOrion(build: Build): Promise<void> {
    await installOrion(this.#nodes, build);
    const token = await this.#home.run(...orionOn(this.#home, build, 'token create --role admin'));
    this.#writeProfiles(token.trim());
    if (this.#setting.remote) await this.#run(this.#third, 'orion login "$API" <<< "$TOKEN"');
    const script = 'orion node cordon "$OTHER_NAME"; up; runs; orion node uncordon "$OTHER_NAME"';
    await this.#run(this.#client, `${script}; eventually orion volume copy app/shop`);
  }

  /** See `restartOrion`. */
  async restart(extras: readonly string[]): Promise<void> {
    if (this.#build === undefined) return;
    await restartOrion(this.#nodes, this.#build, extras);
    await this.#run(this.#client, 'eventually up');
  }

  /** `run`: a number that no other round of any row has. */
  async measure(row: Row, run: number): Promise<Sample> {
    const machine = row.isLocal ? this.#home : this.#client;
    const step = (script: string): Promise<string> => this.#run(machine, script, run);
    const cpuMs = (): number => this.machines.reduce((sum, { cgroup }) => sum + cgroup.cpuMs, 0);
    await step(`rm -rf out output share; ${row.prepare ?? 'true'}; sync -f . "$HOME_DISK"`);
    const beforeMs = cpuMs();
    const command = this.#build === undefined ? row.counterpart : row.orion;
    const times = await step(`BEGAN=$EPOCHREALTIME; { ${command}; } > output; echo $BEGAN $EPOCHREALTIME`);
    const usedMs = cpuMs() - beforeMs;
    const share = Number(await step(`{ ${row.check}; } >&2; [ -f share ] && cat share || echo 1`));
    const [began = NaN, ended = NaN] = times.split(' ').map(Number);
    return { ms: ((ended - began) * 1_000) / share, cpuMs: usedMs / share, share };
  }

  async #run(machine: Machine, script: string, run = 0): Promise<string> {
    const strict = `set -Eeo pipefail; trap 'echo "failed: $BASH_COMMAND" >&2' ERR; exec < /dev/null`;
    const seconds = String(600 * Math.max(1, this.#setting.size));
    const bash = ['timeout', seconds, 'bash', '-c', `${strict}; . "$0"; ${script}`, profileOf(machine)];
    return machine.run(`RUN=${run}`, ...bash).catch((cause: { readonly stderr: string }) => {
      throw new Error(`${this.name}, on ${machine.name}: ${script}\n${cause.stderr.slice(-2_000)}`);
    });
  }

  #writeProfiles(token: string): void {
    const { size, engine, 'file-kib': fileKiB } = this.#setting;
    const [home, other, build] = [this.#home, this.#other, this.#build];
    const variables = Object.entries({
      SIDE: build === undefined ? 'compose' : 'orion',
      SOURCES: sources,
      COMPOSE_PROGRAM: composeProgram,
      REGISTRY_IMAGE: image,
      ENGINE_PORT: enginePort,
      ENGINE_VOLUMES: engines[engine].volumes,
      API: `https://${home.address}:6060`,
      TOKEN: token,
      HOME_NAME: home.name,
      HOME_DISK: home.disk,
      OTHER: other.address,
      OTHER_NAME: other.name,
      OTHER_DISK: other.disk,
      NAS: join(this.#third.disk, 'backups'),
      LARGE_BYTES: Math.ceil(size * 200 * MiB),
      SMALL_BYTES: Math.ceil(size * 40 * MiB),
      FILE_BYTES: fileKiB * 1_024,
      BURSTS: Math.ceil(size * 20),
    }).map(([name, value]) => `${name}=${quote(String(value))}`);
    const orion = build === undefined ? [] : [process.execPath, build.mainFile];
    const [local, remote] = [`unix://${engines[engine].socket}`, `tcp://${home.address}:${enginePort}`];
    for (const machine of this.machines) {
      const lines = [
        ...variables,
        `ORION=(${orion.map(quote).join(' ')})`,
        `export DOCKER_HOST=${machine === this.#third ? remote : local}`,
        '. "$SOURCES/shell.sh"',
      ];
      writeFileSync(profileOf(machine), `${lines.join('\n')}\n`);
    }
  }
}
