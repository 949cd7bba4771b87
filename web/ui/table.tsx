// Renders a table of `src/views` as HTML. Filter, order and page are in the URL. Only the rows of one page are rendered.

import '../styles/table.css';
import type { ComponentChildren, VNode } from 'preact';
import { arrange } from '../../src/views/model/arrange.ts';
import { parseFilter } from '../../src/views/model/filter.ts';
import { newListState } from '../../src/views/model/list-state.ts';
import { type Row, textOf } from '../../src/views/model/table.ts';
import type { Body, View } from '../../src/views/model/view.ts';
import { grouped } from '../../src/views/model/wording.ts';
import { store } from '../live/store.ts';
import { useParam } from '../router.ts';
import { FilterField, usePage } from './paging.tsx';
import { Empty } from './parts.tsx';
import { Badge, capitalized, Link, prose, spans } from './text.tsx';

/** Columns that the model shows only on terminals wider than this are left to the page of each object. */
const terminalWidth = 100;

const longTitles: Readonly<Record<string, string>> = {
  REPL: 'Replicas',
  'MEM USED': 'Memory used',
};
const badgeColumns = new Set(['STATE', 'ROLE', 'RESULT', 'TYPE']);
const proseColumns = new Set([
  'WHY',
  'REASON',
  'MESSAGE',
  'NOTE',
  'LABELS',
  'DRAIN',
  'USED BY',
  'HOSTS',
  'REQUEST',
]);

const titleOf = (title: string): string =>
  longTitles[title] ??
  capitalized(title.toLowerCase()).replace(/\b(cpu|tls|pid|url)\b/i, (word) => word.toUpperCase());

export interface TableProps {
  readonly label: string;
  readonly body: Body;
  readonly sort?: View['sort'];
  /** By column: a title to show instead of the model's. */
  readonly titles?: Readonly<Record<string, string>>;
  /** By column: a cell to show instead of the model's text, from the key of the row; null hides the column. */
  readonly cells?: Readonly<Record<string, ((key: string) => ComponentChildren) | null>>;
  /** A column that the model sorts by age, and whose cells show times: they run in the opposite direction. */
  readonly agesAsTimes?: string;
}

export function Table(props: TableProps): VNode | null {
  const { label, body, sort: usual, titles = {}, cells = {}, agesAsTimes } = props;
  const [filter] = useParam('filter');
  const [order, setOrder] = useParam('sort');
  const [, setPage] = useParam('page');
  const sortBy = (value: string): void => {
    setOrder(value);
    setPage('');
  };
  const sort = order === '' ? usual : { column: order.replace(/^-/, ''), descending: order.startsWith('-') };
  const all =
    body.kind === 'table' ? arrange(body, { ...newListState(sort), filter: parseFilter(filter) }) : [];
  const { rows, pager } = usePage(all);
  if (body.kind !== 'table') return null;
  const columns = body.columns.flatMap(({ title, from = 0, align }, index) => {
    if (from > terminalWidth || cells[title] === null) return [];
    if (proseColumns.has(title) && rows.every(({ row }) => textOf(row.cell(index)) === '')) return [];
    const style = proseColumns.has(title) ? 'prose' : index > 0 ? align : undefined;
    const direction = (sort?.descending === true) === (title === agesAsTimes) ? 'ascending' : 'descending';
    return [
      {
        title,
        index,
        style,
        name: titles[title] ?? titleOf(title),
        sorted: sort?.column === title ? direction : undefined,
      } as const,
    ];
  });
  return (
    <section class="card table">
      <header class="row spread">
        <h2>
          {label} <span class="badge dim">{grouped(all.length)}</span>
        </h2>
        <FilterField label={label} />
        <select
          aria-label={`Sort ${label}`}
          value={order}
          onChange={(event) => sortBy(event.currentTarget.value)}
        >
          <option value="">Sort</option>
          {columns.map(({ title, name }) => [
            <option value={title}>{name}</option>,
            <option value={`-${title}`}>{name}, reversed</option>,
          ])}
        </select>
      </header>
      {rows.length === 0 ? (
        <Empty text={body.rows.length === 0 ? body.empty : 'No row matches the filter.'} />
      ) : (
        <div class="scroller">
          <table aria-label={label}>
            <thead>
              <tr>
                {columns.map(({ title, name, style, sorted }) => (
                  <th scope="col" class={style} aria-sort={sorted}>
                    <button
                      onClick={() => sortBy(sort?.column === title && !sort.descending ? `-${title}` : title)}
                    >
                      {name}
                    </button>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map(({ row }) => (
                <tr key={row.key} data-row>
                  {columns.map(({ title, name, index, style }) => (
                    <td class={style} data-title={name}>
                      {cells[title]?.(row.key) ?? cellOf(row, title, index)}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {pager}
    </section>
  );
}

function cellOf(row: Row, title: string, index: number): ComponentChildren {
  const line = row.cell(index);
  const text = textOf(line);
  if (text === '' || text === '-') return null;
  if (index === 0 && row.ref !== undefined) return <Link to={row.ref} text={text} />;
  if (title === 'NODE' && store.world.nodes.has(text)) return <Link to={{ kind: 'Node', name: text }} />;
  if (proseColumns.has(title) && title !== 'LABELS') return prose(line);
  return badgeColumns.has(title) ? <Badge text={text} tone={line[0]?.tone ?? 'plain'} /> : spans(line);
}
