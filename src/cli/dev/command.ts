// `orion dev`: runs a whole cluster of real processes on this machine, for experiments.

import { Option } from 'clipanion';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { OrionError } from '../../lib/errors.ts';
import { manifestNames } from '../../model/manifest/file-names.ts';
import { ManifestFiles } from '../../project/manifest-file.ts';
import { parseCount } from '../arguments.ts';
import { applyFiles, renderChanges, warningsOf } from '../commands/services/apply.ts';
import { checkRollouts } from '../commands/services/rollout-follow.ts';
import { defaultDevDirectory } from '../connection/find-peers.ts';
import { OrionCommand } from '../orion-command.ts';
import { describeError } from '../output/report.ts';
import type { Child } from './child.ts';
import { DevCluster } from './dev-cluster.ts';
import { openDevDirectory } from './directory.ts';
import { redeploy, type Versions } from './redeploying.ts';
import { renderSummary } from './summary.ts';

/** How long to wait for the replicas of `--apply` before printing the summary. */
const replicasMs = 30_000;
/** What `--watch` applies without `--apply`. */
const defaultManifest = (): string => manifestNames.find((name) => existsSync(name)) ?? 'orion.yaml';
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

interface Watched {
  readonly files: ManifestFiles;
  /** Versions of all files that were read. */
  readonly applied: Versions;
}

export class DevCommand extends OrionCommand {
  static override paths = [['dev']];
  static override usage = {
    category: 'This machine',
    description: 'Run a whole cluster on this machine, with a process for each peer and agent.',
    details:
      'Ctrl-C stops everything, including services; a second Ctrl-C does not wait for them. The next start in the same directory continues with its data. ' +
      'If you kill a process, the command prints how to start it again.',
    examples: [
      ['Start a cluster and apply a manifest', '$0 dev --apply examples/hello/orion.yaml'],
      ['Redeploy ./orion.yaml after each change', '$0 dev --watch'],
    ] as [string, string][],
  };

  peerCount = Option.String('--peer-count', { description: 'Number of peers: 1, 3 or 5 (default: 3)' });
  agentCount = Option.String('--agent-count', '1', {
    description: 'Number of agents, each with its own node',
  });
  directory = Option.String('--dir', defaultDevDirectory, {
    description: 'Where the cluster keeps its data',
  });
  applyPath = Option.String('--apply', { description: 'A manifest to apply once the cluster is ready' });

  watch = Option.Boolean('--watch', false, {
    description:
      'Apply the manifest (default: orion.yaml) again when it, or the source of a service, changes',
  });

  protected override async run(): Promise<void> {
    const peerCount = this.peerCount === undefined ? undefined : parseCount(this.peerCount, '--peer-count');
    const agentCount = parseCount(this.agentCount, '--agent-count');
    const path = this.applyPath ?? (this.watch ? defaultManifest() : undefined);
    if (this.applyPath === undefined && path !== undefined && !existsSync(path)) {
      throw new OrionError('USAGE', `there is no ${path} here: orion init writes one, --apply names another`);
    }
    const files = path === undefined ? undefined : await ManifestFiles.read([path], this.context);
    files?.release(); // This read only reports errors early; the files are read again later.
    const cluster = new DevCluster({
      directory: await openDevDirectory(this.directory, peerCount),
      agentCount,
      mainFile: this.context.programs.mainFile,
      onLost: (child, how) => this.#reportExit(child, how),
    });
    const interrupted = this.#interrupted(cluster);
    try {
      this.say(`starting in ${this.directory}: peers: ${cluster.peers.length}, agents: ${agentCount}`);
      cluster.start();
      await Promise.race([interrupted, this.#bringUp(cluster, files, interrupted)]);
      await interrupted;
      this.say('stopping services, agents and peers');
    } finally {
      await cluster.stop();
    }
    this.say(`stopped; the data stays in ${this.directory}`);
  }

  async #bringUp(
    cluster: DevCluster,
    files: ManifestFiles | undefined,
    interrupted: Promise<void>,
  ): Promise<void> {
    await cluster.untilReady();
    const applied = this.watch ? await files?.versions() : undefined;
    const current = await files?.again();
    if (current !== undefined) {
      await this.#apply(cluster, current);
      await this.#untilServicesRun(cluster, current.serviceNames, interrupted);
    }
    this.print(await renderSummary(cluster, this.tableStyle('table')));
    if (current !== undefined && applied !== undefined) {
      this.say('watching for changes');
      await this.#watch(cluster, { files: current, applied, interrupted });
    }
  }

  async #apply(cluster: DevCluster, files: ManifestFiles): Promise<void> {
    const response = await applyFiles(cluster.client, files, { stderr: this.context.stderr });
    this.print(`${renderChanges(response)}\n`);
    for (const warning of warningsOf(response, files)) this.say(`warning: ${warning}`);
  }

  /** Resolves once it is interrupted. */
  async #watch(
    cluster: DevCluster,
    { files, applied, interrupted }: Watched & { readonly interrupted: Promise<void> },
  ): Promise<void> {
    const stop = new AbortController();
    void interrupted.then(() => stop.abort());
    let current = files;
    /** Cancels the check of the previous apply. */
    let check = new AbortController();
    const apply = async (changed: string): Promise<void> => {
      check.abort();
      check = new AbortController();
      const ended = Promise.race([interrupted, once(check.signal, 'abort')]);
      this.say(`changed: ${changed}`);
      try {
        current = await current.again();
        await this.#apply(cluster, current);
        void this.#reportRunning(cluster, current.serviceNames, ended);
      } catch (error) {
        if (!stop.signal.aborted) this.say(describeError(error));
      }
    };
    await redeploy({ versions: () => current.versions(), applied, apply, signal: stop.signal });
  }

  /** Never rejects: the cluster may be stopped meanwhile. */
  async #reportRunning(
    cluster: DevCluster,
    names: readonly string[],
    ended: Promise<unknown>,
  ): Promise<void> {
    try {
      if (await this.#untilServicesRun(cluster, names, ended)) this.say('everything runs as asked');
    } catch (error) {
      this.say(describeError(error));
    }
  }

  /** Reports failures at once, and finally the services that are not running. Returns true if all are. */
  async #untilServicesRun(
    cluster: DevCluster,
    names: readonly string[],
    ended: Promise<unknown>,
  ): Promise<boolean> {
    let isOver = false;
    void ended.then(() => {
      isOver = true;
    });
    const { rollouts } = await checkRollouts(cluster.client, names, {
      forMs: replicasMs,
      ended,
      say: (text) => this.say(text),
    });
    if (isOver) return false;
    const open = names.filter((name) => rollouts.get(name)?.state !== 'complete');
    for (const name of open) {
      const message = rollouts.get(name)?.message ?? 'it is gone';
      this.say(
        `service/${name} does not run as asked: ${message}\n  more: orion logs ${name}; orion why ${name}`,
      );
    }
    return open.length === 0;
  }

  /** Resolves on the first signal; the second kills the children without waiting. */
  #interrupted(cluster: DevCluster): Promise<void> {
    return new Promise((resolve) => {
      let count = 0;
      // Waiting for a signal alone keeps no process alive, and everything else may have been killed.
      const awake = setInterval(() => undefined, 60_000);
      const onSignal = (): void => {
        count += 1;
        clearInterval(awake);
        if (count === 1) return resolve();
        this.say('not waiting any longer; services may keep running');
        cluster.kill();
      };
      for (const signal of signals) process.on(signal, onSignal);
    });
  }

  #reportExit(child: Child, how: string): void {
    this.print(`\n${child.id} (pid ${child.pid}) ended: ${how}. Start it again:\n  ${child.command()}\n`);
  }
}
