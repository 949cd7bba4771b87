// `git-remote-orion REMOTE URL`, which git runs for `git push orion://CONTEXT/APP main`. Standard output belongs to git, so
// everything for the user goes to standard error.

import { Option } from 'clipanion';
import { OrionError } from '../../lib/errors.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import { planCommit, type PlannedCommit } from '../../project/plan.ts';
import { commitText, shortCommit } from '../../views/commit-text.ts';
import { printable } from '../../views/text.ts';
import { objectsNow } from '../commands/inspect/observe.ts';
import { renderChanges, warningsOf } from '../commands/services/apply.ts';
import { FollowCommand } from '../commands/services/follow-command.ts';
import { changedServices } from '../commands/services/trace-ids.ts';
import { readEndpoints } from '../connection/endpoints.ts';
import { exitOk } from '../exit.ts';
import { interruptible } from '../interruptible.ts';
import { renderDryRun } from '../output/dry-run.ts';
import { uploadFiles } from '../project/upload.ts';
import { addressLines } from './addresses.ts';
import { applyCommit, assertNotFollowed, dryRunCommit, readClusterFacts } from './apply-commit.ts';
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
import { printOutput } from './revision-output.ts';

interface Push extends PushOptions {
  readonly commit: string;
  readonly ref: string;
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
      return conflict ?? (await this.#deploy({ ...options, commit, ref: update.ref, lock, signal }));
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
    const { directory: root, details: commit, remove } = await this.#repository.checkOut(push.commit);
    let planned: PlannedCommit | undefined;
    try {
      this.say(`deploying ${commitText(commit)}`);
      planned = await planCommit({ root, path: '.', app, commit, cluster, publish, ignoresEdits });
      for (const note of planned.plan.notes) this.say(`note: ${printable(note)}`);
      return await this.#rollOut(planned, push);
    } finally {
      planned?.files.release();
      remove();
    }
  }

  async #rollOut(
    planned: PlannedCommit,
    { commit, ref, lock, signal, prune, timeout }: Push,
  ): Promise<Rejection> {
    const { files } = planned;
    const client = this.client();
    const { env, stderr } = this.context;
    const options = { app: this.#app, prune, env, stderr, say: (text: string) => this.say(text) };
    if (lock === undefined) {
      const response = await dryRunCommit(client, planned, options);
      if (response !== undefined) this.say(renderDryRun(response, this.tableStyle('table')).trimEnd());
      return undefined;
    }
    // The upload may take long, so Ctrl-C and a lost lock are checked after it.
    await uploadFiles(client, files, stderr);
    signal.throwIfAborted();
    await lock.record(lock.deployed && { ...lock.deployed, isOverwritten: true });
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
    await lock.record({ commit, ref, hasPrograms: files.manifests.flatMap(programsIn).length > 0 });
    this.say([`deployed ${shortCommit(commit)} to ${this.#app}`, ...addresses].join('\n'));
    return undefined;
  }
}
