// Adapts the fields that services and jobs share for a preview.

import { OrionError } from '../../lib/errors.ts';
import type { JobSpec, ServiceSpec } from '../../model/objects.ts';
import type { Placement } from '../../model/scheduling/placement-schema.ts';
import { raisedUlimit } from '../../model/security/privileges.ts';
import { joinedServiceOf } from '../../model/services/container-options.ts';
import type { ContainerOptions } from '../../model/services/container-schema.ts';
import type { Dockerfile } from '../../model/services/dockerfile-schema.ts';
import type { VolumeMount } from '../../model/services/volume-schema.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { type AllFields, allowed, type PreviewScope, unlessEmpty } from './preview-scope.ts';

type Program = Pick<ServiceSpec, Exclude<keyof ServiceSpec & keyof JobSpec, 'onIsolation'>>;

/** `app`: that of the preview, if it is one. Throws INVALID. */
export function previewProgram(
  scope: PreviewScope,
  name: string,
  spec: Program,
  app: string | undefined,
): AllFields<Program> {
  const isContainer = spec.runtime === 'container';
  if (!isContainer && spec.source === undefined) {
    throw new OrionError(
      'INVALID',
      `The preview of "${name}" would share the directory ${spec.path} with production: give it a \`source\`.`,
    );
  }
  const isOwnFile = ({ path }: { readonly path: string }): boolean | undefined =>
    isContainer || !path.startsWith('/') || scope.omit(`the file ${path} on the node`, path);
  const files = spec.files?.filter(isOwnFile).flatMap((file) => {
    const setting = scope.value('setting', file.setting);
    return setting === undefined ? [] : [{ setting, path: file.path }];
  });
  const secretFiles = spec.secrets?.files?.filter(isOwnFile).flatMap((file) => {
    const secret = scope.value('secret', file.secret);
    return secret === undefined ? [] : [{ secret, path: file.path }];
  });
  const dependencies = spec.dependsOn?.filter(
    (one) => scope.services.has(one) || scope.omit(`the dependency on ${one}`, one),
  );
  return {
    runtime: spec.runtime,
    runtimeVersion: spec.runtimeVersion,
    source: spec.source,
    path: spec.path,
    entry: spec.entry,
    image: spec.image,
    resources: { ...spec.resources, gpuMemory: scope.omit('GPUs', spec.resources.gpuMemory) },
    stop: spec.stop,
    app,
    build: spec.build && scope.text(spec.build),
    command: spec.command && scope.texts(spec.command),
    args: scope.texts(spec.args),
    env: withOwnQueues(scope, scope.variables(spec.env, false)),
    files,
    secrets: { env: scope.variables(spec.secrets?.env ?? {}, true), files: secretFiles },
    dockerfile: spec.dockerfile && previewDockerfile(scope, spec.dockerfile),
    container: isContainer ? previewContainer(scope, name, spec) : undefined,
    volumes: spec.volumes?.map(({ volume, target, readOnly, subPath }) =>
      allowed<VolumeMount>({ volume: scope.name(volume), target, readOnly, subPath, fromImage: undefined }),
    ),
    // A stored key would open the files of production.
    mountedFiles: spec.mountedFiles?.filter(
      ({ files: { key }, target }) => key === undefined || scope.omit(`the stored files for ${target}`, key),
    ),
    dependsOn: dependencies?.map((one) => scope.name(one)),
    renamed: Object.fromEntries(
      [...scope.services.keys(), ...volumeNamesOf(spec)].map((one) => [one, scope.name(one)]),
    ),
    placement: previewPlacement(scope, spec.placement),
    mounts: scope.omit('host mounts', spec.mounts),
    devices: scope.omit('devices', spec.devices),
  };
}

/** Renames a queue of the manifest where it is the value of a variable such as `MAIL_QUEUE`. */
function withOwnQueues(scope: PreviewScope, env: Readonly<Record<string, string>>): Record<string, string> {
  const { services, jobs = [] } = scope.manifest;
  const isQueue = (name: string): boolean =>
    services.some(({ spec }) => spec.scale?.queue === name) ||
    jobs.some(({ spec }) => spec.triggers?.some(({ queue }) => queue === name));
  return Object.fromEntries(
    Object.entries(env).map(([name, value]) => [
      name,
      /queue/i.test(name) && isQueue(value) ? scope.name(value) : value,
    ]),
  );
}

const previewDockerfile = (scope: PreviewScope, { file, target, args, secrets }: Dockerfile): Dockerfile =>
  allowed<Dockerfile>({
    file,
    target,
    args: mapValues(args, (value) => scope.text(value)),
    secrets: mapValues(secrets, (name) => scope.value('secret', name)),
  });

function mapValues(
  record: Readonly<Record<string, string>> | undefined,
  change: (value: string) => string | undefined,
): Record<string, string> | undefined {
  const entries = Object.entries(record ?? {}).flatMap(([key, value]) => {
    const changed = change(value);
    return changed === undefined ? [] : [[key, changed] as const];
  });
  return unlessEmpty(entries) && Object.fromEntries(entries);
}

const previewPlacement = (scope: PreviewScope, { labels, where, strategy, gpus }: Placement): Placement =>
  allowed<Placement>({
    labels,
    where,
    strategy,
    gpus: scope.omit('GPUs', gpus),
    spreadBy: undefined,
    plugin: undefined,
    apart: undefined,
    rebalance: undefined,
  });

function previewContainer(
  scope: PreviewScope,
  name: string,
  { container: options = {}, app }: Program,
): ContainerOptions {
  const omit = (option: keyof ContainerOptions): undefined =>
    scope.omit(`container.${option}`, options[option]);
  const joined = (option: 'network' | 'pid' | 'ipc'): string | undefined => {
    const service = joinedServiceOf(options[option]);
    return service === undefined ? omit(option) : `service:${scope.name(service)}`;
  };
  const network = options.network === 'none' && options.lan === undefined ? 'none' : joined('network');
  return allowed<ContainerOptions>({
    pull: options.pull,
    user: options.user,
    healthcheck: options.healthcheck,
    hostname: options.hostname,
    capDrop: options.capDrop,
    groups: options.groups,
    shmSize: options.shmSize,
    tmpfs: options.tmpfs,
    readOnly: options.readOnly,
    init: options.init,
    ulimits: raisedUlimit(options) === undefined ? options.ulimits : omit('ulimits'),
    dns: options.dns,
    tty: options.tty,
    stdin: options.stdin,
    substitute: options.substitute,
    executable: options.executable,
    retry: options.retry,
    credentials: options.credentials && scope.value('secret', options.credentials),
    // The network of the preview is private, so the original name can stay in use there.
    aliases:
      app !== undefined && network === undefined
        ? [...new Set([name, ...(options.aliases ?? [])])]
        : undefined,
    network,
    pid: joined('pid'),
    ipc: joined('ipc'),
    privileged: omit('privileged'),
    capAdd: omit('capAdd'),
    sysctls: omit('sysctls'),
    securityOptions: omit('securityOptions'),
    lan: omit('lan'),
    runtime: omit('runtime'),
    deviceRules: omit('deviceRules'),
    userns: omit('userns'),
    cgroup: omit('cgroup'),
    uts: omit('uts'),
    // These lead to servers of production.
    shares: omit('shares'),
    extraHosts: omit('extraHosts'),
    dnsSearch: omit('dnsSearch'),
    // Programs such as Traefik would send it the traffic of production.
    labels: omit('labels'),
  });
}
