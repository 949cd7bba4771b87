// `git-remote-orion REMOTE URL`, which git runs for `git push orion://CONTEXT/APP main`. Standard output belongs to git, so
// everything for the user goes to standard error.

import { Option } from 'clipanion';
import type { OrionClient } from '../../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { ClusterFacts } from '../../model/commit-plan.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import type { Service } from '../../model/objects.ts';
import { isStarted } from '../../project/detect/origin.ts';
import { planCommit, type PlannedCommit } from '../../project/plan.ts';
import { type Deployed, filesAfter, pushedFiles, recordNameOf } from '../../project/pushed.ts';
import { runningFiles } from '../../project/running-files.ts';
import { SeenLines } from '../../protocol/agent/seen-lines.ts';
import type { Endpoints } from '../../views/apps/endpoints.ts';
import { commitText, shortCommit } from '../../views/commit-text.ts';
import { printable } from '../../views/text.ts';
import { findObject, type Objects, objectsNow } from '../commands/inspect/observe.ts';
import { renderChanges, warningsOf } from '../commands/services/apply.ts';
import { FollowCommand } from '../commands/services/follow-command.ts';
import { changedServices } from '../commands/services/trace-ids.ts';
import { readEndpoints } from '../connection/endpoints.ts';
import { exitOk } from '../exit.ts';
import { interruptible } from '../interruptible.ts';
import { renderDryRun } from '../output/dry-run.ts';
import { replicaUrl } from '../project/replica-url.ts';
import { uploadFiles } from '../project/upload.ts';
import {
  applyCommit,
  assertNotFollowed,
  checkLosses,
  dryRunCommit,
  readClusterFacts,
} from './apply-commit.ts';
import { type GitOptions, type RefUpdate, serveGit } from './helper-protocol.ts';
import { LocalRepository } from './local-repository.ts';
import {
  deployedRefs,
  parsePushOptions,
  parseRemoteUrl,
  type PushOptions,
  refusalOf,
} from './push-arguments.ts';
import { PushLock, readDeployed } from './push-record.ts';

interface Push extends PushOptions {
  readonly commit: string;
  readonly ref: string;
  readonly deployed: Deployed | undefined;
  /** Undefined in a dry run. */
  readonly lock: PushLock | undefined;
  readonly signal: AbortSignal;
}

/** Undefined: the push is accepted. */
type Rejection = string | undefined;

export class RemoteHelperCommand extends FollowCommand {
  static override paths = [['__git-remote']];

  words = Option.Proxy();
  #app = '';

  protected override async prepare(): Promise<void> {
    const [, url] = this.words;
    if (url === undefined)
      throw new OrionError('USAGE', 'git runs this program: git push orion://CONTEXT/APP main');
    ({ context: this.contextName, app: this.#app, cluster: this.cluster } = parseRemoteUrl(url));
    await super.prepare();
  }

  protected override async run(): Promise<void> {
    const [remote = ''] = this.words;
    await serveGit(this.context.stdin, (text) => this.print(text), {
      list: (isForPush) => (isForPush ? this.#listForPush(remote) : this.#list()),
      push: async (updates, options) => {
        const reasons = new Map<string, string>();
        for (const update of updates) {
          const reason =
            refusalOf(update, updates) ??
            (await interruptible(({ signal }) => this.#push(update, options, signal)));
          if (reason !== undefined) reasons.set(update.ref, reason);
        }
        return reasons;
      },
    });
    this.exitCode = exitOk; // git reports the rejections.
  }

  get #repository(): LocalRepository {
    return new LocalRepository(this.context.env['GIT_DIR'] ?? '.git');
  }

  async #list(): Promise<ReadonlyMap<string, string>> {
    const deployed = await readDeployed(this.client(), this.#app);
    return new Map(deployed && [[deployed.ref, deployed.commit]]);
  }

  async #listForPush(remote: string): Promise<ReadonlyMap<string, string>> {
    const [uploadsLfs, deployed] = await Promise.all([
      this.#repository.uploadsLfsTo(remote),
      readDeployed(this.client(), this.#app),
    ]);
    if (uploadsLfs)
      this.say(
        'note: orion reads LFS files from this repository. If the hook of Git LFS fails, push with --no-verify',
      );
    // After a failure, a push of the last good commit must restore it, but git skips a commit that is listed.
    const isRestore =
      deployed?.isOverwritten === true && (await this.#repository.commitOf('HEAD')) === deployed.commit;
    return new Map(
      deployed === undefined || isRestore ? [] : deployedRefs.map((ref) => [ref, deployed.commit]),
    );
  }

  async #push(
    update: RefUpdate,
    { isDryRun, pushOptions }: GitOptions,
    signal: AbortSignal,
  ): Promise<Rejection> {
    let lock: PushLock | undefined;
    try {
      const options = parsePushOptions(pushOptions);
      const commit = await this.#repository.commitOf(update.source);
      if (commit === undefined) return 'not a commit';
      const onWait = (): void => this.say(`waiting for another push to ${this.#app}`);
      if (!isDryRun) lock = await PushLock.acquire(this.client(), this.#app, { signal, onWait });
      const deployed = lock === undefined ? await readDeployed(this.client(), this.#app) : lock.deployed;
      const conflict = await this.#repository.conflictOf(update, commit, deployed?.commit);
      return (
        conflict ?? (await this.#deploy({ ...options, commit, ref: update.ref, deployed, lock, signal }))
      );
    } catch (error) {
      if (signal.aborted) return 'interrupted';
      this.reportError(error);
      return 'deployment failed';
    } finally {
      await lock?.release();
    }
  }

  async #deploy(push: Push): Promise<Rejection> {
    const { publish, ignoresEdits } = push;
    const app = this.#app;
    const [cluster] = await Promise.all([
      readClusterFacts(this.client(), app),
      assertNotFollowed(this.client(), app),
    ]);
    const files = await this.#filesFor(push, cluster);
    const { directory: root, details: commit, remove } = await this.#repository.checkOut(push.commit);
    let planned: PlannedCommit | undefined;
    try {
      this.say(`deploying ${commitText(commit)}`);
      planned = await planCommit({
        root,
        path: '.',
        app,
        commit,
        cluster,
        files,
        isPush: true,
        publish,
        ignoresEdits,
      });
      for (const note of planned.plan.notes) this.say(`note: ${printable(note)}`);
      return await this.#rollOut(planned, push);
    } finally {
      planned?.files.release();
      remove();
    }
  }

  /** The files that were detected first, until `-o file` changes them. Empty if the commit decides. */
  async #filesFor({ files, deployed, commit }: Push, cluster: ClusterFacts): Promise<readonly string[]> {
    if (files.length > 0) return files;
    const kept = deployed && filesAfter(deployed, commit);
    if (kept !== undefined) return kept;
    const [{ items }, record, followed] = await Promise.all([
      this.client().listAll('services'),
      findObject(this.client(), 'settings', recordNameOf(this.#app)),
      findObject(this.client(), 'repositories', this.#app),
    ]);
    const services = items.filter(({ metadata }) => metadata.owner === this.#app);
    const recorded = (services.length > 0 ? pushedFiles(record) : undefined) ?? followed?.spec.files;
    if (recorded !== undefined) return recorded;
    return runningFiles(services, { deployed: deployed?.commit, commit }, (id) =>
      this.#detectIn(id, cluster),
    );
  }

  async #detectIn(id: string, cluster: ClusterFacts): Promise<readonly string[] | undefined> {
    if ((await this.#repository.commitOf(id)) === undefined) return undefined;
    const { directory: root, details: commit, remove } = await this.#repository.checkOut(id);
    try {
      const { plan, files } = await planCommit({
        root,
        path: '.',
        app: this.#app,
        commit,
        cluster,
        files: [],
        ignoresEdits: true,
      });
      files.release();
      return plan.files;
    } catch (error) {
      if (isOrionError(error)) return undefined;
      throw error;
    } finally {
      remove();
    }
  }

  async #rollOut(
    planned: PlannedCommit,
    { commit, ref, lock, signal, prune, timeout, ignoresEdits, files: chosen }: Push,
  ): Promise<Rejection> {
    const { files, plan } = planned;
    const client = this.client();
    const { env, stderr } = this.context;
    const options = { app: this.#app, prune, env, stderr, say: (text: string) => this.say(text) };
    await checkLosses(client, planned, { ...options, isAccepted: ignoresEdits });
    if (lock === undefined) {
      const response = await dryRunCommit(client, planned, options);
      if (response !== undefined) this.say(renderDryRun(response, this.tableStyle('table')).trimEnd());
      return undefined;
    }
    // The upload may take long, so Ctrl-C and a lost lock are checked after it.
    await uploadFiles(client, files, stderr);
    signal.throwIfAborted();
    await lock.record(
      lock.deployed && { ...lock.deployed, laterFiles: plan.files, isOverwritten: true },
      chosen,
    );
    const { response, changed } = await applyCommit(client, planned, options);
    this.say(renderChanges(response).trimEnd());
    this.warn(warningsOf(response, files));
    await this.sayTraces(client, changedServices(response));
    signal.throwIfAborted();
    this.timeout = timeout;
    const { end } = await this.follow(client, files.serviceNames, (print) =>
      printOutput(client, changed, print),
    );
    if (end !== 'complete') return end === 'failed' ? 'rollout failed' : 'rollout not finished';
    const objects = await objectsNow(client, ['Service', 'Assignment', 'Node', 'Route']);
    const addresses = addressLines(this.#app, objects, await readEndpoints(client));
    await lock.record({
      commit,
      ref,
      files: plan.files,
      hasPrograms: files.manifests.flatMap(programsIn).length > 0,
    });
    this.say([`deployed ${shortCommit(commit)} to ${this.#app}`, ...addresses].join('\n'));
    return undefined;
  }
}

/** One line for each route and published port of `app`. If it has none, the addresses of its replicas. */
function addressLines(app: string, objects: Objects, endpoints: Endpoints): readonly string[] {
  const services = objects.of('Service').filter(({ metadata }) => metadata.owner === app);
  const routes = objects.of('Route').filter(({ metadata }) => metadata.owner === app);
  const urls = new Set([
    ...endpoints.of(...services),
    ...routes.flatMap((one) => endpoints.ofRoute(one) ?? []),
  ]);
  if (urls.size > 0) return [...urls];
  return services.flatMap((service) => {
    if (isStarted(service) && service.spec.ports.length === 0)
      return 'note: no port was found. If it listens, add -o port=8080 to the next push';
    if (service.spec.ports.length === 0) return [];
    const hint = isStarted(service) ? 'add -o port=8080 to the next push' : 'publish a port, or add a route';
    if (service.spec.runtime === 'container' && service.spec.container?.network !== 'host')
      return `note: only the cluster reaches ${service.metadata.name}. To open it, ${hint}`;
    const url = replicaUrl(service, objects);
    if (url === undefined) return [];
    if (service.spec.ports[0]?.port !== undefined) return url;
    return [url, `note: this port changes with each replica. For a fixed address, ${hint}`];
  });
}

/** Each needs a connection. */
const servicesMax = 16;
/** How long to wait for the lines that were in flight when the rollout ended. */
const drainMs = 2_000;

/**
 * Prints the logs of new revisions during their rollout: the output of their builds, then that of their replicas. Returns a
 * function that prints the remaining lines and stops.
 */
function printOutput(
  client: OrionClient,
  services: readonly Service[],
  print: (line: string) => void,
): () => Promise<void> {
  const stop = new AbortController();
  if (services.length > servicesMax) print(`note: only the output of ${servicesMax} services is shown`);
  const streams = services.slice(0, servicesMax).map(async ({ metadata: { name }, status: { revision } }) => {
    const seen = new SeenLines();
    const read = async (follow: boolean, signal: AbortSignal): Promise<void> => {
      for await (const line of client.logs(name, { revision, follow, signal, tail: limits.logTailLinesMax }))
        if (seen.isNew(line)) print(`${name}[${line.index}] | ${line.line}`);
    };
    try {
      await read(true, stop.signal);
      seen.resume();
      await read(false, AbortSignal.timeout(drainMs));
    } catch (error) {
      if (!stop.signal.aborted) print(`warning: cannot show the output of ${name}: ${messageOf(error)}`);
    }
  });
  return async () => {
    stop.abort();
    await Promise.all(streams);
  };
}
