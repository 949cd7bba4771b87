// Redacts objects by role. `readonly` sees no values of settings (in any object), no inputs or outputs of runs and no secrets.
// Only admins see tokens. A hub does not see the members of its member.
//
// V1. Selectors match the redacted object, so a caller cannot discover a hidden value by filtering on it.

import type { IncomingMessage } from 'node:http';
import type { Assignment, OrionObject, Run } from '../../../model/objects.ts';
import { callerOf } from '../callers.ts';

/** The object as it may be seen; undefined when it may not be. */
export type Sight = (object: OrionObject) => OrionObject | undefined;

/** In the place of a value that may not be seen. */
const hiddenText = '(hidden)';

/** One for each role. Undefined: everything is seen as it is. */
export function sightOf(request: IncomingMessage): Sight | undefined {
  const { kind, role } = callerOf(request);
  if (kind === 'hub') return role === 'developer' ? hubDeveloperSight : hubReadonlySight;
  return role === 'readonly' ? readonlySight : role === 'developer' ? developerSight : undefined;
}

const developerSight: Sight = (object) => (object.kind === 'Token' ? undefined : object);
const readonlySight: Sight = (object) =>
  object.kind === 'Token' || object.kind === 'Secret' ? undefined : withoutValues(object);
const hubDeveloperSight: Sight = (object) => (object.kind === 'Cluster' ? undefined : developerSight(object));
const hubReadonlySight: Sight = (object) => (object.kind === 'Cluster' ? undefined : readonlySight(object));

function withoutValues(object: OrionObject): OrionObject {
  switch (object.kind) {
    case 'Setting':
      return { ...object, spec: { data: hiddenText } };
    case 'Assignment':
      return withoutSettings(object);
    case 'Run':
      return withoutData(object);
    default:
      return object;
  }
}

const hiddenValues = (env: object): Record<string, string> =>
  Object.fromEntries(Object.keys(env).map((name) => [name, hiddenText]));

function withoutData(run: Run): Run {
  const { env, input } = run.spec;
  return {
    ...run,
    ...(run.status.output !== undefined && { status: { ...run.status, output: { data: hiddenText } } }),
    spec: {
      ...run.spec,
      ...(env !== undefined && { env: hiddenValues(env) }),
      ...(input !== undefined && { input: { data: hiddenText } }),
    },
  };
}

/** Its variables and files have settings filled in. */
function withoutSettings(object: Assignment): Assignment {
  const { workload } = object.spec;
  const env = hiddenValues(workload.env);
  const files = workload.files?.map((file) => ({ ...file, data: hiddenText }));
  const { usedSecrets, run } = workload;
  const secretEnv = Object.keys(usedSecrets?.env ?? {}).map((name) => [name, [hiddenText]]);
  return {
    ...object,
    spec: {
      ...object.spec,
      workload: {
        ...workload,
        env,
        ...(run?.input !== undefined && { run: { ...run, input: { data: hiddenText } } }),
        ...(files !== undefined && { files }),
        ...(usedSecrets !== undefined && {
          usedSecrets: { ...usedSecrets, env: Object.fromEntries(secretEnv) },
        }),
      },
    },
  };
}
