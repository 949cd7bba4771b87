// The view of the usage of models.

import { dayOf, tokensIn, usageOn } from '../../model/services/usage-counts.ts';
import { changedColumn, countColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindColumn, KindView } from '../../views/kinds/kind-view.ts';
import { grouped, plural } from '../../views/model/wording.ts';
import type { ModelUsage, UsageCounts } from './schema.ts';

const todayColumn = (title: string, field: keyof UsageCounts): KindColumn<ModelUsage> => ({
  title,
  cell: (one, { nowMs }) => String(usageOn(dayOf(nowMs), one)[field]),
  ui: { align: 'right', sort: (one, { now }) => usageOn(dayOf(now.wallMs), one)[field] },
});

const usageText = ({ requests, limited, inputTokens, outputTokens }: UsageCounts): string =>
  `${plural(requests, 'request')}, ${grouped(limited)} limited, ${grouped(inputTokens)} tokens in, ${grouped(outputTokens)} out`;

export const modelUsageView: KindView<ModelUsage> = {
  page: {
    id: 'modelusages',
    title: 'Model usage',
    aliases: ['models'],
    description: "today's requests and tokens, by key and model",
  },
  area: 'Network',
  empty: 'no model has had a request yet',
  columns: [
    { title: 'KEY', cell: ({ spec }) => spec.key },
    { title: 'MODEL', cell: ({ spec }) => spec.model },
    todayColumn('REQUESTS', 'requests'),
    todayColumn('LIMITED', 'limited'),
    todayColumn('TOKENS-IN', 'inputTokens'),
    todayColumn('TOKENS-OUT', 'outputTokens'),
    countColumn('ALL-TIME', ({ status }) => tokensIn(status.total)),
    { ...changedColumn, title: 'USED', leaves: 1 },
    { ...nameColumn, isWide: true, ui: false },
  ],
  facts: (usage, { nowMs }) => [
    { title: 'Key', value: usage.spec.key },
    { title: 'Model', value: usage.spec.model },
    { title: 'Today (UTC)', value: usageText(usageOn(dayOf(nowMs), usage)) },
    { title: 'All time', value: usageText(usage.status.total) },
  ],
};
