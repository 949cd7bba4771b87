// `orion describe KIND NAME`: one object for people, with what belongs to it and what happened to it.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { Assignment, Event, OrionObject, Run, Service } from '../../../model/objects.ts';
import { printable } from '../../../views/text.ts';
import { objectName, parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { columnsOf, inOrder } from '../../output/columns.ts';
import { factsOf, renderFacts } from '../../output/facts.ts';
import type { OutputFormat } from '../../output/output.ts';
import { renderTable, type TableStyle } from '../../output/table.ts';

interface Description {
  readonly object: OrionObject;
  /** Behind a route; absent for anything else. */
  readonly services?: readonly Service[];
  /** Of a job; absent for anything else. */
  readonly runs?: readonly Run[];
  /** Of a service, or on a node. */
  readonly assignments: readonly Assignment[];
  readonly events: readonly Event[];
}

export class DescribeCommand extends OutputCommand {
  static override paths = [['describe']];
  static override usage = {
    category: 'Inspection',
    description: 'Show one object in full, with its replicas and events.',
    examples: [
      ['A service', '$0 describe service hello'],
      ['A replica', '$0 describe assignment/hello-7-0'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });

  protected override async run(): Promise<void> {
    const format = this.outputFormat();
    const { kind, name } = parseTarget(this.kind, this.name);
    if (name === undefined) {
      throw new OrionError('USAGE', `describe needs a name: orion describe ${kind.singular} NAME`);
    }
    if (kind.name === 'Peer') return this.#describePeer(format, name);
    const description = await describe(this.client(), kind.name, name);
    await this.show(format, description, {
      table: renderDescription,
      names: () => [objectName(kind.singular, name)],
    });
  }

  async #describePeer(format: OutputFormat, id: string): Promise<void> {
    const { peers, alarms } = await this.client().cluster();
    const object = peers.find((peer) => peer.id === id);
    if (object === undefined) throw new OrionError('NOT_FOUND', `There is no peer ${id}.`);
    const description = { object, alarms: alarms.filter(({ peer }) => peer === id) };
    await this.show(format, description, {
      table: (value, style) =>
        renderFacts(factsOf('Peer', value.object, { nowMs: Date.now() }), style) +
        value.alarms
          .map(({ kind, message }) => `${style.paint(printable(`ALARM ${kind}: ${message}`), 'bad')}\n`)
          .join(''),
      names: () => [objectName('peer', id)],
    });
  }
}

async function describe(client: OrionClient, kind: ObjectKind, name: string): Promise<Description> {
  const object = await client.get(collectionOf(kind), name);
  const own = ownAssignments(object);
  const about = `spec.regarding.kind=${kind},spec.regarding.name=${name}`;
  const [services, runs, assignments, events] = await Promise.all([
    object.kind === 'Route' ? client.listAll('services') : undefined,
    kind === 'Job' ? client.listAll('runs', { fieldSelector: `spec.job=${name}` }) : undefined,
    own === undefined ? undefined : client.listAll('assignments', { fieldSelector: own }),
    kind === 'Event' ? undefined : client.listAll('events', { fieldSelector: about }),
  ]);
  return {
    object,
    ...(services !== undefined && { services: services.items.filter(isBehind(object)) }),
    ...(runs !== undefined && { runs: inOrder('Run', runs.items) }),
    assignments: assignments?.items ?? [],
    events: inOrder('Event', events?.items ?? []),
  };
}

const isBehind =
  (object: OrionObject) =>
  ({ metadata }: Service): boolean =>
    object.kind === 'Route' && [object.spec.service, object.spec.canary?.service].includes(metadata.name);

function ownAssignments(object: OrionObject): string | undefined {
  const { name } = object.metadata;
  if (object.kind === 'Route') {
    const { service } = object.spec;
    return service === undefined ? undefined : `spec.service=${service}`;
  }
  if (object.kind === 'Service') return `spec.service=${name}`;
  return object.kind === 'Node' ? `spec.node=${name}` : undefined;
}

function renderDescription(
  { object, services = [], runs = [], assignments, events }: Description,
  style: TableStyle,
): string {
  const serviceOf = (name: string): Service | undefined =>
    services.find(({ metadata }) => metadata.name === name);
  const conditions = 'conditions' in object.status ? object.status.conditions : [];
  const sections = [
    renderFacts(factsOf(object.kind, object, { nowMs: Date.now(), serviceOf }), style),
    section('Conditions', conditions, (items) =>
      renderTable(
        [
          { title: 'TYPE', cell: (one) => one.type },
          {
            title: 'STATUS',
            cell: (one) => one.status,
            tone: (one) => (one.status === 'True' ? 'good' : 'warning'),
          },
          { title: 'REASON', cell: (one) => one.reason },
          { title: 'MESSAGE', cell: (one) => one.message },
        ],
        items,
        style,
      ),
    ),
    section('Runs', runs, (items) =>
      renderTable(columnsOf('Run', Date.now), items, { ...style, isWide: false }),
    ),
    section('Assignments', assignments, (items) =>
      renderTable(columnsOf('Assignment', Date.now), items, { ...style, isWide: false }),
    ),
    section('Events', events, (items) =>
      renderTable(columnsOf('Event', Date.now), items, { ...style, isWide: false }),
    ),
  ];
  return sections.filter((text) => text !== '').join('\n');
}

/** Nothing where there is nothing to show. */
function section<T>(title: string, items: readonly T[], render: (items: readonly T[]) => string): string {
  return items.length === 0 ? '' : `${title}:\n${render(items)}`;
}
