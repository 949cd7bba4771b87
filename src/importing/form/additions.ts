// Adds the port, host name and volumes of the deploy form to the manifest of its source.

import type { ClusterFacts } from '../../model/commit-plan.ts';
import { schemeOf } from '../../model/network/port-schemes.ts';
import type { ServicePort } from '../../model/network/published-ports.ts';
import { templateHostProblem } from '../../model/templates/templates.ts';
import { validName } from '../compose/translate/names.ts';
import { defaultPortOf } from '../default-port.ts';
import { portOfImage } from '../image-ports.ts';
import { type AppForm, fieldError, labels, portIn } from './fields.ts';

/** The fields that the form reads or changes. The cluster validates the whole. */
export interface WrittenService {
  readonly name: string;
  readonly image?: string;
  readonly dockerfile?: unknown;
  env?: Readonly<Record<string, string>>;
  ports?: readonly ServicePort[];
  mounts?: readonly { readonly volume?: string; readonly target: string }[];
  health?: { readonly ready?: object };
}

export interface WrittenManifest {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly services: readonly WrittenService[];
    routes?: readonly Readonly<Record<string, unknown>>[];
  };
}

const numberOf = (port: ServicePort | undefined): number | undefined => port?.target ?? port?.port;

const isHttp = (port: ServicePort): boolean => schemeOf(port) === 'http';

/** For an app of one service. A web app without a host name gets a published port, but a database does not. */
export function setPort(service: WrittenService, form: AppForm, cluster: ClusterFacts): void {
  const [detected] = service.ports ?? [];
  const number = portIn(form, 'port') ?? numberOf(detected) ?? portOfImage(service.image ?? '');
  const asked = portIn(form, 'publish');
  const hasHost = hostIn(form) !== undefined;
  if (number === undefined && detected === undefined) {
    if (asked === undefined && !hasHost) return;
    throw fieldError(labels.port, 'enter the port on which the app listens');
  }
  const isContainer = (service.image ?? service.dockerfile) !== undefined;
  const inner = number === undefined ? {} : isContainer ? { target: number } : { port: number };
  const name = schemeOf({ name: '', protocol: 'tcp', ...inner });
  const publish = asked ?? (hasHost || name === 'tcp' ? undefined : defaultPortOf(service.name, cluster));
  service.ports = [{ name, protocol: 'tcp', ...inner, ...(publish !== undefined && { publish }) }];
}

/** Without a check, a service counts as ready even if nothing listens on its port. */
export function addReadyCheck(service: WrittenService): void {
  const [only, ...others] = (service.ports ?? []).filter(({ protocol }) => protocol !== 'udp');
  // Of several ports, some may open only after the app's setup.
  if (only !== undefined && others.length === 0)
    service.health = { ready: { tcp: only.name }, ...service.health };
}

/** A volume is named after its whole path, so that another order of the paths cannot swap their data. */
export function setVolumes(service: WrittenService, { volumes }: AppForm): void {
  const targets = volumes
    .split(',')
    .map((path) => path.trim())
    .filter(Boolean);
  if (targets.some((path) => /[\s:]/.test(path)))
    throw fieldError(
      labels.volumes,
      'list only directories of the app, with commas between them, such as /data, /config',
    );
  const mounts = targets.map((target) => ({
    volume: validName(`${service.name}-${validName(target)}`),
    target,
  }));
  if (new Set(mounts.map(({ volume }) => volume)).size < mounts.length)
    throw fieldError(labels.volumes, 'two of these directories would share a volume');
  service.mounts = mounts;
}

/** Users paste URLs, too. */
export const bareHost = (typed: string): string =>
  typed
    .trim()
    .toLowerCase()
    .replaceAll(/^https?:\/\/|\/$/g, '');

/** Throws INVALID. */
export function hostIn(form: AppForm): string | undefined {
  const host = bareHost(form.host);
  if (host === '') return undefined;
  const problem = templateHostProblem(host);
  if (problem !== undefined) throw fieldError(labels.host, problem);
  return host;
}

/** Routes the host name to the port of the form, or else to the only HTTP port. */
export function addRoute(
  manifests: readonly WrittenManifest[],
  form: AppForm,
  { isSecure }: ClusterFacts,
): void {
  const host = hostIn(form);
  const wanted = portIn(form, 'port');
  if (host === undefined && wanted === undefined) return;
  const all = manifests.flatMap(({ spec }) =>
    spec.services.flatMap(({ name, ports = [] }) => ports.map((port) => ({ spec, service: name, port }))),
  );
  const [chosen, ...others] = all.filter(({ port }) =>
    wanted === undefined
      ? isHttp(port)
      : port.protocol !== 'udp' && [numberOf(port), port.publish].includes(wanted),
  );
  if (chosen === undefined || others.length > 0) {
    const listed = all.map(
      ({ service, port }) => `${port.publish ?? numberOf(port) ?? port.name} (${service})`,
    );
    throw fieldError(
      labels.port,
      all.length === 0
        ? 'the file lists no port: add one under "ports"'
        : `enter one of the ports of the app: ${listed.join(', ')}`,
    );
  }
  if (host === undefined) return;
  const { spec, service, port } = chosen;
  const { routes = [] } = spec;
  const added = { host, service, port: port.name, ...(isSecure && { tls: 'auto' }) };
  // If the file has this route, its options stay: they may restrict access.
  const written = routes.find(
    (one) => one['host'] === host && one['service'] === service && !('path' in one),
  );
  spec.routes = [...routes.filter((one) => one !== written), { ...added, ...written, port: port.name }];
}
