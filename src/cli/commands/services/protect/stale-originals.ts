// Keeps an app from starting on the original of a conversion under another path (N5 of src/model/volumes/conversion.ts).

import type { OrionClient } from '../../../../client/index.ts';
import type { ComposeDraft } from '../../../../importing/compose/compose.ts';
import { volumeOfTitle } from '../../../../importing/compose/translate/names.ts';
import type { Finding } from '../../../../importing/draft.ts';
import { OrionError } from '../../../../lib/errors.ts';
import type { Volume } from '../../../../model/objects.ts';
import { conversionLimits, type Recognised } from '../../../../model/volumes/conversion-schema.ts';
import { surveyIfPossible } from './survey.ts';

export interface Recognition {
  /** The paths whose original is that of the volume which replaces them. */
  readonly recognised: ReadonlySet<string>;
  readonly notes: readonly Finding[];
}

interface Situation {
  readonly draft: ComposeDraft;
  readonly volumes: readonly Volume[];
  readonly node: string;
  /** The same command with `--name`. */
  readonly commandFor: (app: string) => string;
}

/** Throws CONFLICT if a path that the app does not mount yet has such an original. */
export async function recogniseOriginals(client: OrionClient, situation: Situation): Promise<Recognition> {
  const {
    draft: { data },
    volumes,
    node,
  } = situation;
  const formers = new Map(
    volumes
      .filter(({ status }) => status.original?.source.kind === 'path')
      .map((one) => [one.metadata.name, one]),
  );
  const added = data.paths.filter(({ isMounted, obstacle }) => !isMounted && obstacle === undefined);
  const replaced = [...data.converted].flatMap(([key, volume = '']) =>
    data.isNew && key.startsWith('/') && formers.has(volume) ? key : [],
  );
  const paths = [...added.flatMap(({ path, inner }) => [path, ...inner]), ...replaced].slice(
    0,
    conversionLimits.neighboursMax,
  );
  if (formers.size === 0 || paths.length === 0) return { recognised: new Set(), notes: [] };
  const survey = await surveyIfPossible(client, node, { originals: [], recognise: paths });
  const matches = survey?.recognised ?? [];
  const notes = matches.flatMap((match): Finding | [] => {
    const path = added.find((one) => one.path === match.path || one.inner.includes(match.path));
    const volume = formers.get(match.volume);
    if (path === undefined || volume === undefined) return [];
    const day = volume.status.original?.readAt.slice(0, 10);
    const original = `the original that the volume ${match.volume} replaced on ${day}`;
    // Another instance of a running app may come from the same template.
    if (match.likeness === 'similar' && volume.status.usedBy.length > 0)
      return {
        urgency: 'check',
        path: [],
        text: `${path.title} looks like ${original}. If it is a copy of that, it lacks all later changes.`,
      };
    throw new OrionError(
      'CONFLICT',
      `${path.title} matches ${original}, and lacks all later changes. ${hintFor(match, path.title, volume, situation)} To use ${path.title} as it is, list it in x-orion.local. Nothing was changed.`,
    );
  });
  const recognised = matches.filter(({ path, volume }) => data.converted.get(path) === volume);
  return { recognised: new Set(recognised.map(({ path }) => path)), notes };
}

function hintFor(
  { path, ownPath }: Recognised,
  title: string,
  { metadata: { name }, status }: Volume,
  { commandFor }: Situation,
): string {
  const app = status.original?.app ?? '';
  if (name === volumeOfTitle(app, title))
    return `To continue ${app} from here with the current data, run \`${commandFor(app)}\`.`;
  if (ownPath !== undefined) return `To get the current data, mount ${ownPath} in place of ${path}.`;
  return `To get the current data, mount that volume: declare it with \`external: true\` and \`name: ${name}\`.`;
}
