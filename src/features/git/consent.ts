// Holds back a commit that would take values or data from the running app, until the user accepts that (G7 of schema.ts).

import { type Loss, lossesOf, lossesText, variablesFor } from '../../importing/losses.ts';
import type { CommitContent } from '../../model/command.ts';
import type { CommitPlan } from '../../model/commit-plan.ts';
import { gitLimits } from './limits.ts';
import type { Target } from './schema.ts';
import type { Scope } from './scope.ts';
import { consentId, deploymentOf } from './state/deployments.ts';
import { plainText } from './state/plain-text.ts';

/** Undefined if the commit needs no consent. The data of a preview is disposable. */
export function consentFor(
  { host, repository }: Scope,
  { owner, preview }: Target,
  { unset = [] }: CommitPlan,
  { manifests, secrets, settings }: CommitContent,
): { readonly message: string; readonly losses: readonly string[] } | undefined {
  const { view } = host.peer;
  if (preview === true) return undefined;
  const last = deploymentOf(repository, owner);
  const open = lossesOf({
    running: [...view.services.values(), ...view.table('job').values()].filter(
      ({ metadata }) => metadata.owner === owner,
    ),
    manifests,
    unset,
    changedSecrets: secrets.map(({ name }) => name),
    settings: new Map(
      settings.map(({ name, data }) => [
        name,
        { old: view.settings.get(name)?.spec.data ?? data, value: data },
      ]),
    ),
    isSuccessor: last !== undefined && ((last.files ?? []).length > 0 || last.state !== 'failed'),
  })
    .map(({ text, variables }) => ({ text: lineOf(text), variables }))
    .filter(({ text }) => last?.accepted?.includes(text) !== true)
    .slice(0, gitLimits.lossesMax);
  if (open.length === 0) return undefined;
  const losses = open.map(({ text }) => text);
  const message = [
    lossesText(open),
    `To keep them, ${supplyHint(owner, open)}`,
    `To deploy it as shown: orion git sync ${owner} --accept ${consentId(losses)}`,
  ].join('\n');
  return { message, losses };
}

const lineOf = (text: string): string =>
  plainText(text.slice(0, gitLimits.lossCharsMax)).replaceAll('\n', ' ');

function supplyHint(name: string, losses: readonly Loss[]): string {
  const options = variablesFor(losses)
    .slice(0, gitLimits.lossesMax)
    .map(lineOf)
    .map((one) => `--env ${/^[\w=/.-]+$/.test(one) ? one : `'${one.replaceAll("'", String.raw`'\''`)}'`}`);
  return options.length === 0
    ? 'push a commit that has these values, and names the earlier volumes and paths.'
    : `push a fix, or set the variables: orion git follow ${name} ${options.join(' ')}`;
}
