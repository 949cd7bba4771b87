// The filter and the page of a long list. Both are in the URL.

import type { VNode } from 'preact';
import { useParam } from '../router.ts';

export function FilterField({
  label,
  hint = 'A text, !text to exclude it, or -l key=value',
}: {
  readonly label: string;
  readonly hint?: string;
}): VNode {
  const [filter, setFilter] = useParam('filter');
  const [, setPage] = useParam('page');
  return (
    <input
      type="search"
      class="filter"
      aria-label={`Filter ${label}`}
      placeholder="Filter"
      title={hint}
      value={filter}
      onInput={(event) => {
        setFilter(event.currentTarget.value);
        setPage('');
      }}
    />
  );
}

/** The rows of the current page, and the buttons that lead to the others. */
export function usePage<Row>(
  all: readonly Row[],
  pageRows = 25,
): {
  readonly rows: readonly Row[];
  readonly pager: VNode | false;
} {
  const [asked, setPage] = useParam('page');
  const pages = Math.ceil(all.length / pageRows);
  const page = Math.max(1, Math.min(pages, Math.floor(Number(asked)) || 1));
  const pager = pages > 1 && (
    <footer class="row">
      <button disabled={page === 1} onClick={() => setPage(String(page - 1))}>
        Previous
      </button>
      <button disabled={page === pages} onClick={() => setPage(String(page + 1))}>
        Next
      </button>
      <span class="dim">
        Page {page} of {pages}
      </span>
    </footer>
  );
  return { rows: all.slice((page - 1) * pageRows, page * pageRows), pager };
}
