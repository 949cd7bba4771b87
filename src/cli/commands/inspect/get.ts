// `orion get KIND [NAME]`: lists objects, and with `-w` follows their changes.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import { partOf } from '../../../views/apps/parts.ts';
import { printable } from '../../../views/text.ts';
import { appNameIn, orApp } from '../../apps.ts';
import { clusterStatus } from '../../connection/leader-view.ts';
import { exitFailed } from '../../exit.ts';
import { kindNames, parseKind, parseTarget } from '../../kinds.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import { remarkLines, renderTable, type TableStyle } from '../../output/table.ts';
import { findVolume } from '../../volume-argument.ts';
import type { Listing } from './get-all-clusters.ts';
import { readApps, readModels, readUpdates } from './get-derived.ts';
import { KindCommand, listViews, oneViews } from './kind-command.ts';

export class GetCommand extends KindCommand {
  static override paths = [['get']];
  static override usage = {
    category: 'Inspection',
    description: 'List objects of a kind, or show one of them.',
    details:
      `Kinds: ${kindNames.join(', ')}. \`apps\` sums up the services of each manifest, \`models\` lists the models with today's usage, and \`updates\` the newer images. With -w the command ` +
      'also prints each change: a line of the table, or with -o json a line with `type` and `object`.',
    examples: [
      ['Your apps, with their URLs and whether they survive the loss of a machine', '$0 get apps'],
      ['All services', '$0 get services'],
      ['The volumes of an app', '$0 get volumes app/photos'],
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
    if (this.allClusters) return this.#showAllClusters();
    const app = /^apps?(?:\/(.+))?$/i.exec(this.kind);
    if (app !== null) return this.#showDerived('app', app[1] ?? this.name, readApps);
    const model = /^models?(?:\/(.+))?$/i.exec(this.kind);
    if (model !== null) return this.#showDerived('model', model[1] ?? this.name, readModels);
    if (/^updates?$/i.test(this.kind)) return this.#showDerived('update', this.name, readUpdates);
    const { kind, name } = parseTarget(this.kind, this.name);
    const isSelecting = this.selector !== undefined || this.fieldSelector !== undefined;
    if (isSelecting && (name !== undefined || kind.name === 'Peer')) {
      const why =
        kind.name === 'Peer' ? 'peers do not support selectors' : 'give a name or a selector, not both';
      throw new OrionError('USAGE', `${why}: remove --selector and --field-selector`);
    }
    if (kind.name === 'Peer') return this.#showPeers(name);
    if (kind.name === 'Volume') await this.readVolumeNames();
    if (name === undefined) return this.showAll(kind.name);
    const ofKind = kind.name;
    if (ofKind === 'Volume' && appNameIn(name) === undefined)
      return this.#showOne(ofKind, await findVolume(this.client(), name));
    if (ofKind !== 'Service' && appNameIn(name) === undefined) return this.#showOne(ofKind, name);
    return orApp(
      this.client(),
      { text: name },
      () => this.#showOne(ofKind, name),
      (one) => this.showAll(ofKind, undefined, partOf(one)),
    );
  }

  async #showOne(kind: ObjectKind, name: string): Promise<void> {
    if (this.watch) return this.showAll(kind, `metadata.name=${name}`);
    const object = await this.client().get(collectionOf(kind), name);
    return this.show(object, oneViews(kind, await this.lookupsFor(kind)));
  }

  async #showAllClusters(): Promise<void> {
    this.showsData = true; // Another cluster may give the same stored name to other data.
    const selectors = this.selectors();
    const conflict = Object.entries({
      '--cluster': this.cluster !== undefined,
      '--watch': this.watch,
      '-o name, which omits the cluster': this.format === 'name',
      'a name: use --field-selector metadata.name=NAME': this.name !== undefined || this.kind.includes('/'),
      [`selectors for ${this.kind}`]:
        /^(app|model|update|peer)s?$/i.test(this.kind) && Object.keys(selectors).length > 0,
    }).find(([, applies]) => applies);
    if (conflict !== undefined)
      throw new OrionError('USAGE', `--all-clusters does not work with ${conflict[0]}`);
    if (/^apps?$/i.test(this.kind)) return this.#showMerged(readApps);
    if (/^models?$/i.test(this.kind)) return this.#showMerged(readModels);
    if (/^updates?$/i.test(this.kind)) return this.#showMerged(readUpdates);
    const kind = parseKind(this.kind).name;
    if (kind === 'Peer')
      return this.#showMerged(async (client) => ({
        items: (await clusterStatus(client)).peers,
        columns: columnsOf(kind, Date.now),
      }));
    return this.#showMerged(async (client) => ({
      items: inOrder(kind, (await client.listAll(collectionOf(kind), selectors)).items),
      columns: columnsOf(kind, Date.now, await this.lookupsFor(kind, client)),
    }));
  }

  async #showMerged<T extends object>(read: (client: OrionClient) => Promise<Listing<T>>): Promise<void> {
    const { readAllClusters } = await import('./get-all-clusters.ts');
    const { merged, table, warnings } = await readAllClusters(this.access(), read);
    for (const warning of warnings) this.say(`warning: ${printable(warning)}`);
    await this.show(merged, { table, names: () => [] });
    for (const { cluster, error } of merged.missing) {
      this.say(`error: cluster ${cluster} is missing from this list: ${printable(error)}`);
      this.exitCode = exitFailed;
    }
  }

  async #showDerived<T extends { readonly name: string }>(
    kind: 'app' | 'model' | 'update',
    name: string | undefined,
    read: (client: OrionClient) => Promise<Listing<T>>,
  ): Promise<void> {
    if (this.watch || Object.keys(this.selectors()).length > 0)
      throw new OrionError('USAGE', `${kind}s cannot be watched or selected: use orion get services`);
    const {
      items,
      columns,
      record = (item) => item,
      details,
      cause = '',
      footer = '',
      warnings = [],
    } = await read(this.client());
    for (const warning of warnings) this.say(`warning: ${printable(warning)}`);
    const shown = items.filter((one) => name === undefined || one.name === name);
    if (name !== undefined && shown.length === 0)
      throw new OrionError('NOT_FOUND', `There is no ${kind} "${name}": see orion get ${kind}s.`);
    const records = shown.map(record);
    const table = (_records: unknown, style: TableStyle): string => {
      if (!style.hasTitles) return renderTable(columns, shown, style);
      const isFitted = style.cells !== undefined;
      // The details repeat the message, and a cause matters more.
      const hasMessage = !isFitted || (name === undefined ? cause === '' : details === undefined);
      const rows = renderTable(
        columns.filter(({ isMessage }) => hasMessage || !isMessage),
        shown,
        style,
      );
      if (name !== undefined) return rows + shown.map((one) => details?.(one)).join('');
      return isFitted ? rows + remarkLines(cause, style, 'bad') + remarkLines(footer, style) : rows;
    };
    return this.show(name === undefined ? { items: records } : records[0], {
      table,
      names: () => shown.map((one) => `${kind}/${one.name}`),
    });
  }

  async #showPeers(name: string | undefined): Promise<void> {
    if (this.watch) throw new OrionError('USAGE', 'peers cannot be watched: use orion cluster status');
    const view = await clusterStatus(this.client());
    if (name === undefined) return this.show({ items: view.peers }, listViews('Peer'));
    const peer = view.peers.find(({ id }) => id === name);
    if (peer === undefined) throw new OrionError('NOT_FOUND', `There is no peer ${name}.`);
    return this.show(peer, oneViews('Peer'));
  }
}
