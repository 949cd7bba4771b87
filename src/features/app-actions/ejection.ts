// The routes of `orion eject`. They read the state, so the app may be stopped or failing.
//
// J1. No other route returns a secret. This one gives an admin those that `orion exec` shows in the app's containers, and the
//     passwords of their shares. Those of builds and registries stay in the cluster.

import { isUtf8 } from 'node:buffer';
import { posix } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import { appNamed } from '../../model/apps.ts';
import { commitVariables } from '../../model/commit.ts';
import type { Service, Workload } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { fileKeyUse, type SecretUse, workloadUses } from '../../model/security/secret-uses.ts';
import { boundNode } from '../../model/services/binding.ts';
import { ejectedTagOf, pinnedNameOf } from '../../model/services/ejected-image.ts';
import { keptSecret, keptSetting } from '../../model/services/kept-values.ts';
import { withCurrentFiles } from '../../model/services/mounted-files.ts';
import { lineOf, workloadWith } from '../../model/services/references.ts';
import { substituted } from '../../model/services/substitution.ts';
import type { ContainerContents } from '../../protocol/api/ejection.ts';
import { callerOf } from '../../server/api/callers.ts';
import { type Registrar, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { queryOf } from '../../server/api/request.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { handleTunnel } from '../../server/api/resources/tunnels.ts';
import { jsonResponse, type Spec, unavailable, upgradeResponses } from '../../server/api/spec/route.ts';
import type { FeatureHost } from '../../server/feature.ts';
import type { View } from '../../server/state/view.ts';

export const ejectionSpec = {
  ejection: {
    method: 'get',
    path: '/api/apps/{name}/ejection',
    access: 'admin',
    grantsAccess: true,
    tag: 'apps',
    summary: 'Read the variables, files and secrets of the containers of an app',
    description: 'The secrets are in plain text, and an event of each service names the caller.',
    responses: { 200: jsonResponse('Ejection', 'what its containers get') },
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
  ejectedImage: {
    method: 'get',
    path: '/api/services/{name}/image',
    access: 'admin',
    tag: 'tunnels',
    summary: 'Export the image of a service from the engine of a node',
    description:
      'A WebSocket like that of the export of a volume, with the output of `docker save`. That is empty if a registry serves the image to everyone.',
    responses: upgradeResponses,
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
} as const satisfies Spec;

interface EjectionParts extends Pick<FeatureHost, 'onEvent'> {
  readonly tunnels: Pick<FeatureHost['tunnels'], 'assertReachable' | 'attach'>;
}

export const ejectionRoutes = ({ tunnels, onEvent }: EjectionParts): readonly Handler[] => [
  handle(ejectionSpec.ejection, async ({ context, request, reply, params, readView, isLeader, forward }) => {
    if (!isLeader()) return forward(); // It records the events.
    const view = await readView();
    const app = appNamed(params.name, [...view.services.values()]);
    if (app === undefined) throw new OrionError('NOT_FOUND', `There is no app "${params.name}".`);
    const services = app.services.map((service) => contentsOf(service, view, context.registrar));
    for (const { kind, metadata } of app.services) {
      const regarding = { kind, name: metadata.name, uid: metadata.uid };
      const message = `${callerOf(request.raw).name} read its variables, files and secrets`;
      onEvent({ regarding, type: 'Normal', reason: 'SecretsRead', message, source: 'peer' });
    }
    return sendJson(reply.header('cache-control', 'no-store'), 200, { services });
  }),

  ...handleTunnel(ejectionSpec.ejectedImage, ({ unredactedView: view }, request, name) => {
    queryOf(request, []);
    const service = findObject(view, 'Service', name);
    const { image: pin, spec, pushed, revision } = lastRunOf(service, view) ?? {};
    // Each node may have its own build, so the one with the data comes first.
    const node = [boundNode(service, 0), view.assignmentsOfService(name)[0]?.spec.node]
      .concat(Object.keys(pin?.nodes ?? {}))
      .find((one) => one !== undefined && view.nodes.get(one)?.status.state === 'ready');
    if (pin === undefined || node === undefined)
      throw new OrionError('CONFLICT', `No ready node has run the image of ${name}: start its app once.`);
    tunnels.assertReachable(node);
    const served =
      spec?.image === undefined || pushed !== undefined ? undefined : pinnedNameOf(spec.image, pin);
    const stored =
      pushed?.find(({ arch }) => arch === view.nodes.get(node)?.status.arch) ??
      view.assignmentsOfService(name).find((one) => one.spec.node === node && one.spec.revision === revision)
        ?.spec.storedImage;
    const image = { id: pin.nodes[node] ?? pin.id, tag: ejectedTagOf(name, pin), served, stored };
    return (client) => tunnels.attach(client, node, (id) => ({ type: 'images.export', id, image }));
  }),
];

const revisionsOf = ({ metadata }: Service, view: View): readonly RevisionRow[] =>
  view.revisionsOf(metadata.name).filter(({ serviceUid }) => serviceUid === metadata.uid);

/** The data belongs to this one. A later revision may name an image that has never started. */
const lastRunOf = (service: Service, view: View): RevisionRow | undefined =>
  revisionsOf(service, view).findLast(({ image }) => image !== undefined);

/** As the next replica would get it. */
function workloadOf(service: Service, view: View): Workload {
  const { kept } = revisionsOf(service, view).find((row) => row.revision === service.status.revision) ?? {};
  return workloadWith(
    service.spec,
    (name) => keptSetting(kept, name) ?? view.settings.get(name)?.spec.data,
    (name) => keptSecret(kept, name) ?? view.table('secret').get(name)?.spec,
  );
}

function contentsOf(service: Service, view: View, registrar: Registrar): ContainerContents {
  const open = (use: SecretUse | undefined): Buffer => {
    const base64 = use && registrar.openSecret(use, 'base64');
    if (base64 !== undefined) return Buffer.from(base64, 'base64');
    throw new OrionError('CONFLICT', `The secret ${use?.secret} cannot be decrypted: set it again.`);
  };
  const workload = withCurrentFiles(service, workloadOf(service, view));
  const { path, files = [], mountedFiles = [], usedSecrets, container = {} } = workload;
  const read = (name: string): Buffer => open(workloadUses(workload).find(({ secret }) => secret === name));
  const secrets: Record<string, string> = {};
  const readLine = (name: string): string => (secrets[name] = lineOf(read(name).toString()));
  const plain = { ...workload.env, ...commitVariables(service.status.commit) };
  const env = { ...plain };
  for (const [name, parts] of Object.entries(usedSecrets?.env ?? {}))
    env[name] = parts.map((part) => (typeof part === 'string' ? part : readLine(part.secret))).join('');
  for (const { password } of container.shares ?? []) if (password !== undefined) readLine(password);
  const fileOf = (file: string, data: Buffer, isSecret: boolean): ContainerContents['files'][number] => {
    const text = substituted(data.toString(), container.substitute, isSecret ? env : plain);
    return {
      target: posix.resolve(path, file),
      base64: (isUtf8(data) ? Buffer.from(text) : data).toString('base64'),
      mode: (isSecret ? 0o644 : 0o444) | (container.executable?.includes(file) === true ? 0o111 : 0),
      isSecret,
    };
  };
  const {
    image: pin,
    spec = service.spec,
    pushed = service.status.pushedImage,
  } = lastRunOf(service, view) ?? {};
  return {
    name: service.metadata.name,
    image: {
      name: spec.image,
      pin: pin && { id: pin.id, digests: pin.digests },
      isStored: (pushed ?? spec.dockerfile) !== undefined,
    },
    env,
    files: [
      ...files.map((one) => fileOf(one.path, Buffer.from(one.data), false)),
      ...(usedSecrets?.files ?? []).map((one) => fileOf(one.path, read(one.secret), true)),
    ],
    mountedFiles: mountedFiles.map(({ target, files: { digest, bytes, key } }) => ({
      target,
      files: { digest, bytes },
      secret: key && open(fileKeyUse(key)).toString(),
    })),
    secrets,
  };
}
