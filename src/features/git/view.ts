// The view of followed repositories.

import { commitText, shortCommit } from '../../views/commit-text.ts';
import { ageColumn, countColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span, type Tone } from '../../views/model/cells.ts';
import { ageOf } from '../../views/text.ts';
import type { Deployment, Repository } from './schema.ts';

const tones = {
  pending: 'plain',
  deploying: 'plain',
  deployed: 'good',
  failed: 'bad',
  expired: 'plain',
  error: 'bad',
  paused: 'warn',
} as const satisfies Record<string, Tone>;

const mainDeployment = ({ status }: Repository): Deployment | undefined =>
  status.deployments.find(({ preview }) => preview !== true);

const previewsOf = ({ status }: Repository): readonly Deployment[] =>
  status.deployments.filter(({ preview, state }) => preview === true && state !== 'expired');

function stateOf(repository: Repository): keyof typeof tones {
  if (repository.spec.paused) return 'paused';
  if (repository.status.poll?.error !== undefined) return 'error';
  const main = mainDeployment(repository);
  return main === undefined || main.retry === true ? 'pending' : main.state;
}

const toneOf = (repository: Repository): Tone => tones[stateOf(repository)];

const branchOf = (repository: Repository): string =>
  repository.spec.branch ?? mainDeployment(repository)?.branch ?? '';

/** Lists cut it off, so the command that gives consent comes before the losses. consent.ts ends the message with that command. */
function failureOf({ message = '', losses }: Deployment): string | undefined {
  const [command] = /orion git sync .*$/.exec(message) ?? [];
  return losses && command ? `needs consent (${command}): ${losses.join('; ')}` : message || undefined;
}

function problemOf(repository: Repository): string | undefined {
  const { poll } = repository.status;
  const main = mainDeployment(repository);
  return (poll?.error ?? (main && failureOf(main)) ?? poll?.warnings[0])?.replaceAll(/\s+/g, ' ');
}

const previewLines = ({
  branch,
  owner,
  commit,
  state,
  message,
  notes = [],
}: Deployment): readonly string[] => [
  `${branch} as ${owner}: ${state}, ${commitText(commit)}`,
  ...[...(message?.split('\n') ?? []), ...notes].map((line) => `  ${line}`),
];

export const repositoryView: KindView<Repository> = {
  page: {
    id: 'repositories',
    title: 'Repositories',
    aliases: ['repository', 'git'],
    description: 'followed git repositories, and their commits',
  },
  area: 'Apps',
  empty: 'no repositories: “Deploy” can follow one',
  columns: [
    nameColumn,
    { title: 'URL', cell: ({ spec }) => spec.url, leaves: 1, ui: { from: 120, max: 50 } },
    { title: 'BRANCH', cell: branchOf, ui: { max: 24 } },
    { title: 'COMMIT', cell: (one) => shortCommit(mainDeployment(one)?.commit.id ?? '') },
    { title: 'STATE', cell: stateOf, tone: toneOf },
    {
      ...countColumn('PREVIEWS', (one: Repository) => one.spec.previews && previewsOf(one).length, 100),
      leaves: 2,
    },
    { title: 'ROLE', cell: ({ spec }) => spec.role, isWide: true, ui: false },
    { ...ageColumn(), leaves: 3 },
    {
      title: 'MESSAGE',
      cell: (one) => problemOf(one) ?? mainDeployment(one)?.commit.message ?? '',
      isCut: true,
    },
  ],
  state: (repository) => span(stateOf(repository), toneOf(repository)),
  facts: (repository, { nowMs }) => {
    const { metadata, spec, status } = repository;
    const { poll } = status;
    const main = mainDeployment(repository);
    const previews = status.deployments.filter((one) => one !== main).flatMap(previewLines);
    return [
      { title: 'URL', value: spec.url },
      { title: 'Branch', value: branchOf(repository) },
      { title: 'Path', value: spec.path ?? '' },
      { title: 'Files', value: (spec.files ?? main?.files ?? []).join(', ') },
      { title: 'Variables', value: Object.keys(spec.variables ?? {}).join(', ') },
      { title: 'State', value: stateOf(repository), tone: toneOf(repository) },
      { title: 'Commit', value: main === undefined ? '' : commitText(main.commit) },
      { title: 'Failure', value: main?.message ?? '', tone: 'bad' },
      { title: 'Notes', value: main?.notes?.join('\n') ?? '' },
      {
        title: 'Poll',
        value: `every ${spec.everySeconds}s${poll ? `, last ${ageOf(poll.at, nowMs)} ago` : ''}`,
      },
      { title: 'Error', value: poll?.error ?? '', tone: 'bad' },
      { title: 'Warnings', value: poll?.warnings.join('\n') ?? '', tone: 'warn' },
      { title: 'Webhook', value: `POST /hooks/git/${metadata.name}` },
      { title: 'Role', value: spec.role },
      { title: 'Prune', value: spec.prune ? 'yes' : 'no' },
      { title: 'Credentials', value: spec.credentials ?? '' },
      { title: 'Host key', value: (spec.knownHosts ?? status.knownHosts ?? '').trim() },
      {
        title: 'Previews',
        value: spec.previews
          ? [`${spec.previews.branches}, at most ${spec.previews.max}`, ...previews].join('\n')
          : '',
      },
    ];
  },
  problem: (repository) => {
    if (toneOf(repository) !== 'bad') return undefined;
    return { tone: 'bad', state: [span(stateOf(repository), 'bad')], why: problemOf(repository) ?? '' };
  },
  related: ({ metadata }) => [{ kind: 'Service', fieldSelector: `metadata.owner=${metadata.name}` }],
};
