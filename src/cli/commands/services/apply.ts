// `orion apply -f FILE|DIR|-`: applies manifests and follows the rollouts.

import { Option } from 'clipanion';
import type { Writable } from 'node:stream';
import type { OrionClient } from '../../../client/index.ts';
import type { ApplyOptions } from '../../../client/options.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { requestFor } from '../../../model/manifest/manifest.ts';
import { mountedArchivesOf } from '../../../model/services/mounted-files.ts';
import { ManifestFiles } from '../../../project/manifest-file.ts';
import type { Outgoing } from '../../../project/mounted-archives.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import { printable } from '../../../views/text.ts';
import { listItems, readEndpoints } from '../../connection/endpoints.ts';
import { exitOk } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { renderDryRun } from '../../output/dry-run.ts';
import { messageFor } from '../../output/hints.ts';
import type { Views } from '../../output/output.ts';
import { uploadArchive, uploadFiles } from '../../project/upload.ts';
import { withTargetTests } from '../volumes/saved-targets.ts';
import { FollowCommand } from './follow-command.ts';
import { changedServices } from './trace-ids.ts';

/** The description of `-f`. */
export const manifestOption =
  'A manifest (YAML, JSON or TOML), a directory of them, or - for standard input; may be repeated';

export class ApplyCommand extends FollowCommand {
  static override paths = [['apply']];
  static override usage = {
    category: 'Apps',
    description: 'Create or update services from manifests, atomically.',
    details:
      'All files together are one request, which is applied completely or not at all. Paths in a file are relative to the file. Services of other manifests (with another `metadata.name`) do not change. On a terminal, or with --wait, the command follows the rollouts; Ctrl-C stops following, and the rollouts continue. In a script it checks for up to 5 seconds whether the services run, and warns about those that do not; --no-wait skips the check. Finally it prints the URLs of their routes and published ports on standard error. It exits with status 1 if it sees a rollout fail.',
    examples: [
      ['Apply a manifest', '$0 apply -f orion.yaml'],
      ['Apply all manifests in a directory, and one from standard input', '$0 apply -f services/ -f -'],
      [
        'Apply to two clusters in turn, and stop at the first failure',
        '$0 apply -f orion.yaml --cluster home,cabin',
      ],
      ['Preview the changes and the placement of replicas', '$0 apply -f orion.yaml --dry-run'],
      [
        'In a script: fail unless every rollout completes',
        '$0 apply -f orion.yaml --prune --wait --timeout 2m',
      ],
    ] as [string, string][],
  };

  files = Option.Array('-f,--file', { required: true, description: manifestOption });
  dryRun = Option.Boolean('--dry-run', false, {
    description: 'Show changes and the placement of replicas, and apply nothing',
  });
  prune = Option.Boolean('--prune', false, {
    description:
      'Delete the services, jobs, alert rules and channels that this metadata.name no longer lists',
  });
  protected override readonly takesClusters = true;

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const client = this.client();
    const files = await ManifestFiles.read(this.files, this.context);
    try {
      await (this.clusters.length > 1 ? this.#applyInTurn(files) : this.#apply(client, files));
    } finally {
      files.release();
    }
  }

  /** Waits for the rollouts of each cluster, so that a bad revision reaches only the first. */
  async #applyInTurn(files: ManifestFiles): Promise<void> {
    this.wait ??= true;
    for (const [at, { name, member }] of this.clusters.entries()) {
      this.say(`cluster ${name}:`);
      if (at > 0 && this.format === 'yaml') this.print('---\n');
      await this.#apply(this.access().clientOf(member), files, { cluster: name }).catch((error: unknown) => {
        this.reportError(error);
        this.exitCode = this.codeOf(error);
      });
      if (this.exitCode === exitOk) continue;
      const names = (from: number, to?: number): string =>
        this.clusters
          .slice(from, to)
          .map((one) => one.name)
          .join(',') || 'none';
      return this.say(`stopped at cluster ${name}; done: ${names(0, at)}; not tried: ${names(at + 1)}`);
    }
  }

  /** `label` is added to JSON and YAML output. */
  async #apply(
    client: OrionClient,
    files: ManifestFiles,
    label?: { readonly cluster: string },
  ): Promise<void> {
    const { dryRun, prune } = this;
    const { stderr } = this.context;
    const response = { ...(await send(client, files, { dryRun, prune, stderr, wait: this.wait })), ...label };
    const warnings = warningsOf(response, files);
    this.showsData = dryRun;
    const renderTrial: typeof renderDryRun = (value, style) => renderDryRun({ ...value, warnings }, style);
    await this.show(response, { ...applyViews, table: dryRun ? renderTrial : renderChanges });
    if (!dryRun || this.format === 'name') this.warn(warnings);
    if (dryRun || files.serviceNames.length === 0) return;
    await this.sayTraces(client, changedServices(response));
    if (this.follows) await this.follow(client, files.serviceNames);
    else if (this.wait === undefined) await this.warnUnlessRunning(client, files.serviceNames);
    if (this.wait !== false && this.exitCode === 0) await this.#sayUrls(client, files.serviceNames);
  }

  /** The manifests are already applied, so a failure here is only a warning. */
  async #sayUrls(client: OrionClient, names: readonly string[]): Promise<void> {
    try {
      const [services, endpoints] = await Promise.all([listItems(client, 'services'), readEndpoints(client)]);
      for (const service of services.filter(({ metadata }) => names.includes(metadata.name))) {
        for (const url of endpoints.of(service))
          this.say(`${objectName('service', service.metadata.name)} is at ${printable(url)}`);
      }
    } catch (error) {
      this.warn([`could not read the URLs of the services: ${messageOf(error)}`]);
    }
  }
}

interface SendOptions extends Pick<ApplyOptions, 'dryRun' | 'prune' | 'bindTo'> {
  readonly stderr: Writable;
  /** False: backup targets are not tested. */
  readonly wait?: boolean | undefined;
}

/**
 * Uploads the sources of services and applies `files` in one request. Adds file and line to validation
 * errors.
 */
async function send(
  client: OrionClient,
  files: ManifestFiles,
  { stderr, wait = true, ...options }: SendOptions,
): Promise<ApplyResponse> {
  try {
    const isSecure = files.hasMountedFiles && (await client.security()).mode === 'locked';
    const outgoing = files.outgoing({ isSecure });
    const { text, format } = requestFor(outgoing.manifests);
    const apply = (more?: { readonly dryRun: true }): Promise<ApplyResponse> =>
      client.apply(text, { format, ...options, ...more });
    if (options.dryRun !== true) {
      const mounted = isSecure ? changedArchives(outgoing, await apply({ dryRun: true })) : outgoing.archives;
      await uploadFiles(client, files, stderr);
      for (const archive of mounted) await uploadArchive(client, archive, stderr);
    }
    const response = await apply();
    return options.dryRun === true || !wait ? response : await withTargetTests(client, response, stderr);
  } catch (error) {
    if (!isOrionError(error) || error.issues.length === 0) throw error;
    const lines = [messageFor(error), ...error.issues.map((issue) => files.describeIssue(issue))];
    throw new OrionError(error.code, lines.join('\n'), { issues: error.issues, cause: error });
  }
}

/** An encrypted archive has a new digest each time, so only a dry run shows which of them the cluster needs. */
function changedArchives(
  { manifests, archives }: Outgoing,
  { changes }: ApplyResponse,
): Outgoing['archives'] {
  const changed = new Set(changes.flatMap(({ name, action }) => (action === 'unchanged' ? [] : name)));
  const needed = manifests
    .flatMap(programsIn)
    .flatMap(({ name, spec }) => (changed.has(name) ? mountedArchivesOf(spec) : []));
  return archives.filter(({ source }) => needed.some(({ digest }) => digest === source.digest));
}

/** As {@link send}, and releases the files. */
export const applyFiles: typeof send = (client, files, options) =>
  send(client, files, options).finally(() => files.release());

/**
 * Merges the peer's warnings with the locally detected ones, which have file and line.
 */
export function warningsOf({ warnings = [] }: ApplyResponse, { mistakes }: ManifestFiles): readonly string[] {
  const told = new Set(mistakes.map((mistake) => mistake.told));
  return [...warnings.filter((warning) => !told.has(warning)), ...mistakes.map(({ placed }) => placed)];
}

/** `service/hello created`, one line a change. */
export function renderChanges({ changes }: ApplyResponse): string {
  const lines = changes.map(({ kind, name, action }) => `${objectName(kind, name)} ${action}\n`);
  return lines.length === 0 ? 'nothing to change\n' : lines.join('');
}

export const applyViews: Views<ApplyResponse> = {
  table: renderChanges,
  names: ({ changes }) => changes.map(({ kind, name }) => objectName(kind, name)),
};
