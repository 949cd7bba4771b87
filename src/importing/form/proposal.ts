// Turns the deploy form into manifests and their secrets. Each proposal starts from the source, so it keeps nothing of an earlier one.

import { parse } from 'yaml';
import type { PlanBody, RepositoryBody } from '../../features/git/schema.ts';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { type RandomRecipe, randomSecret } from '../../lib/random-secret.ts';
import type { ClusterFacts, StoredValue, UnsetUse } from '../../model/commit-plan.ts';
import { publishedNumbers } from '../../model/network/published-ports.ts';
import { plainOriginOf } from '../../model/plain-tokens.ts';
import { Passwords } from '../../model/templates/passwords.ts';
import { templates } from '../../model/templates/templates.ts';
import type { RepositoryPlan } from '../../protocol/api/deploy.ts';
import { commitText } from '../../views/commit-text.ts';
import {
  addReadyCheck,
  addRoute,
  hostIn,
  setPort,
  setVolumes,
  type WrittenManifest,
  type WrittenService,
} from './additions.ts';
import { ofCompose } from './compose-source.ts';
import { type AppForm, appName, fieldError, labels } from './fields.ts';
import { secretsOfForm } from './kept-form.ts';
import { splitVariables } from './variables.ts';

export interface Proposal {
  readonly name: string;
  readonly manifests: readonly WrittenManifest[];
  readonly values: readonly StoredValue[];
  readonly notes: readonly string[];
  /** The values of a Compose file that lack a variable. */
  readonly unset?: readonly UnsetUse[];
  /** To follow once the manifests are applied. */
  readonly repository?: RepositoryBody;
  /** A command to run once the app is ready. */
  readonly next?: string;
}

export interface FormCluster {
  readonly factsFor: (app: string) => ClusterFacts;
  /** Secrets that a new password must not replace, so that an undo finds them as they were. */
  readonly keptSecrets?: readonly string[];
  readonly planRepository: (app: string, body: PlanBody) => Promise<RepositoryPlan>;
}

interface Input extends Pick<FormCluster, 'planRepository'> {
  readonly name: string;
  readonly form: AppForm;
  readonly env: Readonly<Record<string, string>>;
  readonly facts: ClusterFacts;
  readonly keptSecrets: readonly string[];
}

type Part = Omit<Proposal, 'name'>;

const sources = { image: ofImage, git: ofRepository, template: ofTemplate, compose: ofCompose };

/** Throws an OrionError that names the field or the line. */
export async function proposalOf(
  form: AppForm,
  { factsFor, planRepository, keptSecrets = [] }: FormCluster,
): Promise<Proposal> {
  const name = appName(form);
  const facts = factsFor(name);
  const { env, values } = splitVariables(form.variables, {
    owner: name,
    isSecure: facts.isSecure,
    taken: [...keptSecrets, ...secretsOfForm(form)],
  });
  const part = await sources[form.source]({ name, form, env, facts, planRepository, keptSecrets });
  const notes = part.manifests.flatMap(({ spec }) => spec.services).flatMap((one) => notesOn(one, facts));
  return {
    ...part,
    name,
    values: [...values, ...part.values],
    notes: [...new Set([...part.notes, ...notes])],
  };
}

/** What a user must not overlook among the fields of the plan. */
const notesOn = (
  { name, ports = [], mounts = [] }: WrittenService,
  { volumes }: ClusterFacts,
): readonly string[] => [
  ...ports
    .filter(({ publish, address }) => publish !== undefined && address === undefined)
    .map(
      (port) =>
        `Every machine will serve ${name} on ${port.count === undefined ? 'port' : 'ports'} ${publishedNumbers(port)}.`,
    ),
  ...mounts
    .filter(({ volume = '' }) => volumes.includes(volume))
    .map(({ volume }) => `The volume ${volume} exists, and keeps its data.`),
];

const firstService = ([manifest]: readonly WrittenManifest[]): WrittenService =>
  present(manifest?.spec.services[0], 'the source has a service');

function configure(service: WrittenService, { form, env, facts }: Input): void {
  service.env = { ...service.env, ...env };
  setPort(service, form, facts);
  addReadyCheck(service);
  setVolumes(service, form);
}

function ofImage(input: Input): Part {
  const { name, form, facts } = input;
  const service: WrittenService = { name, image: form.image.trim() };
  const manifests = [
    { apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec: { services: [service] } },
  ];
  configure(service, input);
  addRoute(manifests, form, facts);
  return { manifests, values: [], notes: service.ports ? [] : ['It has no port, so it gets no address.'] };
}

function ofTemplate({ form, env, facts: { isSecure } }: Input): Part {
  const { servesHttp, write } = templates[form.template];
  const host = servesHttp ? hostIn(form) : undefined;
  if (host !== undefined && !isSecure)
    throw fieldError(
      labels.host,
      'this template uses HTTPS, which needs a secure cluster: orion cluster lock',
    );
  const { manifest: text, next } = write({ passwords: new Passwords({ areSecrets: true }), host });
  // An insecure cluster keeps the passwords as settings.
  const manifest = parse(
    isSecure ? text : text.replaceAll('${secrets.', '${settings.'),
  ) as WrittenManifest & {
    readonly spec: { secrets?: readonly (RandomRecipe & { readonly name: string })[] };
  };
  const service = firstService([manifest]);
  service.env = { ...service.env, ...env };
  if (isSecure) return { manifests: [manifest], values: [], notes: [], next };
  const { secrets = [], ...spec } = manifest.spec;
  return {
    manifests: [{ ...manifest, spec }],
    values: secrets.map((one) => ({
      kind: 'setting',
      name: one.name,
      data: randomSecret(one),
      isGenerated: true,
    })),
    notes: ['Its passwords are settings, which are not encrypted.'],
    next,
  };
}

/**
 * The form adds only what later commits keep: the route, the variables of a Compose file, and everything of a service that no file
 * describes (A1 of src/project/detect/service.ts).
 */
async function ofRepository(input: Input): Promise<Part> {
  const { name, form, env, facts } = input;
  const token = form.token.trim() || undefined;
  const origin = token && plainOriginOf(form.url.trim());
  if (origin !== undefined && origin !== form.allowedOrigin)
    throw fieldError(labels.token, `it would go unencrypted to ${origin}: use https or ssh, or agree below`);
  const source = {
    ...(origin !== undefined && { allowHttp: true }),
    url: form.url.trim(),
    branch: form.branch.trim() || undefined,
    path: form.directory.trim() || undefined,
  };
  const variables = Object.keys(env).length > 0 ? env : undefined;
  const { basis, ...plan } = await input.planRepository(name, { ...source, token, variables });
  const manifests = [JSON.parse(plan.manifests) as WrittenManifest | WrittenManifest[]].flat();
  // Code of the repository may have written the plan.
  if (manifests.some(({ metadata }) => metadata.name !== name))
    throw new OrionError('INVALID', 'The plan of the commit names another app.');
  const decided = 'a file in the repository describes the app: set this there';
  if (basis === undefined && variables !== undefined) throw fieldError('Variables', decided);
  if (basis === 'detected') configure(firstService(manifests), input);
  else
    for (const field of ['publish', 'volumes'] as const)
      if (form[field].trim() !== '') throw fieldError(labels[field], decided);
  addRoute(manifests, form, facts);
  const credentials: StoredValue[] =
    token === undefined ? [] : [{ kind: 'secret', name: `${name}-git`, data: token }];
  return {
    manifests,
    values: [...plan.values, ...credentials],
    notes: [`Deploys ${commitText(plan.commit)}, and then each new commit of ${plan.branch}.`, ...plan.notes],
    repository: { ...source, credentials: credentials[0]?.name, ...(basis === 'compose' && { variables }) },
  };
}
