// Adapts a service for a preview: at most one replica, which sleeps if something can wake it.

import type { ManifestService } from '../../model/command.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import { servicePorts, storedPorts } from '../../model/network/published-ports.ts';
import { networkKeyOf } from '../../model/network/shared-networks.ts';
import type { ServiceSpec } from '../../model/objects.ts';
import { dependenciesOf } from '../../model/services/dependencies.ts';
import type { Check } from '../../model/services/health.ts';
import type { HookAction, Hooks } from '../../model/services/hooks.ts';
import type { Scale } from '../../model/services/scaling.ts';
import { previewProgram } from './preview-program.ts';
import { allowed, type PreviewScope, targetOf, unlessEmpty } from './preview-scope.ts';

/** A preview preempts nothing, and gives way to production. */
const lowestPriority = -1_000;

export function previewService(
  scope: PreviewScope,
  service: ManifestService,
  app: string | undefined,
): ManifestService {
  const { name, labels, spec } = service;
  const { health, hooks, rollout } = spec;
  const program = previewProgram(scope, name, spec, app);
  const { ports, publish } = previewPorts(scope, spec);
  const isDisabled = spec.replicas === 0 && (spec.scale ?? spec.everyNode) === undefined;
  return {
    name: scope.name(name),
    labels,
    spec: allowed<ServiceSpec>({
      ...program,
      env: { ...program.env, ...(app !== undefined && lostPortVariables(spec)) },
      restart: spec.restart,
      static: spec.static,
      wasm: spec.wasm,
      namedFiles: spec.namedFiles,
      onIsolation: spec.onIsolation,
      waitFor: previewConditions(scope, spec),
      restartWith: spec.restartWith?.map((one) => scope.name(one)),
      imageVolumes:
        spec.runtime === 'container' && spec.imageVolumes !== 'off'
          ? { cache: true, keepBeforeRollout: 0 }
          : spec.imageVolumes,
      ports,
      publish,
      replicas: isDisabled ? 0 : 1,
      scale: isDisabled || spec.restart === 'never' ? undefined : previewScale(scope, service),
      priority: lowestPriority,
      rollout: rollout && { ...rollout, canary: undefined },
      health: health && {
        startSeconds: health.startSeconds,
        ready: health.ready && previewCheck(scope, spec, health.ready),
        live: health.live && previewCheck(scope, spec, health.live),
      },
      hooks:
        hooks &&
        allowed<Hooks>({
          beforeStart: previewActions(scope, hooks.beforeStart),
          afterDeploy: previewActions(scope, hooks.afterDeploy),
          onFailure: previewActions(scope, hooks.onFailure),
        }),
      // Under its own name, so that it gets no requests of production.
      model: spec.model && { names: [scope.name(name)], slots: spec.model.slots },
      networks: previewNetworks(scope, spec),
      reachable: spec.reachable,
      metrics: undefined, // Unreviewed code must not write to Prometheus.
      update: undefined,
      everyNode: undefined,
      stopped: undefined,
    }),
  };
}

/** A preview joins no network of production. If one is internal, it gets its own of each, so that its containers are as confined. */
function previewNetworks(scope: PreviewScope, { app, networks }: ServiceSpec): ServiceSpec['networks'] {
  const all = [...scope.services.values()].flatMap((spec) => spec.networks ?? []);
  scope.omit('shared networks', networks);
  if (!all.some(({ internal }) => internal)) return undefined;
  return networks?.map(({ name, internal }) => {
    const key = networkKeyOf(name);
    return {
      name: `${scope.owner}_${key === `${app}_default` ? 'default' : key}`,
      ...(internal && { internal }),
    };
  });
}

function previewPorts(scope: PreviewScope, spec: ServiceSpec): Pick<ServiceSpec, 'ports' | 'publish'> {
  const ports = servicePorts(spec).map((one) => {
    scope.omit('published and fixed ports', one.publish ?? one.port);
    return {
      name: one.name,
      protocol: one.protocol,
      proxyProtocol: one.proxyProtocol,
      target: targetOf(spec, one),
    };
  });
  return storedPorts(ports);
}

/** In an app, agents set no variable for a port with a `target`. These are the ones that production has. */
function lostPortVariables(spec: ServiceSpec): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [at, port] of spec.ports.entries()) {
    const target = targetOf(spec, port);
    if (target === undefined || (spec.app !== undefined && port.target !== undefined)) continue;
    if (at === 0) variables['PORT'] = String(target);
    variables[`PORT_${port.name.toUpperCase().replaceAll('-', '_')}`] = String(target);
  }
  return variables;
}

function previewScale(scope: PreviewScope, service: ManifestService): Scale | undefined {
  const { spec } = service;
  const { queue, downSeconds } = spec.scale ?? {};
  const hasPorts = spec.ports.length > 0 && servicePorts(spec).every(({ protocol }) => protocol === 'tcp');
  const canWake =
    spec.ports.length === 0 ? queue !== undefined : hasPorts && !isReachedDirectly(scope, service);
  return canWake ? { min: 0, max: 1, queue: queue && scope.name(queue), downSeconds } : undefined;
}

/** Connections within the network of an app bypass the proxy, and so wake nothing. */
function isReachedDirectly({ manifest }: PreviewScope, { name, spec }: ManifestService): boolean {
  if (spec.app === undefined || spec.runtime !== 'container') return false;
  if (manifest.routes?.some((route) => route.spec.service === name) !== true) return true;
  const names = new Set([name, ...(spec.container?.aliases ?? [])]);
  return programsIn(manifest).some((other) => {
    if (other.name === name) return false;
    const hosts = Object.values({ ...other.spec.env, ...other.spec.secrets?.env }).map(
      (value) => URL.parse(value)?.hostname ?? '',
    );
    return [...hosts, ...dependenciesOf(other.spec).map((one) => one.name)].some((one) => names.has(one));
  });
}

/** A check of a fixed port would reach production. */
const previewCheck = (scope: PreviewScope, spec: ServiceSpec, check: Check): Check => ({
  ...check,
  command: check.command && scope.texts(check.command),
  port:
    check.port &&
    (servicePorts(spec).find(({ port, publish }) => check.port === port || check.port === publish)?.name ??
      check.port),
});

/** Requests would report the preview to the systems of production. */
function previewActions(scope: PreviewScope, actions: readonly HookAction[] = []): HookAction[] | undefined {
  const kept = actions.map(({ command, http, timeoutSeconds, retries }) =>
    allowed<HookAction>({
      command: command && scope.texts(command),
      http: scope.omit('HTTP hooks', http),
      timeoutSeconds,
      retries,
    }),
  );
  return unlessEmpty(kept.filter(({ command }) => command !== undefined));
}

function previewConditions(scope: PreviewScope, { waitFor = {} }: ServiceSpec): ServiceSpec['waitFor'] {
  const kept = Object.entries(waitFor).filter(([name]) => scope.services.has(name));
  return kept.length === 0
    ? undefined
    : Object.fromEntries(kept.map(([name, one]) => [scope.name(name), one]));
}
