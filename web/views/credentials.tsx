// Lists of certificates, secret names and tokens, which the terminal UI does not have.

import type { VNode } from 'preact';
import type { ObjectKind } from '../../src/model/kinds.ts';
import type { Certificate, ObjectOf } from '../../src/model/objects.ts';
import { secretsOf } from '../../src/model/security/secret-references.ts';
import { span } from '../../src/views/model/cells.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { type Column, rowsOf } from '../../src/views/model/table.ts';
import { bytesOf } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { sectionOf } from '../paths.ts';
import { Table } from '../ui/table.tsx';
import { timeText } from '../ui/text.tsx';

function listOf<Kind extends ObjectKind>(
  kind: Kind,
  empty: string,
  own: readonly Column<ObjectOf[Kind]>[],
): VNode {
  const columns: readonly Column<ObjectOf[Kind]>[] = [
    { title: 'NAME', cell: ({ metadata }) => metadata.name },
    ...own,
    {
      title: 'CHANGED',
      cell: ({ metadata }) => timeText(metadata.updatedAt),
      sort: ({ metadata }) => metadata.updatedAt,
    },
  ];
  const rows = rowsOf(columns, store.world.objects[kind].values(), (one) => ({
    key: one.metadata.name,
    ref: refOf(one),
    labels: one.metadata.labels,
  }));
  return (
    <Table
      label={`All ${sectionOf(kind)}`}
      body={{ kind: 'table', columns, rows, empty }}
      sort={{ column: 'NAME', descending: false }}
    />
  );
}

function expiry<T>(timeOf: (one: T) => string | undefined, without: string): Column<T> {
  return {
    title: 'EXPIRES',
    sort: (one) => timeOf(one) ?? without,
    cell: (one) => {
      const time = timeOf(one);
      if (time === undefined) return without;
      return Date.parse(time) > store.wallMs ? timeText(time) : [span(`expired ${timeText(time)}`, 'bad')];
    },
  };
}

export const certificateProblem = (one: Certificate): string | undefined =>
  one.status.conditions.findLast(({ status }) => status === 'False')?.message;

export const Certificates = (): VNode =>
  listOf('Certificate', 'No certificates. A route with "tls: auto" gets one.', [
    { title: 'HOSTS', cell: ({ spec }) => spec.hosts.join(', ') },
    { title: 'ISSUER', cell: ({ spec }) => spec.issuer },
    expiry(({ status }) => status.notAfter, ''),
    { title: 'REASON', cell: (one) => [span(certificateProblem(one) ?? '', 'bad')] },
  ]);

const usersOf = (secret: string): readonly string[] =>
  [...store.world.services.values()]
    .filter(({ spec }) => secretsOf(spec).has(secret))
    .map(({ metadata }) => metadata.name);

export const Secrets = (): VNode =>
  listOf('Secret', 'No secrets. Only a locked cluster keeps them.', [
    { title: 'SIZE', cell: ({ spec }) => bytesOf(spec.bytes), sort: ({ spec }) => spec.bytes },
    { title: 'SERVICES', cell: ({ metadata }) => usersOf(metadata.name).join(', ') },
  ]);

export const Tokens = (): VNode =>
  listOf('Token', 'No tokens. Only a locked cluster has them.', [
    { title: 'ROLE', cell: ({ spec }) => spec.role },
    expiry(({ spec }) => spec.expiresAt, 'never'),
  ]);
