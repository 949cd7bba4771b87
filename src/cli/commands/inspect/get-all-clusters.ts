// `orion get KIND --all-clusters`: one list from the hub and its members. A cluster that fails does not hide the others.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf } from '../../../lib/errors.ts';
import { listClusters } from '../../../views/federation/clusters.ts';
import type { ClusterAccess } from '../../connection/cluster-access.ts';
import { messageFor } from '../../output/hints.ts';
import type { Views } from '../../output/output.ts';
import { type Column, renderTable } from '../../output/table.ts';

/** The list of one cluster. */
export interface Listing<T> {
  readonly items: readonly T[];
  /** Every cluster has the same titles, but cells may depend on its other objects. */
  readonly columns: readonly Column<T>[];
  /** The output of `-o json`. Default: the item. */
  readonly record?: (item: T) => object;
  /** Lines below the table, if one item was asked for by its name. */
  readonly details?: (item: T) => string;
  /** A line below the whole list on a terminal. */
  readonly footer?: string;
  /** The cause of the items' failure. A terminal gets it below the table, in place of their messages. */
  readonly cause?: string;
  /** Why the list may be incomplete. They go to standard error. */
  readonly warnings?: readonly string[];
}

interface Merged {
  readonly items: readonly object[];
  readonly missing: readonly { readonly cluster: string; readonly error: string }[];
}

export async function readAllClusters<T extends object>(
  access: ClusterAccess,
  read: (client: OrionClient) => Promise<Listing<T>>,
): Promise<{
  readonly merged: Merged;
  readonly table: Views<Merged>['table'];
  readonly warnings: readonly string[];
}> {
  const joined = (await listClusters(access.client)).filter(({ link }) => link?.status.state !== 'invited');
  const results = await Promise.all(
    joined.map(async ({ name: cluster, member }) => {
      try {
        return { cluster, listing: await read(access.clientOf(member)) };
      } catch (error) {
        if (member === undefined && isOrionError(error, 'MALFORMED')) throw error; // such as a bad selector
        return { cluster, error: isOrionError(error) ? messageFor(error) : messageOf(error) };
      }
    }),
  );
  const rows = results.flatMap(
    ({ cluster, listing }) => listing?.items.map((item) => ({ cluster, listing, item })) ?? [],
  );
  type Row = (typeof rows)[number];
  const layout = results.find(({ listing }) => listing !== undefined)?.listing?.columns ?? [];
  const columnAt = (column: Column<T>, at: number): Column<Row> => ({
    ...column,
    cell: ({ listing, item }, style) => listing.columns[at]?.cell(item, style) ?? '',
    groupOf: column.groupOf && (({ cluster, item }) => `${cluster} ${column.groupOf?.(item)}`),
    tone: ({ listing, item }) => listing.columns[at]?.tone?.(item),
  });
  const columns = [{ title: 'CLUSTER', cell: (row: Row) => row.cluster }, ...layout.map(columnAt)];
  const recordOf = ({ cluster, listing, item }: Row): object => ({
    ...(listing.record?.(item) ?? item),
    cluster,
  });
  const missing = results.flatMap(({ cluster, error }) => (error === undefined ? [] : { cluster, error }));
  return {
    merged: { items: rows.map(recordOf), missing },
    table: (_merged, style) => renderTable(columns, rows, style),
    warnings: results.flatMap(
      ({ cluster, listing }) => listing?.warnings?.map((one) => `${cluster}: ${one}`) ?? [],
    ),
  };
}
