// `orion get KIND [NAME]`: lists objects, and with `-w` follows their changes.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { collectionOf } from '../../../model/kinds.ts';
import { printable } from '../../../views/text.ts';
import { clusterStatus } from '../../connection/leader-view.ts';
import { exitFailed } from '../../exit.ts';
import { kindNames, type Kind, parseKind, parseTarget } from '../../kinds.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import type { OutputFormat } from '../../output/output.ts';
import type { Listing } from './get-all-clusters.ts';
import { appColumns, appRecord, appViews, readApps } from './get-apps.ts';
import { modelTableColumns, modelViews, readModels } from './get-models.ts';
import { KindCommand, listViews, oneViews } from './kind-command.ts';

export class GetCommand extends KindCommand {
  static override paths = [['get']];
  static override usage = {
    category: 'Inspection',
    description: 'List objects of a kind, or show one of them.',
    details:
      `Kinds: ${kindNames.join(', ')}. \`apps\` sums up the services of each manifest, and \`models\` lists the models with today's usage. With -w the command ` +
      'also prints each change: a line of the table, or with -o json a line with `type` and `object`.',
    examples: [
      ['Your apps, with their URLs and the protection of their data', '$0 get apps'],
      ['All services', '$0 get services'],
      ['One node in full', '$0 get node pi-1 -o yaml'],
      ['Watch the replicas on that node', '$0 get asg --field-selector spec.node=pi-1 -w'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });
  allClusters = Option.Boolean('--all-clusters', false, {
    description: 'List the hub and all its members; exits with status 1 if one is missing',
  });

  protected override async run(): Promise<void> {
    const format = this.outputFormat();
    if (this.allClusters) return this.#showAllClusters(format);
    const app = /^apps?(?:\/(.+))?$/i.exec(this.kind);
    if (app !== null) return this.#showApps(format, app[1] ?? this.name);
    const model = /^models?(?:\/(.+))?$/i.exec(this.kind);
    if (model !== null) return this.#showModels(format, model[1] ?? this.name);
    const { kind, name } = parseTarget(this.kind, this.name);
    const isSelecting = this.selector !== undefined || this.fieldSelector !== undefined;
    if (isSelecting && (name !== undefined || kind.name === 'Peer')) {
      const why =
        kind.name === 'Peer' ? 'peers do not support selectors' : 'give a name or a selector, not both';
      throw new OrionError('USAGE', `${why}: remove --selector and --field-selector`);
    }
    if (kind.name === 'Peer') return this.#showPeers(format, kind, name);
    if (name === undefined) return this.showAll(format, kind.name);
    if (this.watch) return this.showAll(format, kind.name, `metadata.name=${name}`);
    const object = await this.client().get(collectionOf(kind.name), name);
    return this.show(format, object, oneViews(kind, await this.lookupsFor(format, kind.name)));
  }

  async #showAllClusters(format: OutputFormat): Promise<void> {
    const selectors = this.selectors();
    const conflict = Object.entries({
      '--cluster': this.cluster !== undefined,
      '--watch': this.watch,
      '-o name, which omits the cluster': format === 'name',
      'a name: use --field-selector metadata.name=NAME': this.name !== undefined || this.kind.includes('/'),
      [`selectors for ${this.kind}`]:
        /^(app|model|peer)s?$/i.test(this.kind) && Object.keys(selectors).length > 0,
    }).find(([, applies]) => applies);
    if (conflict !== undefined)
      throw new OrionError('USAGE', `--all-clusters does not work with ${conflict[0]}`);
    if (/^apps?$/i.test(this.kind))
      return this.#showMerged(format, async (client) => ({
        items: await readApps(client),
        columns: appColumns,
        record: appRecord,
      }));
    if (/^models?$/i.test(this.kind))
      return this.#showMerged(format, async (client) => ({
        items: await readModels(client),
        columns: modelTableColumns,
      }));
    const kind = parseKind(this.kind).name;
    if (kind === 'Peer')
      return this.#showMerged(format, async (client) => ({
        items: (await clusterStatus(client)).peers,
        columns: columnsOf(kind, Date.now),
      }));
    return this.#showMerged(format, async (client) => ({
      items: inOrder(kind, (await client.listAll(collectionOf(kind), selectors)).items),
      columns: columnsOf(kind, Date.now, await this.lookupsFor(format, kind, client)),
    }));
  }

  async #showMerged<T extends object>(
    format: OutputFormat,
    read: (client: OrionClient) => Promise<Listing<T>>,
  ): Promise<void> {
    const { readAllClusters } = await import('./get-all-clusters.ts');
    const { merged, table } = await readAllClusters(this.access(), read);
    await this.show(format, merged, { table, names: () => [] });
    for (const { cluster, error } of merged.missing) {
      this.say(`error: cluster ${cluster} is missing from this list: ${printable(error)}`);
      this.exitCode = exitFailed;
    }
  }

  async #showApps(format: OutputFormat, name: string | undefined): Promise<void> {
    if (this.watch || Object.keys(this.selectors()).length > 0)
      throw new OrionError('USAGE', 'apps cannot be watched or selected: use orion get services');
    const apps = await readApps(this.client());
    if (name === undefined) return this.show(format, { items: apps.map(appRecord) }, appViews(apps));
    const app = apps.find((one) => one.name === name);
    if (app === undefined)
      throw new OrionError('NOT_FOUND', `There is no app "${name}": see orion get apps.`);
    return this.show(format, appRecord(app), appViews([app]));
  }

  async #showModels(format: OutputFormat, name: string | undefined): Promise<void> {
    if (this.watch || Object.keys(this.selectors()).length > 0)
      throw new OrionError('USAGE', 'models cannot be watched or selected: use orion get services');
    const items = await readModels(this.client());
    if (name === undefined) return this.show(format, { items }, modelViews(items));
    const model = items.find((one) => one.name === name);
    if (model === undefined)
      throw new OrionError('NOT_FOUND', `There is no model "${name}": see orion get models.`);
    return this.show(format, model, modelViews([model]));
  }

  async #showPeers(format: OutputFormat, kind: Kind, name: string | undefined): Promise<void> {
    if (this.watch) throw new OrionError('USAGE', 'peers cannot be watched: use orion cluster status');
    const view = await clusterStatus(this.client());
    if (name === undefined) return this.show(format, { items: view.peers }, listViews(kind));
    const peer = view.peers.find(({ id }) => id === name);
    if (peer === undefined) throw new OrionError('NOT_FOUND', `There is no peer ${name}.`);
    return this.show(format, peer, oneViews(kind));
  }
}
