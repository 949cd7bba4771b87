// Asks nodes about the data of an app: before `orion start` converts it, and at later starts for edits of the originals.

import type { OrionClient } from '../../../../client/index.ts';
import type { Finding } from '../../../../importing/draft.ts';
import { isOrionError } from '../../../../lib/errors.ts';
import type { Volume } from '../../../../model/objects.ts';
import {
  conversionLimits,
  type Survey,
  type SurveyBody,
} from '../../../../model/volumes/conversion-schema.ts';
import type { OriginalSource } from '../../../../model/volumes/status-schema.ts';
import type { LiveLines } from '../../../output/live-lines.ts';

export const emptySurvey: Survey = { findings: [], isMeasuring: false, spareBytes: 0 };

/** Waits until the node has measured everything. */
export async function surveyOn(
  client: OrionClient,
  node: string,
  body: SurveyBody,
  lines?: LiveLines,
): Promise<Survey> {
  for (;;) {
    const survey = await client.survey(node, body);
    lines?.show(survey.isMeasuring ? [{ key: 'survey', text: `measuring the data on ${node}` }] : []);
    if (!survey.isMeasuring) return survey;
  }
}

/** Undefined if the user is no admin, or if the node is down or gone. */
export const surveyIfPossible = (
  client: OrionClient,
  node: string,
  body: SurveyBody,
): Promise<Survey | undefined> =>
  surveyOn(client, node, body).catch((error: unknown) => {
    if (isOrionError(error, 'FORBIDDEN', 'CONFLICT', 'NOT_FOUND')) return undefined;
    throw error;
  });

interface Edit {
  readonly volume: string;
  /** As `orion volume import` takes it. */
  readonly from: string;
  readonly isFile: boolean;
  /** Undefined: the original was too large to be searched. */
  readonly file: string | undefined;
}

const importForm = (source: OriginalSource): string | undefined =>
  source.kind === 'image' ? undefined : source.kind === 'path' ? source.path : `docker:${source.volume}`;

/** The originals of `volumes` that have changed since their conversion. A node that cannot be asked has none. */
export async function editsOf(client: OrionClient, volumes: readonly Volume[]): Promise<readonly Edit[]> {
  const all = volumes.flatMap(({ metadata, status: { original } }) => {
    const form = original && importForm(original.source);
    return original === undefined || form === undefined ? [] : { ...original, volume: metadata.name, form };
  });
  const onNode = async (node: string): Promise<readonly Edit[]> => {
    const own = all.filter((one) => one.node === node).slice(0, conversionLimits.originalsMax);
    const originals = own.map(({ source, readAt }) => ({ source, editedSince: readAt }));
    const { findings } = await client.survey(node, { originals }).catch((error: unknown) => {
      if (isOrionError(error, 'FORBIDDEN', 'CONFLICT', 'NOT_FOUND', 'BUSY', 'TIMEOUT')) return emptySurvey;
      throw error;
    });
    return own.flatMap(({ volume, form, isFile = false }, at) => {
      const { edited: file, isPartlySearched = false } = findings[at] ?? {};
      return file === undefined && !isPartlySearched ? [] : { volume, from: `${node}:${form}`, isFile, file };
    });
  };
  return (await Promise.all([...new Set(all.map(({ node }) => node))].map(onNode))).flat();
}

/** `isNew`: the app is not in the cluster, so it may have run under Compose since the conversion. */
export function commentOn({ volume, from, isFile, file }: Edit, isNew: boolean): readonly Finding[] {
  if (file === undefined && !isNew) return [];
  const what = file === undefined ? `${from} may have` : `${file} has`;
  const replace = isFile
    ? ''
    : ` To replace all data of the volume: orion volume import ${volume} --from ${from}`;
  const text = `${what} changed since it was copied into the volume ${volume}, and the app does not see that. \`orion cp\` copies a file into a service, and x-orion.local keeps a path on its node.${replace}`;
  return [{ urgency: isNew ? 'todo' : 'check', path: [], text }];
}
