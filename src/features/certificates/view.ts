// The view of the certificates for hosts of routes.

import type { Certificate } from '../../model/objects.ts';
import { nameColumn, ageColumn, expiresColumn } from '../../views/kinds/columns.ts';
import type { KindView, Fact } from '../../views/kinds/kind-view.ts';
import { span } from '../../views/model/cells.ts';
import { timeText } from '../../views/time.ts';

export const certificateView: KindView<Certificate> = {
  page: {
    id: 'certificates',
    title: 'Certificates',
    aliases: ['certificate', 'cert'],
    description: 'certificates of routes, and when they expire',
  },
  area: 'Network',
  empty: 'no certificates: a route with HTTPS gets one',
  columns: [
    nameColumn,
    { title: 'HOSTS', cell: ({ spec }) => spec.hosts.join(','), leaves: 3 },
    { title: 'ISSUER', cell: ({ spec }) => spec.issuer, leaves: 2 },
    expiresColumn((one: Certificate) => one.status.notAfter, ''),
    { ...ageColumn(), leaves: 1 },
    {
      title: 'NEXT ORDER',
      cell: ({ status }) => status.retryAt ?? status.renewAt ?? '',
      isWide: true,
      ui: { from: 130, cell: ({ status }) => timeText(status.retryAt ?? status.renewAt) },
    },
    { title: 'REASON', cell: (one) => certificateProblem(one) ?? '', tone: () => 'bad', isMessage: true },
  ],
  facts: certificateFacts,
  problem(one) {
    const why = certificateProblem(one);
    return why === undefined ? undefined : { tone: 'warn', state: [span('not issued')], why };
  },
};

/** Why the certificate is missing, or is not renewed. */
const certificateProblem = (one: Certificate): string | undefined =>
  one.status.conditions.findLast(({ status }) => status === 'False')?.message;

function certificateFacts({ spec, status }: Certificate): readonly Fact[] {
  return [
    { title: 'Hosts', value: spec.hosts.join(', ') },
    { title: 'Issuer', value: spec.issuer },
    {
      title: 'Valid',
      value:
        status.notAfter === undefined ? '' : `${timeText(status.notBefore)} to ${timeText(status.notAfter)}`,
    },
    { title: 'Failed', value: status.attempts === undefined ? '' : `${status.attempts} times in a row` },
    { title: 'Next order', value: timeText(status.retryAt ?? status.renewAt) },
    { title: 'Unused since', value: timeText(status.unusedSince) },
  ];
}
