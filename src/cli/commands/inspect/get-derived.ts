// `orion get apps`, `models` and `updates`. These are not stored objects, so the CLI derives them from the services, as the dashboard does.
// Whether an app survives comes from the leader.

import type { OrionClient } from '../../../client/index.ts';
import { listHigherVersions } from '../../../model/services/higher-versions.ts';
import { type ListedUpdate, listUpdates, shortImage } from '../../../model/services/updates.ts';
import { type App, appsOf } from '../../../views/apps/apps.ts';
import { listFailedChecks } from '../../../views/apps/failed-checks.ts';
import { situationsAfter } from '../../../views/apps/groups.ts';
import { type ListedModel, modelColumns, modelsOf } from '../../../views/apps/models.ts';
import { rehearsalLine } from '../../../views/apps/rehearsal.ts';
import { obstacleText, survivalLine } from '../../../views/apps/survival-line.ts';
import { readSurvival, survivalText, survivalTone } from '../../../views/apps/survival.ts';
import { fatesOf } from '../../../views/explain/fates.ts';
import { headlineOf } from '../../../views/explain/headline.ts';
import { causesOf } from '../../../views/model/causes.ts';
import type { Span } from '../../../views/model/cells.ts';
import { printable } from '../../../views/text.ts';
import { readEndpoints } from '../../connection/endpoints.ts';
import { readWorld } from '../../connection/read-world.ts';
import { terminalTone } from '../../output/columns.ts';
import type { Column } from '../../output/table.ts';
import type { Listing } from './get-all-clusters.ts';
import { obstacleColumn } from './obstacle-column.ts';

const appColumns = (situationOf: (app: App) => Span): readonly Column<App>[] => [
  { title: 'NAME', cell: ({ name }) => name },
  {
    title: 'STATE',
    cell: (app, { cells }) => (cells === undefined ? app.state : situationOf(app).text),
    tone: (app) => terminalTone(situationOf(app).tone),
  },
  { title: 'SERVICES', cell: ({ services }) => services.join(','), isCut: true, leaves: 4 },
  { title: 'URL', cell: ({ urls }) => urls[0] ?? '', leaves: 2 },
  {
    title: 'DATA',
    cell: ({ protection }) => protection.text,
    tone: ({ protection }) => terminalTone(protection.tone),
    leaves: 3,
  },
  {
    title: 'SURVIVES',
    cell: ({ view }) => (view === undefined ? '' : survivalText(view)),
    tone: ({ view }) => view && terminalTone(survivalTone(view.status)),
    leaves: 1,
  },
  { title: 'NODES', cell: ({ view }) => view?.status.nodes.join(',') ?? '', isWide: true },
  { title: 'VOLUMES', cell: ({ view }) => view?.status.volumes.join(',') ?? '', isWide: true },
];

function appDetails({ view }: App): string {
  if (view === undefined) return '';
  const { obstacles, rehearsal } = view.status;
  const lines =
    obstacles.length > 1
      ? ['Obstacles:', ...obstacles.map((one) => `  - ${obstacleText(one)}.`)]
      : [survivalLine(view)];
  if (rehearsal !== undefined) lines.push(rehearsalLine(rehearsal, Date.now()));
  return `\n${lines.map(printable).join('\n')}\n`;
}

/** The output of `-o json`. */
const appRecord = ({ data: _data, view, ...app }: App): object => ({
  ...app,
  protection: app.protection.text,
  ...view,
});

export async function readApps(client: OrionClient): Promise<Listing<App>> {
  const [endpoints, world] = await Promise.all([
    readEndpoints(client),
    readWorld(client, ['services', 'assignments', 'nodes', 'volumes', 'jobs', 'backuptargets']),
  ]);
  const items = appsOf(world, endpoints, await readSurvival(client));
  const outages = causesOf(world, Date.now()).filter((cause) =>
    fatesOf(cause, world).some(({ kind }) => kind !== 'running'),
  );
  const hasMore = items.some(({ view }) => (view?.status.obstacles.length ?? 0) > 1);
  return {
    items,
    columns: [...appColumns(situationsAfter(outages, world)), obstacleColumn],
    record: appRecord,
    details: appDetails,
    ...(outages.length > 0
      ? { cause: `${outages.map((one) => `${headlineOf(one, world)}. `).join('')}See \`orion status\`.` }
      : { footer: hasMore ? '`orion get app NAME` lists all obstacles of an app.' : '' }),
  };
}

export async function readModels(client: OrionClient): Promise<Listing<ListedModel>> {
  const world = await readWorld(client, ['services', 'assignments', 'modelusages']);
  const columns = modelColumns.map(({ title, value, tone }): Column<ListedModel> => ({
    title,
    cell: (model) => String(value(model)),
    tone: (model) => tone && terminalTone(tone(model)),
  }));
  return { items: modelsOf(world, Date.now()), columns };
}

export const updateColumns: readonly Column<ListedUpdate>[] = [
  { title: 'SERVICE', cell: ({ service }) => service },
  { title: 'APP', cell: ({ app }) => app, leaves: 2 },
  { title: 'CURRENT', cell: ({ current }) => shortImage(current), leaves: 1 },
  { title: 'AVAILABLE', cell: ({ available }) => shortImage(available).replace(/^[^@]*:/, '') },
  { title: 'NOTE', cell: ({ note = '' }) => note, isMessage: true },
];

export async function readUpdates(client: OrionClient): Promise<Listing<ListedUpdate & { name: string }>> {
  const { items: services } = await client.listAll('services');
  const updates = [...listUpdates(services), ...listHigherVersions(services)];
  return {
    items: updates.map((one) => Object.assign({ name: one.service }, one)),
    columns: updateColumns,
    footer: 'This is from the last check. `orion update --check` asks the registries now.',
    warnings: listFailedChecks(services),
  };
}
