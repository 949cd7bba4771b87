// `orion env set|unset SERVICE ...`: changes variables of a service, and nothing else of it.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { holdsPassword } from '../../../importing/variable-values.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { renderManifests } from '../../../model/manifest/manifest.ts';
import type { Service } from '../../../model/objects.ts';
import { storedFields, writtenFields } from '../../../model/security/secret-references.ts';
import { isStarted } from '../../../project/detect/origin.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import { parseVariables } from '../../arguments.ts';
import { parseName } from '../../kinds.ts';
import { applyViews } from './apply.ts';
import { FollowCommand } from './follow-command.ts';

/** Attempts while other clients, or the reports of a rollout, keep changing the service. */
const triesMax = 50;

type Variables = Readonly<Record<string, string>>;

abstract class EnvCommand extends FollowCommand {
  name = Option.String({ name: 'SERVICE' });

  /** Applies `change` to the current variables, and reports the outcome. */
  protected async change(
    change: (env: Variables) => Variables,
    warnings: (before: Variables) => readonly string[],
  ): Promise<void> {
    this.timeoutMs();
    const name = parseName('Service', this.name);
    const client = this.client();
    const { before, response } = await applyChange(client, name, change);
    await this.show(response, applyViews);
    this.warn([...warnings(variablesOf(before)), ...(response.warnings ?? [])]);
    if (response.changes.every(({ action }) => action === 'unchanged')) return;
    if (!isStarted(before)) {
      const { owner = name } = before.metadata;
      this.say(`note: the next apply of the manifest "${owner}" overrides this change: make it there, too`);
    }
    await this.sayTraces(client, [name]);
    if (this.follows && before.spec.stopped !== true) await this.follow(client, [name]);
  }
}

export class EnvSetCommand extends EnvCommand {
  static override paths = [['env', 'set']];
  static override usage = {
    category: 'Apps',
    description: 'Set variables of a service, and roll it out.',
    details:
      'Values can contain `${settings.NAME}` and `${secrets.NAME}`, as in a manifest. Everything else of the service stays as it is, also what another client changes at the same time. The next apply of its manifest overrides the change.',
    examples: [
      ['Set two variables', '$0 env set web LOG_LEVEL=debug WORKERS=4'],
      ['Use a secret; the quotes keep it from the shell', "$0 env set web 'API_KEY=${secrets.api-key}'"],
    ] as [string, string][],
  };

  variables = Option.Rest({ name: 'NAME=VALUE', required: 1 });

  protected override async run(): Promise<void> {
    const given = parseVariables(this.variables, 'the variable');
    const warnings = Object.entries(given)
      .filter(([name, value]) => holdsPassword(name, value) && !value.includes('${secrets.'))
      .map(
        ([name]) =>
          `${name} looks like a password, and everyone who can read the service sees it: store it with orion secret set NAME -f -, and set '${name}=\${secrets.NAME}'`,
      );
    await this.change(
      (env) => ({ ...env, ...given }),
      () => warnings,
    );
  }
}

export class EnvUnsetCommand extends EnvCommand {
  static override paths = [['env', 'unset']];
  static override usage = {
    category: 'Apps',
    description: 'Remove variables from a service, and roll it out.',
    details: 'The next apply of its manifest overrides the change.',
    examples: [['Remove a variable', '$0 env unset web LOG_LEVEL']] as [string, string][],
  };

  variables = Option.Rest({ name: 'NAME', required: 1 });

  protected override async run(): Promise<void> {
    const names = this.variables;
    if (names.some((name) => name.includes('=')))
      throw new OrionError('USAGE', 'give only names, without =VALUE');
    await this.change(
      (env) => Object.fromEntries(Object.entries(env).filter(([name]) => !names.includes(name))),
      (before) => names.filter((name) => !Object.hasOwn(before, name)).map((name) => `${name} was not set`),
    );
  }
}

const variablesOf = ({ spec }: Service): Variables => writtenFields(spec).env ?? {};

/** Reads, changes and writes with If-Match, and starts again if the service has changed in between. */
async function applyChange(
  client: OrionClient,
  name: string,
  change: (env: Variables) => Variables,
): Promise<{ readonly before: Service; readonly response: ApplyResponse }> {
  for (let tries = 1; ; tries += 1) {
    const before = await client.get('services', name);
    const { labels, owner = name, resourceVersion } = before.metadata;
    const { secrets: _secrets, ...rest } = before.spec;
    const { env = {}, files = [] } = writtenFields(before.spec);
    const spec = { ...rest, ...storedFields({ env: change(env), files }) };
    const body = renderManifests([{ owner, services: [{ name, labels, spec }] }]);
    try {
      return { before, response: await client.apply(body, { format: 'json', ifMatch: resourceVersion }) };
    } catch (error) {
      if (isOrionError(error, 'INVALID')) throw withoutManifest(error, name);
      if (!isOrionError(error, 'PRECONDITION_FAILED') || tries === triesMax) throw error;
    }
  }
}

/** The user wrote no manifest, so paths begin at the variable. */
function withoutManifest(error: OrionError, name: string): OrionError {
  if (error.issues.length === 0) return error;
  const lines = error.issues.map(
    ({ path, message }) => `  ${path.replace(/^spec\.services\[0\]\.(?:env\.)?/, '')}: ${message}`,
  );
  return new OrionError(error.code, [`service/${name} is unchanged:`, ...lines].join('\n'), { cause: error });
}
