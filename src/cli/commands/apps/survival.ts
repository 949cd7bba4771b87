// Reads whether an app survives the loss of its machine, for the commands that end with that.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import type { AppView } from '../../../protocol/api/apps.ts';
import { survivalLine } from '../../../views/apps/survival-line.ts';

/** Undefined if the app was deleted meanwhile. */
export async function survivalOf(
  client: OrionClient,
  name: string,
): Promise<(AppView & { readonly line: string }) | undefined> {
  try {
    const app = await client.app(name);
    return { ...app, line: survivalLine(app) };
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND')) return undefined;
    throw error;
  }
}
