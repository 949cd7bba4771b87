// `orion get apps`. An app is not a stored object, so the CLI derives it from the services, as the dashboard does.

import type { OrionClient } from '../../../client/index.ts';
import { type App, appsOf } from '../../../views/apps/apps.ts';
import { stateTones } from '../../../views/model/states.ts';
import { World } from '../../../views/model/world.ts';
import { listIfKnown, readEndpoints } from '../../connection/endpoints.ts';
import { terminalTone } from '../../output/columns.ts';
import type { Views } from '../../output/output.ts';
import { type Column, renderTable } from '../../output/table.ts';

export async function readApps(client: OrionClient): Promise<readonly App[]> {
  const [endpoints, ...lists] = await Promise.all([
    readEndpoints(client),
    ...(['services', 'assignments', 'nodes', 'volumes'] as const).map((one) => listIfKnown(client, one)),
  ]);
  const world = new World();
  world.reset(lists.flat(), 0);
  return appsOf(world, endpoints);
}

export const appColumns: readonly Column<App>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: ({ state }) => state, tone: ({ state }) => terminalTone(stateTones[state]) },
  { title: 'SERVICES', cell: ({ services }) => services.join(','), isCut: true, leaves: 1 },
  { title: 'URL', cell: ({ urls }) => urls[0] ?? '' },
  {
    title: 'DATA',
    cell: ({ protection }) => protection.text,
    tone: ({ protection }) => terminalTone(protection.tone),
  },
];

/** The output of `-o json`. */
export const appRecord = (app: App): object => ({ ...app, protection: app.protection.text });

export const appViews = (apps: readonly App[]): Views<unknown> => ({
  table: (_records, style) => renderTable(appColumns, apps, style),
  names: () => apps.map(({ name }) => `app/${name}`),
});
