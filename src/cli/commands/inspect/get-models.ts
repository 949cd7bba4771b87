// `orion get models`. A model is not a stored object, so the CLI derives it from the services, as the dashboard does.

import type { OrionClient } from '../../../client/index.ts';
import { type ListedModel, modelColumns, modelsOf } from '../../../views/apps/models.ts';
import { World } from '../../../views/model/world.ts';
import { listIfKnown } from '../../connection/endpoints.ts';
import { terminalTone } from '../../output/columns.ts';
import type { Views } from '../../output/output.ts';
import { type Column, renderTable } from '../../output/table.ts';

export async function readModels(client: OrionClient): Promise<readonly ListedModel[]> {
  const collections = ['services', 'assignments', 'modelusages'] as const;
  const lists = await Promise.all(collections.map((one) => listIfKnown(client, one)));
  const world = new World();
  world.reset(lists.flat(), 0);
  return modelsOf(world, Date.now());
}

export const modelTableColumns = modelColumns.map(({ title, value, tone }): Column<ListedModel> => ({
  title,
  cell: (model) => String(value(model)),
  tone: (model) => tone && terminalTone(tone(model)),
}));

export const modelViews = (models: readonly ListedModel[]): Views<unknown> => ({
  table: (_records, style) => renderTable(modelTableColumns, models, style),
  names: () => models.map(({ name }) => `model/${name}`),
});
