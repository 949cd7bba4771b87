// `orion describe KIND NAME`: the facts of one object, with its related objects and events.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import type { AppMembers } from '../../../model/apps.ts';
import { type Collection, collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { OrionObject, Service } from '../../../model/objects.ts';
import { peerAlertText } from '../../../views/explain/alert-text.ts';
import type { KindContext, Related } from '../../../views/kinds/kind-view.ts';
import { kindView } from '../../../views/kinds/list.ts';
import { printable } from '../../../views/text.ts';
import { appNameOfTarget, findApp, orApp, readApp } from '../../apps.ts';
import { readEndpoints } from '../../connection/endpoints.ts';
import { leaderView } from '../../connection/leader-view.ts';
import { isKindWord, objectName, parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import { factsOf, renderFacts } from '../../output/facts.ts';
import { renderTable, type TableStyle } from '../../output/table.ts';
import { findVolume } from '../../volume-argument.ts';
import { needs } from './kind-command.ts';

/** Also the output of `-o json`, which always has `assignments` and `events`. */
type Description = {
  readonly object: OrionObject;
  readonly services?: readonly Service[];
} & Readonly<Partial<Record<Exclude<Collection, 'services'>, readonly OrionObject[]>>>;

export class DescribeCommand extends OutputCommand {
  static override paths = [['describe']];
  static override usage = {
    category: 'Inspection',
    description: 'Show one object in full, with its replicas and events, or an app with its parts.',
    examples: [
      ['A service', '$0 describe service hello'],
      ['An app', '$0 describe app/photos'],
      ['A replica', '$0 describe assignment/hello-7-0'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });

  protected override async run(): Promise<void> {
    const appName = appNameOfTarget(this.kind, this.name);
    if (appName !== undefined) return this.#describeApp(await readApp(this.client(), appName));
    const isPlain = this.name === undefined && !isKindWord(this.kind);
    const app = isPlain ? await this.#plainApp() : undefined;
    if (app !== undefined) return this.#describeApp(app);
    const { kind, name } = parseTarget(this.kind, this.name);
    if (name === undefined) {
      throw new OrionError('USAGE', `describe needs a name: orion describe ${kind.singular} NAME`);
    }
    if (kind.name === 'Peer') return this.#describePeer(name);
    if (kind.name === 'Volume') return this.#describeObject('Volume', await findVolume(this.client(), name));
    if (kind.name !== 'Service') return this.#describeObject(kind.name, name);
    await orApp(
      this.client(),
      { text: name },
      () => this.#describeObject('Service', name),
      (one) => this.#describeApp(one),
    );
  }

  /** Unless the cluster confirms the app, the word is an unknown kind: a usage error, also while offline. */
  async #plainApp(): Promise<AppMembers | undefined> {
    try {
      return await findApp(this.client(), this.kind, ['Service']);
    } catch (error) {
      if (!isOrionError(error)) throw error;
      this.say(`cannot show "${this.kind}" as an app: ${error.message}`);
      return undefined;
    }
  }

  async #describeApp(app: AppMembers): Promise<void> {
    const { describeApp } = await import('../apps/report.ts');
    await this.show(...(await describeApp(this.client(), app)));
  }

  async #describeObject(kind: ObjectKind, name: string): Promise<void> {
    const description = await describe(this.client(), kind, name);
    const endpoints =
      this.showsTable && needs(kind, 'endpoints') ? await readEndpoints(this.client()) : undefined;
    const { object } = description;
    const hasDisks = this.showsTable && object.kind === 'Node' && object.spec.disks !== undefined;
    const usage = hasDisks
      ? await this.client()
          .usage()
          .catch(() => undefined)
      : undefined;
    await this.show(description, {
      table: (value, style) => renderDescription(value, style, { endpoints, usage }),
      names: () => [objectName(kind.toLowerCase(), name)],
    });
  }

  async #describePeer(id: string): Promise<void> {
    const client = this.client();
    const cluster = await leaderView(client, await client.cluster());
    const { peers, alarms } = cluster;
    const object = peers.find((peer) => peer.id === id);
    if (object === undefined) throw new OrionError('NOT_FOUND', `There is no peer ${id}.`);
    const description = { object, alarms: alarms.filter(({ peer }) => peer === id) };
    await this.show(description, {
      table: (value, style) =>
        renderFacts(factsOf('Peer', value.object, { nowMs: Date.now(), cluster }), style) +
        value.alarms.map((problem) => `${style.paint(printable(peerAlertText(problem)), 'bad')}\n`).join(''),
      names: () => [objectName('peer', id)],
    });
  }
}

async function describe(client: OrionClient, kind: ObjectKind, name: string): Promise<Description> {
  const object = await client.get(collectionOf(kind), name);
  const serviceNames = kindView(kind).services?.(object);
  const [services, related] = await Promise.all([
    serviceNames && client.listAll('services'),
    Promise.all(
      relatedTo(object).map(async ({ kind: other, fieldSelector }) => {
        const { items } = await client.listAll(collectionOf(other), { fieldSelector });
        return [collectionOf(other), inOrder(other, items)] as const;
      }),
    ),
  ]);
  return {
    object,
    ...(services && {
      services: services.items.filter(({ metadata }) => serviceNames?.includes(metadata.name)),
    }),
    assignments: [],
    events: [],
    ...Object.fromEntries(related),
  };
}

/** The tables below the facts: those of the descriptor, then the events. */
function relatedTo(object: OrionObject): readonly Related[] {
  const { kind, metadata } = object;
  const fieldSelector = `spec.regarding.kind=${kind},spec.regarding.name=${metadata.name}`;
  return kind === 'Event'
    ? []
    : [...(kindView(kind).related?.(object) ?? []), { kind: 'Event', fieldSelector }];
}

function renderDescription(
  description: Description,
  style: TableStyle,
  read: Pick<KindContext, 'endpoints' | 'usage'>,
): string {
  const { object, services = [] } = description;
  const serviceOf = (name: string): Service | undefined =>
    services.find(({ metadata }) => metadata.name === name);
  const conditions = 'conditions' in object.status ? object.status.conditions : [];
  const sections = [
    renderFacts(
      factsOf(object.kind, object, { nowMs: Date.now(), serviceOf, volumeNames: style.volumeNames, ...read }),
      style,
    ),
    section('Conditions', conditions, (items) =>
      renderTable(
        [
          { title: 'TYPE', cell: (one) => one.type },
          {
            title: 'STATUS',
            cell: (one) => one.status,
            tone: (one) => (one.status === 'True' ? 'good' : 'warning'),
          },
          { title: 'REASON', cell: (one) => one.reason, leaves: 1 },
          { title: 'MESSAGE', cell: (one) => one.message, isMessage: true },
        ],
        items,
        style,
      ),
    ),
    ...relatedTo(object).map(({ kind }) =>
      section<OrionObject>(kindView(kind).page.title, description[collectionOf(kind)] ?? [], (items) =>
        renderTable(columnsOf(kind, Date.now), items, { ...style, isWide: false }),
      ),
    ),
  ];
  return sections.filter((text) => text !== '').join('\n');
}

/** Empty without items. */
function section<T>(title: string, items: readonly T[], render: (items: readonly T[]) => string): string {
  return items.length === 0 ? '' : `${title}:\n${render(items)}`;
}
