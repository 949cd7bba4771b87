// People and scripts that still have the command line of the release while the cluster is upgraded under them.

import { execFile } from 'node:child_process';
import { messageOf } from '../../src/lib/errors.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { Following } from '../e2e/following.ts';
import { canDraw, Pane } from '../e2e/tmux.ts';
import type { Build } from '../released/build.ts';

/** Bounds a failure; a command takes a fraction of a second. */
const commandMs = 30_000;

export class OldPrograms {
  readonly #mainFile: string;
  readonly #peers: readonly string[];
  readonly #directory: string;

  constructor(build: Build, cluster: Cluster) {
    this.#mainFile = build.mainFile;
    this.#peers = ['--peers', cluster.peerUrls().join(',')];
    this.#directory = cluster.directory;
  }

  /** What `orion ARGS` prints; throws with its errors when it does not end with 0. */
  run(...args: readonly string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const command = [this.#mainFile, ...args, ...this.#peers];
      execFile(process.execPath, command, { timeout: commandMs }, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`orion ${args.join(' ')}: ${stderr}${stdout}`, { cause: error }));
      });
    });
  }

  /** `orion ARGS`, which goes on until it is interrupted. */
  follow(...args: readonly string[]): Following {
    return new Following([...args, ...this.#peers], this.#mainFile);
  }

  /** Why the terminal UI does not list `services`: nothing if it does; undefined where there is no terminal to be had. */
  async screenLacks(services: readonly string[]): Promise<readonly string[] | undefined> {
    if (!canDraw) return undefined;
    const command = [process.execPath, this.#mainFile, 'tui', ...this.#peers].join(' ');
    const pane = new Pane({ command, env: { XDG_STATE_HOME: this.#directory } });
    try {
      await pane.shows('? help');
      pane.keys('1');
      await pane.shows(`Services [${services.length}]`);
      for (const service of services) await pane.shows(` ${service} `);
      return [];
    } catch (error) {
      return [messageOf(error)];
    } finally {
      pane.stop();
    }
  }
}
