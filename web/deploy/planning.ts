// Plans a form against the cluster that the page shows. Nothing here writes, except `send`.

import type { AppForm } from '../../src/importing/form/fields.ts';
import { withKeptParts } from '../../src/importing/form/kept-parts.ts';
import { type FormCluster, type Proposal, proposalOf } from '../../src/importing/form/proposal.ts';
import { lostBy, overwrittenBy, withChangedValues } from '../../src/importing/form/revision.ts';
import { runningForm } from '../../src/importing/form/running-form.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { appNameOf } from '../../src/model/apps.ts';
import { clusterFactsOf, type StoredValue } from '../../src/model/commit-plan.ts';
import { clusterSizeOf } from '../../src/model/data-facts.ts';
import type { Job, Route, Service } from '../../src/model/objects.ts';
import { composeDataText } from '../../src/model/volumes/compose-data.ts';
import type { ApplyResponse } from '../../src/protocol/api/api.ts';
import { store } from '../live/store.ts';
import { client, may, ticket } from '../session/session.ts';

export interface Edit {
  readonly form: AppForm;
  /** The form before the edit. Without one, the edit may not replace an app. */
  readonly deployed: AppForm | undefined;
}

export interface Proposals {
  readonly proposal: Proposal;
  /** That of a Compose file before its edit. */
  readonly unedited: Proposal | undefined;
}

export interface Review extends Proposals {
  readonly response: ApplyResponse;
  /** The parts and changes that the app would lose. They need the user's consent. */
  readonly losses: readonly string[];
}

export async function propose(edit: Edit): Promise<Proposals> {
  const { form, deployed } = edit;
  const cluster = await clusterFor(edit);
  const unedited = isPasted(deployed)
    ? await proposalOf(deployed, cluster).catch(() => undefined)
    : undefined;
  return { proposal: withChangedValues(await proposalOf(form, cluster), unedited, exists), unedited };
}

export async function review(edit: Edit, { proposal, unedited }: Proposals): Promise<Review> {
  const response = await send(edit, { proposal, unedited }, { dryRun: true });
  if (isPasted(edit.form)) await assertNoComposeData(proposal);
  if (!isPasted(edit.deployed)) return { proposal, unedited, response, losses: [] };
  const overwritten = overwrittenBy(response, await driftOf(edit.deployed));
  const losses = [...overwritten, ...lostBy(proposal, partsOf(proposal.name).services)];
  return { proposal, unedited, response, losses };
}

export function send(
  { deployed }: Edit,
  { proposal, unedited }: Proposals,
  { dryRun }: { readonly dryRun: boolean },
): Promise<ApplyResponse> {
  const isNew = deployed === undefined;
  const { manifests, values } = isPasted(deployed)
    ? withKeptParts(proposal, unedited, partsOf(proposal.name))
    : proposal;
  const text = JSON.stringify(manifests.length === 1 ? manifests[0] : manifests);
  return client.deploy({ manifests: text, values: [...values], isNew }, { dryRun, prune: !isNew });
}

/** The plan for deploying `form` again. Undefined if the cluster would refuse that. */
export function driftOf(form: AppForm): Promise<ApplyResponse | undefined> {
  const edit = { form, deployed: form };
  return propose(edit)
    .then((proposals) => send(edit, proposals, { dryRun: true }))
    .catch(() => undefined);
}

/** `deployed` with the changes that its app has had since. */
export async function asItRuns(deployed: AppForm): Promise<AppForm> {
  if (!isPasted(deployed)) return deployed;
  return clusterFor({ form: deployed, deployed })
    .then((cluster) => runningForm(deployed, partsOf(deployed.name), cluster))
    .catch(() => deployed);
}

interface Parts {
  readonly services: readonly Service[];
  readonly routes: readonly Route[];
  readonly jobs: readonly Job[];
}

export function partsOf(app: string): Parts {
  const { objects } = store.world;
  const own = <Part extends Service | Route | Job>(all: ReadonlyMap<string, Part>): readonly Part[] =>
    [...all.values()].filter((one) => appNameOf(one) === app);
  return { services: own(objects.Service), routes: own(objects.Route), jobs: own(objects.Job) };
}

const isPasted = (form: AppForm | undefined): form is AppForm & { readonly source: 'compose' } =>
  form?.source === 'compose';

const exists = ({ kind, name }: StoredValue): boolean =>
  store.world.objects[kind === 'secret' ? 'Secret' : 'Setting'].has(name);

async function assertNoComposeData({ name, manifests }: Proposal): Promise<void> {
  const mounts = manifests.flatMap(({ spec }) => spec.services).flatMap((one) => one.mounts ?? []);
  const [found] = await client.findComposeData(
    name,
    mounts.flatMap(({ volume }) => volume ?? []),
  );
  if (found !== undefined) throw new OrionError('CONFLICT', composeDataText(name, found));
}

async function clusterFor({ form, deployed }: Edit): Promise<FormCluster> {
  const cluster = store.world.cluster ?? (await client.cluster()); // The first stats come after the objects.
  const { services, settings, objects } = store.world;
  return {
    keptSecrets: isPasted(deployed) ? [...objects.Secret.keys()] : [],
    planRepository: (app, body) => client.repository(app).plan(body),
    factsFor: (app) =>
      clusterFactsOf(app, {
        isSecure: ticket() !== undefined,
        ...clusterSizeOf(cluster),
        // A Compose file keeps the mounts and the protection that its app has.
        services: [...services.values()].filter(
          ({ metadata }) => form.source === 'compose' || metadata.owner !== app,
        ),
        settings: [...settings.values()],
        volumes: [...objects.Volume.values()],
        nodes: [...objects.Node.values()],
        stacks: {
          isAdmin: may('admin'),
          routes: [...objects.Route.values()],
          peers: cluster.peers,
          level: cluster.level?.active,
        },
      }),
  };
}
