// Watchtower, autoheal and their like, where they are among the services of a project. The app runs without them, and orion takes
// over their duties (../../caretakers/). An app that has one as a service already keeps it.

import { type Care, careLabels } from '../../../model/services/care.ts';
import type { Health } from '../../../model/services/health.ts';
import { careOf, caretakerOf, declinesRestarts, takeoverText } from '../../caretakers/caretaker.ts';
import type { Caretaker, Described } from '../../caretakers/described.ts';
import { declinesUpdates } from '../../caretakers/watchtower.ts';
import type { Findings } from '../../draft.ts';
import { shortNameOf } from '../../image-ports.ts';
import type { App, Member } from './app.ts';
import { labelsOf, readEnvironment } from './environment.ts';
import { containerNameOf } from './members.ts';
import { commandLineOf } from './program.ts';

/** By their image without its tag. */
export const updaters = /(?:^|\/)(?:watchtower|ouroboros|tugtainer|dockupdater)$/;
export const healers = /(?:^|\/)(?:(?:docker-)?autoheal|deunhealth)$/;

type Source = Pick<App, 'project' | 'unset'>;

export interface Staff {
  /** Without those that orion replaces. */
  readonly members: ReadonlyMap<string, Member>;
  /** The caretakers whose duties orion takes over. */
  readonly replaced: readonly Caretaker[];
}

const imageOf = ({ service }: Member): string => service.get('image')?.text() ?? '';

const isCandidate = (member: Member): boolean =>
  [updaters, healers].some((images) => images.test(shortNameOf(imageOf(member))));

/** Only the arguments, variables and mounts of a caretaker matter. */
export function describe(member: Member, source: Source): Described {
  const { title, service } = member;
  const env = new Map<string, string>();
  const own = isCandidate(member) ? service : undefined;
  if (own !== undefined) readEnvironment({ ...member, env, unsetIn: new Map() }, source);
  const [entrypoint = [], command = []] = ['entrypoint', 'command'].map((key) => {
    const field = own?.get(key);
    return field && commandLineOf(field).words;
  });
  return {
    service: title,
    name: containerNameOf(source.project, title),
    image: imageOf(member),
    labels: Object.fromEntries(labelsOf(service, source)),
    words: [...entrypoint.slice(1), ...command],
    variables: Object.fromEntries(env),
    mounts: (own?.get('volumes')?.items() ?? []).flatMap((one) => one.get('target')?.text() ?? []),
  };
}

export function withoutCaretakers(
  all: ReadonlyMap<string, Member>,
  source: Source & Pick<App, 'adapts' | 'storage'>,
  findings: Findings,
): Staff {
  const { adapts, storage } = source;
  // An app that has run without its Watchtower does not begin to update itself unasked.
  const takesUpdates =
    adapts || storage.services.length === 0 || storage.services.some(({ care }) => care?.update);
  const leftOut = [...all.values()]
    .filter((one) => isCandidate(one) && storage.serviceNamed(one.draft.name) === undefined)
    .map((member) => ({ member, caretaker: caretakerOf(describe(member, source)) }))
    .filter(
      ({ member, caretaker }) =>
        caretaker !== undefined || ((adapts || storage.services.length > 0) && replacesContainers(member)),
    );
  const members = new Map([...all].filter(([, one]) => leftOut.every(({ member }) => member !== one)));
  if (members.size === 0) return { members: all, replaced: [] };
  const replaced = leftOut.flatMap(({ member: { title, service }, caretaker }) => {
    service.accept();
    if (caretaker === undefined || (caretaker.duty === 'update' && !takesUpdates)) {
      findings.say(
        `Left out: ${title}, because only orion may replace containers. For updates, set \`x-orion: { update: auto }\`.`,
      );
      return [];
    }
    const wards = new Map(
      [...members].map(([name, one]) => [name, [careOf([caretaker], describe(one, source))]]),
    );
    // The plan of an adoption says this for the whole machine.
    if (!adapts) findings.say(`Left out: ${title}, since ${takeoverText(caretaker, wards)}.`);
    return caretaker;
  });
  return { members, replaced };
}

const replacesContainers = (member: Member): boolean =>
  updaters.test(shortNameOf(imageOf(member))) &&
  !/monitor.only(?!\W+false)/i.test(JSON.stringify(member.service));

/** Call it once `health` and `update` are set from the file, which count first. `given`: see `LoadOptions.care`. */
export function takeOver(
  app: App,
  replaced: readonly Caretaker[],
  given: Readonly<Record<string, Care>> | undefined,
): void {
  for (const member of app.members.values()) {
    const { title, draft } = member;
    const { update, restarts } =
      given === undefined ? careIn(member, replaced, app) : (new Map(Object.entries(given)).get(title) ?? {});
    if (update !== undefined && draft.get('update') === undefined && draft.get('image') !== undefined) {
      draft.set('update', update);
      draft.label(careLabels.update, 'true');
    }
    if (restarts !== true) continue;
    draft.label(careLabels.restarts, 'true');
    // The HEALTHCHECK of an image restarts its container in any case.
    const health = draft.get('health') as Health | undefined;
    if (health?.ready !== undefined) draft.set('health', { ...health, live: health.ready });
  }
}

/** What the caretakers of the file do, or else what the service has had, unless a label now declines that. */
function careIn(member: Member, replaced: readonly Caretaker[], app: App): Care {
  const stored = app.storage.serviceNamed(member.draft.name)?.care;
  if (replaced.length === 0 && stored === undefined) return {};
  const container = describe(member, app);
  return {
    update: declinesUpdates(container) ? undefined : stored?.update,
    restarts: declinesRestarts(container) ? undefined : stored?.restarts,
    ...careOf(replaced, container),
  };
}
