// `orion rollout history NAME`: lists the kept revisions of a service with their authors and results.

import { Option } from 'clipanion';
import type { AppMembers } from '../../../model/apps.ts';
import { imageText } from '../../../model/services/image-pin.ts';
import type { RevisionView } from '../../../protocol/api/api.ts';
import { changesText, readAppHistory } from '../../../views/apps/history.ts';
import { shortCommit } from '../../../views/commit-text.ts';
import type { AppRevision } from '../../../views/model/app-past.ts';
import { changedKeys } from '../../../views/pages/revisions.ts';
import { ageOf } from '../../../views/text.ts';
import { orApp } from '../../apps.ts';
import { OutputCommand } from '../../orion-command.ts';
import type { Tone } from '../../output/colour.ts';
import { type Column, renderTable } from '../../output/table.ts';

export class RolloutHistoryCommand extends OutputCommand {
  static override paths = [['rollout', 'history']];
  static override usage = {
    category: 'Apps',
    description: 'List the last revisions of a service or app, newest first.',
    details:
      'CHANGED names the fields, settings and imported secrets that differ from the previous revision. IMAGE is the digest or id to which it is pinned. `-o yaml` shows complete specs. The revisions of an app are numbered by their log index.',
    examples: [['List the revisions of a service', '$0 rollout history hello']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    await orApp(
      this.client(),
      { text: this.name },
      () => this.#showService(),
      (app) => this.#showApp(app),
    );
  }

  async #showApp(app: AppMembers): Promise<void> {
    await this.show(
      { items: await readAppHistory(this.client(), app) },
      {
        table: ({ items }, style) => renderTable(appColumns(items, Date.now()), items, style),
        names: ({ items }) => items.map(({ revision }) => String(revision)),
      },
    );
  }

  async #showService(): Promise<void> {
    const history = await this.client().revisions(this.name);
    await this.show(history, {
      table: ({ items }, style) => renderTable(columns(items, Date.now()), items, style),
      names: ({ items }) => items.map(({ revision }) => String(revision)),
    });
  }
}

const tones: Readonly<Partial<Record<RevisionView['result'], Tone>>> = { complete: 'good', failed: 'bad' };

const imageColumn: Column<RevisionView> = {
  title: 'IMAGE',
  cell: ({ image }) => (image === undefined ? '' : imageText(image)),
};

const commitColumns: readonly Column<{ readonly commit?: RevisionView['commit'] }>[] = [
  { title: 'COMMIT', cell: ({ commit }) => shortCommit(commit?.id ?? '') },
  { title: 'AUTHOR', cell: ({ commit }) => commit?.author ?? '', isCut: true },
  { title: 'MESSAGE', cell: ({ commit }) => commit?.message ?? '', isCut: true },
];

const headColumns = (
  nowMs: number,
): readonly Column<Pick<RevisionView, 'revision' | 'result' | 'time' | 'actor'>>[] => [
  { title: 'REVISION', cell: (one) => String(one.revision) },
  { title: 'RESULT', cell: (one) => one.result, tone: (one) => tones[one.result] },
  { title: 'AGE', cell: (one) => ageOf(one.time, nowMs), leaves: 1 },
  { title: 'BY', cell: (one) => one.actor, leaves: 2 },
];

const appColumns = (items: readonly AppRevision[], nowMs: number): readonly Column<AppRevision>[] => [
  ...headColumns(nowMs),
  ...(items.some(({ commit }) => commit !== undefined) ? commitColumns : []),
  {
    title: 'CHANGED',
    cell: changesText,
    isCut: true,
  },
];

function columns(items: readonly RevisionView[], nowMs: number): readonly Column<RevisionView>[] {
  const before = new Map(items.map((one, index) => [one, items[index + 1]]));
  const hasCommits = items.some(({ commit }) => commit !== undefined);
  const leaves = hasCommits ? 3 : undefined;
  return [
    ...headColumns(nowMs),
    ...(items.some(({ image }) => image !== undefined) ? [{ ...imageColumn, leaves }] : []),
    ...(hasCommits ? commitColumns : []),
    { title: 'CHANGED', cell: (one) => changedKeys(one, before.get(one)).join(','), isCut: true, leaves },
  ];
}
