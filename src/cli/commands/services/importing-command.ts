// Base class of the commands that run an imported file: `orion start` and `orion adopt`.

import type { OrionClient } from '../../../client/index.ts';
import {
  attentionOf,
  documentOfDraft,
  findingsOf,
  type ManifestDraft,
  namedPath,
  programsOf,
  summaryOf,
} from '../../../importing/draft.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { isUnknown } from '../../../model/services/replica.ts';
import { rolloutOf } from '../../../model/services/rollout.ts';
import { isImportedFrom, labelAsImported } from '../../../project/detect/origin.ts';
import { ManifestFiles } from '../../../project/manifest-file.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import { needsOnlyMachines, survivalLine } from '../../../views/apps/survival-line.ts';
import { isLasting, protectHint } from '../../../views/apps/survival.ts';
import { printable } from '../../../views/text.ts';
import { confirm } from '../../confirm.ts';
import { readEndpoints } from '../../connection/endpoints.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { verboseOption } from '../../output/output.ts';
import type { Terminal } from '../../output/terminal.ts';
import { replicaUrl } from '../../project/replica-url.ts';
import { readSafeguards } from '../apps/safeguards.ts';
import { objectsNow } from '../inspect/observe.ts';
import { applyFiles, applyViews, renderChanges } from './apply.ts';
import { FollowCommand } from './follow-command.ts';
import { withInactiveRoutes } from './inactive-routes.ts';
import { settledApp } from './protect/progress.ts';
import type { ComposeStart } from './start-compose.ts';
import { changeOfFiles, type Imported, recordFiles } from './start-files.ts';
import { assertSameProject, isListed, ownerOf, programsIn } from './start-owner.ts';
import { storeValues } from './stored-values.ts';
import { changedServices } from './trace-ids.ts';

export interface ImportRequest {
  /** As the user gave them. */
  readonly paths: readonly string[];
  /** The user or an exported file has chosen the name, so it may be that of a project from another directory. */
  readonly isNamed: boolean;
  readonly prune: boolean;
  readonly yes: boolean;
}

/** What precedes the first apply of a start. */
type Preparation = Pick<ComposeStart, 'bindTo' | 'prepare'>;

export abstract class ImportingCommand extends FollowCommand {
  override verbose = verboseOption();

  protected get terminal(): Terminal {
    return {
      context: this.context,
      say: (text) => this.say(text),
      detail: (text) => this.detail(text),
      liveLines: () => this.liveLines(),
      style: this.tableStyle('table'),
    };
  }

  /** Applies the manifest of an import, and follows its rollout. */
  protected async startImported(
    client: OrionClient,
    draft: Imported,
    request: ImportRequest,
    compose?: ComposeStart,
  ): Promise<void> {
    const { paths, isNamed, prune, yes } = request;
    const given = paths.join(' ');
    const names = draft.services.map(({ name }) => name);
    this.sayNotes(draft);
    if (programsOf(draft).length === 0) {
      throw new OrionError('USAGE', `nothing in ${given} can be started: orion import ${given} says why`);
    }
    const programs = await programsIn(client);
    await assertSameProject(client, draft, { programs, isNamed });
    const { env } = this.context;
    const change = changeOfFiles(draft, programs, { given: paths, env });
    if (change !== undefined) {
      if (yes) this.say(`warning: ${printable(change)}`);
      else await confirm(this.context, change);
    }
    if (!yes && findingsOf(draft).some(({ urgency }) => urgency === 'todo')) {
      await confirm(this.context, `${given} needs an edit; see EDIT above, and orion import ${given}`);
    }
    const { say, detail } = this.terminal;
    const preparation: Preparation = compose ?? {
      bindTo: undefined,
      prepare: (_, dryRun) => storeValues(client, draft, { env, say, detail, dryRun }),
    };
    const response = await this.#apply(client, draft, request, preparation);
    recordFiles(draft, await programsIn(client), { env, say });
    const members = programs.filter((one) => ownerOf(one) === draft.name);
    if (members.some((one) => isListed(draft, one) && !isImportedFrom(one, draft.directory)))
      this.say(printable(`${draft.name} belongs to ${draft.directory} from now on`));
    for (const one of members) {
      const { name } = one.metadata;
      if (isListed(draft, one)) {
        if (one.kind === 'Service' && one.spec.stopped === true) await client.start(name);
      } else if (!prune)
        this.say(`note: ${objectName(one.kind, name)} is not in the file, and stays: --prune deletes it`);
    }
    if (members.some(isStoppedJob)) await this.#startJobs(client, draft.name);
    await this.showApplied(response);
    await this.retryFailed(client, response);
    this.warn((response.warnings ?? []).filter((warning) => !warning.includes('stays so')));
    await this.sayTraces(client, changedServices(response));
    if (this.wait !== false && names.length > 0) {
      await this.follow(client, names);
      await this.printUrls(client, names, { orReplica: false });
    }
    if (this.exitCode !== 0) return;
    for (const note of (await compose?.closingNotes()) ?? []) this.say(`note: ${printable(note)}`);
    if (compose?.isProvisional !== true) await this.finishStart(client, draft.name, request, compose);
  }

  /** The last steps of a start whose app works. */
  protected async finishStart(
    client: OrionClient,
    app: string,
    request: ImportRequest,
    compose?: ComposeStart,
  ): Promise<void> {
    const released = compose?.released();
    const final = (await compose?.withFailover()) ?? released;
    if (final !== undefined) await this.#apply(client, final, request);
    await compose?.protectGroup();
    await this.saySurvival(client, app, compose);
  }

  protected sayNotes(draft: ManifestDraft): void {
    for (const line of (this.verbose ? summaryOf : attentionOf)(draft)) this.say(`note: ${printable(line)}`);
  }

  /** A script gets a line for each object, also if it is unchanged. */
  protected showApplied(response: ApplyResponse): Promise<void> {
    const showsAll = this.verbose || !isTerminal(this.context.stdout);
    const changes = response.changes.filter(({ action }) => showsAll || action !== 'unchanged');
    return this.show(response, { ...applyViews, table: () => renderChanges({ ...response, changes }) });
  }

  /** The jobs of an app start with its last stopped service. But the file may lack that one, or none may have been stopped. */
  async #startJobs(client: OrionClient, app: string): Promise<void> {
    const members = (await programsIn(client)).filter((one) => ownerOf(one) === app);
    if (!members.some(isStoppedJob)) return;
    const stopped = members.find((one) => one.kind === 'Service' && one.spec.stopped === true);
    if (stopped === undefined) await client.startApp(app);
    else
      this.say(
        `warning: the jobs of ${app} stay stopped like ${stopped.metadata.name}: \`orion start app/${app}\` starts them all`,
      );
  }

  async #apply(
    client: OrionClient,
    draft: ManifestDraft,
    { paths, prune }: ImportRequest,
    preparation?: Preparation,
  ): Promise<ApplyResponse> {
    const options = { prune, bindTo: preparation?.bindTo, stderr: this.context.stderr };
    labelAsImported(draft);
    try {
      const files = await ManifestFiles.of(
        documentOfDraft(prune ? draft : await withInactiveRoutes(client, draft)),
        this.context,
      );
      await preparation?.prepare(files.manifests, () =>
        applyFiles(client, files, { ...options, dryRun: true }),
      );
      return await applyFiles(client, files, options);
    } catch (error) {
      if (!isOrionError(error) || error.issues.length === 0) throw error;
      // The user has no manifest to which lines could refer.
      const issues = error.issues.map(({ path, message }) => ({ path: namedPath(draft, path), message }));
      throw new OrionError(error.code, `${paths.join(' ')} cannot be started:`, {
        issues,
        cause: error,
      });
    }
  }

  /** The fix of a failed service may be outside its spec, such as a file on its node or an image that exists by now. */
  protected async retryFailed(client: OrionClient, { changes }: ApplyResponse): Promise<void> {
    const names = changes.flatMap(({ kind, name, action }) =>
      kind === 'Service' && action === 'unchanged' ? name : [],
    );
    if (names.length === 0) return;
    const objects = await objectsNow(client, ['Service', 'Assignment']);
    for (const name of names) {
      const service = objects.get('Service', name);
      const replicas = objects.of('Assignment').filter(({ spec }) => spec.service === name);
      // A program that runs at most once may still be running on a node that is down.
      if (
        service === undefined ||
        rolloutOf(service, replicas).state !== 'failed' ||
        replicas.some(isUnknown)
      )
        continue;
      await client.restart(name);
      this.say(`${objectName('service', name)} had failed, and is tried again`);
    }
  }

  /** The last lines of a start. After the protection of data, it first waits for what is in progress, such as the first copy. */
  protected async saySurvival(client: OrionClient, name: string, compose?: ComposeStart): Promise<void> {
    if (this.exitCode !== 0) return;
    const settles =
      compose?.draft.data.isProtected === true && compose.showsProtection && this.wait !== false;
    const hint = compose === undefined ? protectHint : `run \`${compose.protectCommand}\``;
    try {
      const app = await (settles ? settledApp(client, name, this.terminal) : client.app(name));
      const { backup, fence } = await readSafeguards(client, app);
      const { status } = app;
      // The one next step is a fix of the app itself, or else a backup, or else a further machine.
      const isBackupNext =
        backup?.needsAction === true && status.obstacles.every((one) => one.smallCluster || !isLasting(one));
      const obstacles =
        isBackupNext && !this.verbose
          ? status.obstacles.map(({ hint: _hint, ...obstacle }) => obstacle)
          : status.obstacles;
      const verdict = survivalLine({ ...app, status: { ...status, obstacles } });
      const { say, detail } = this.terminal;
      (needsOnlyMachines(status) ? detail : say)(printable(verdict.replace(protectHint, () => hint)));
      if (fence !== undefined) detail(fence);
      if (backup !== undefined) (isBackupNext ? say : detail)(printable(backup.text));
    } catch (error) {
      // The start has succeeded.
      if (!isOrionError(error)) throw error;
      this.say(`warning: \`orion get app ${name}\` failed: ${error.message}`);
    }
  }

  protected async printUrls(
    client: OrionClient,
    names: readonly string[],
    options: { readonly orReplica: boolean },
  ): Promise<void> {
    if (this.exitCode !== 0 || !this.showsTable) return;
    for (const url of await this.urlsOf(client, names, options)) this.print(`${url}\n`);
  }

  /** Also warns of ports that a node cannot open. */
  protected async urlsOf(
    client: OrionClient,
    names: readonly string[],
    { orReplica }: { readonly orReplica: boolean },
  ): Promise<readonly string[]> {
    const all: string[] = [];
    const objects = await objectsNow(client, ['Service', 'Assignment', 'Node']);
    const endpoints = await readEndpoints(client);
    for (const name of names) {
      const service = objects.get('Service', name);
      if (service === undefined) continue;
      for (const { metadata, status } of objects.of('Node')) {
        const own = status.proxy?.problems?.filter((one) => one.startsWith(`service ${name} cannot listen`));
        this.warn((own ?? []).map((problem) => `node ${metadata.name}: ${problem}`));
      }
      const urls = endpoints.of(service);
      all.push(...urls);
      if (urls.length > 0 || !orReplica) continue;
      const url = replicaUrl(service, objects);
      if (url !== undefined) all.push(url);
      if (servicePorts(service.spec)[0]?.target !== undefined)
        this.say(`note: to open ${name} to other machines, start it again with --port 8080`);
    }
    return all;
  }
}

const isStoppedJob = (one: Service | Job): boolean => one.kind === 'Job' && one.status.stopped !== undefined;
