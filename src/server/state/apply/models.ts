// Keeps each model name with one service, so that no manifest can take the requests of another.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { ApplyResult } from '../../../model/command.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { isExternalModel } from '../../../model/services/models.ts';
import type { Overlay } from '../overlay.ts';
import { outcomeOf } from './outcome.ts';
import { type CommandOf, refused } from './validate.ts';

export function refusedModels(
  overlay: Overlay,
  command: CommandOf<'manifest.apply'>,
): ApplyResult | undefined {
  if (!command.manifests.some(({ services }) => services.some(({ spec }) => spec.model))) return undefined;
  const { services } = outcomeOf(overlay, command);
  const owners = new Map<string, (typeof services)[number]>();
  const issues: Issue[] = [];
  for (const service of services) {
    for (const name of service.spec.model?.names ?? []) {
      const owner = owners.get(name) ?? service;
      owners.set(name, owner);
      if (owner === service) continue;
      const [listed, other] = service.path === undefined ? [owner, service] : [service, owner];
      issues.push({
        path: `${listed.path}.model.names`,
        message: `the service "${other.name}" already serves "${name}"`,
      });
    }
  }
  if (issues.length === 0) return undefined;
  return refused('CONFLICT', ['model-name-taken'], issues.slice(0, limits.issuesMax));
}

/** The spec `earlier`, which `service` returns to, with the names that its clients use now. */
export function withCurrentModel(overlay: Overlay, { spec }: Service, earlier: ServiceSpec): ServiceSpec {
  const replicas = isExternalModel(earlier) ? 0 : isExternalModel(spec) ? 1 : earlier.replicas;
  if (earlier.model === undefined) return { ...earlier, replicas };
  const taken = new Set(overlay.services().flatMap((other) => other.spec.model?.names ?? []));
  const names = spec.model?.names ?? earlier.model.names.filter((name) => !taken.has(name));
  return { ...earlier, replicas, model: { ...earlier.model, names } };
}
