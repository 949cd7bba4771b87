// Finds data of a Compose project that `orion start` cannot copy, so that it asks before the app starts without it.

import type { Finding } from '../../../../importing/draft.ts';
import { isFree, type ProtectionPlan } from '../../../../importing/protection.ts';
import { composeDataText } from '../../../../model/volumes/compose-data.ts';
import type { Engine } from '../../../../platform/engine/engine.ts';
import type { Home, Planning } from './home.ts';

const localTimeoutMs = 2_000;

/** `engine`: that of the user on this machine, which may be no node, or whose agent may use another engine. */
export async function notesOnUnreachedData(
  { client, draft, facts, nodes, localNode }: Planning,
  { home, plan }: { readonly home: Home; readonly plan: ProtectionPlan },
  engine: Engine,
): Promise<readonly Finding[]> {
  const { name: app, data } = draft;
  const onNodes = home.isForbidden ? await client.findComposeData(app, [...data.volumes]) : [];
  if (onNodes.length > 0) return onNodes.map((found) => todo(composeDataText(app, found)));
  const isStartedEmpty = (volume: string): boolean =>
    isFree(volume, app, facts) &&
    plan.conversions.every((one) => one.volume !== volume) &&
    facts.services.every(({ volumes }) => !volumes.includes(volume));
  const isHere = (name: string): Promise<boolean> =>
    engine.perform({ path: `/volumes/${encodeURIComponent(name)}`, timeoutMs: localTimeoutMs }).then(
      () => true,
      () => false,
    );
  const empty = [...data.engineVolumes].filter(([volume]) => isStartedEmpty(volume)).map(([, name]) => name);
  const areHere = await Promise.all(empty.map(isHere));
  const down = nodes.filter(({ status }) => status.state !== 'ready').map(({ metadata }) => metadata.name);
  const mayMissData = data.isNew && !home.hasData && down.length > 0 && plan.rows.length > 0;
  return [
    ...empty
      .filter((_, at) => areHere[at])
      .map((name) =>
        todo(
          `The engine of this machine has the volume ${name}, but no node uses that engine, so the app would start without its data. To copy it, make this machine a node, and run \`orion adopt\` here.`,
        ),
      ),
    ...home.anonymous.stranded.map(todo),
    ...(mayMissData
      ? [
          {
            // On a node, the project's directory shows where Compose has run.
            urgency: localNode === undefined ? ('todo' as const) : ('check' as const),
            path: [],
            text: `No data of ${app} was found, but nodes that are down were not searched: ${down.join(', ')}.`,
          },
        ]
      : []),
  ];
}

const todo = (text: string): Finding => ({ urgency: 'todo', path: [], text });
