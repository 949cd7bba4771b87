// The list of all apps, with a filter.

import type { VNode } from 'preact';
import { causesOf } from '../../src/views/model/causes.ts';
import { store } from '../live/store.ts';
import { AppList, useApps } from '../overview/apps.tsx';
import { useParam } from '../router.ts';
import { FilterField, usePage } from '../ui/paging.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import { CausesAffecting } from './shared-causes.tsx';

/** A homelab fits on one page. */
const pageRows = 60;

export function AllApps(): VNode {
  const filter = useParam('filter')[0].toLowerCase();
  const matches = useApps().filter(({ name, state, services, urls }) =>
    [name, state, ...services, ...urls].some((text) => text.includes(filter)),
  );
  const { rows, pager } = usePage(matches, pageRows);
  return (
    <>
      <CausesAffecting kind="Service" />
      <Panel title="All apps" aside={<FilterField label="the apps" hint="A name, state or host" />}>
        {rows.length === 0 && filter !== '' ? (
          <Empty text="No app matches the filter." />
        ) : (
          <AppList apps={rows} causes={causesOf(store.world, store.wallMs)} />
        )}
        {pager}
      </Panel>
    </>
  );
}
