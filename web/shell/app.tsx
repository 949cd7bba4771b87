// The frame around every view. It runs the watch, and renders the page again for each frame of the store.

import type { ComponentChildren, VNode } from 'preact';
import { useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../../src/lib/errors.ts';
import { store } from '../live/store.ts';
import { parsePath } from '../paths.ts';
import { useUrl } from '../router.ts';
import { isRememberOffered, may } from '../session/session.ts';
import { useSignal } from '../signal.ts';
import { Icon } from '../ui/icon.tsx';
import { lazy, schedulePreload } from '../ui/lazy.tsx';
import { Modal } from '../ui/modal.tsx';
import { Empty } from '../ui/parts.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { Toast } from '../ui/toast.tsx';
import { Heading } from '../views/heading.tsx';
import { openPalette } from './palette.tsx';
import { commandsOf, mayOpen, sections, sectionsIn } from './sections.ts';
import { startShortcuts } from './shortcuts.ts';
import { Sidebar } from './sidebar.tsx';
import { Banners, Liveness } from './status.tsx';
import { withActions } from './with-actions.ts';

const ObjectPage = lazy(async () => (await import('../views/object-page.tsx')).ObjectPage);
const AppPage = lazy(async () => (await import('../apps/app-page.tsx')).AppPage);
const Switcher = lazy(async () => (await import('../federation/clusters.tsx')).Switcher, {
  isPreloaded: false,
});

const RememberOffer = lazy(async () => (await import('../session/remember.tsx')).RememberOffer);

export function App(): VNode {
  const isOffered = useSignal(isRememberOffered);
  useSignal(store.frame);
  useLayoutEffect(
    () => store.outcome.subscribe((outcome) => outcome && withActions(({ settle }) => settle(outcome))),
    [],
  );
  useLayoutEffect(() => store.start(), []);
  useLayoutEffect(startShortcuts, []);
  useLayoutEffect(schedulePreload, []);
  const url = useUrl();
  const place = parsePath(url.pathname);
  const page = `${place.section}/${place.name}`;
  const [menuUrl, setMenuUrl] = useState<URL | undefined>(undefined); // any navigation closes the menu
  const isMenuOpen = menuUrl === url;
  const main = useRef<HTMLElement>(null);
  const focusMain = (): void => main.current?.focus({ preventScroll: true });
  useLayoutEffect(focusMain, [page]); // screen readers and the Tab key continue on the new page
  return (
    <div class="shell">
      <button class="skip" onClick={focusMain}>
        Skip to content
      </button>
      <header class="topbar">
        <button
          class="menu"
          aria-label="Menu"
          aria-expanded={isMenuOpen}
          onClick={() => setMenuUrl(isMenuOpen ? undefined : url)}
        >
          <Icon name="menu" />
        </button>
        {store.clusterName !== undefined && <Switcher />}
        <button class="search" aria-label="Search or run a command Ctrl K" onClick={openPalette}>
          <Icon name="search" />
          <span>Search or run a command</span> <kbd>Ctrl K</kbd>
        </button>
        <Liveness />
        {may('developer') && place.section !== 'deploy' && (
          <a class="button primary" href="/deploy">
            Deploy
          </a>
        )}
      </header>
      <Sidebar current={sections.find(({ id }) => id === place.section)?.area} isOpen={isMenuOpen} />
      <main ref={main} class="stack" tabIndex={-1}>
        <Banners />
        {isOffered && <RememberOffer />}
        <Boundary key={page}>
          <Page {...place} />
        </Boundary>
      </main>
      <Toast />
      <Modal cluster={store.clusterName} />
    </div>
  );
}

function Page({ section: id, name, subject, tab }: ReturnType<typeof parsePath>): VNode {
  const section = sections.find((one) => one.id === id);
  if (section === undefined)
    return (
      <>
        <Heading title="Not found" />
        <Empty text="The dashboard has no such page." />
      </>
    );
  const { title, area, role, View } = section;
  if (!mayOpen(section))
    return (
      <>
        <Heading title={title} />
        <Empty text={`This page needs the role ${role}.`} />
      </>
    );
  // The overview of all clusters also works while this one is away.
  const isKnown = store.world.listed && (may('admin') || store.world.restrictions !== undefined);
  if (!isKnown && (id !== 'clusters' || subject !== undefined))
    return (
      <p class="empty dim" aria-busy="true">
        Loading…
      </p>
    );
  if (subject !== undefined) return <ObjectPage subject={subject} tab={tab} />;
  if (id === 'apps' && name !== '') return <AppPage name={name} tab={tab} />;
  const tabs = area === undefined ? [] : sectionsIn(area);
  return (
    <>
      <Heading title={area ?? title} windowTitle={title} commands={commandsOf(section)} />
      <Tabs
        links={tabs.map((one) => ({ title: one.title, href: `/${one.id}`, isCurrent: one === section }))}
      />
      <View />
    </>
  );
}

/** Contains an exception in one view, so that the navigation and all other views keep working. */
function Boundary({ children }: { readonly children: ComponentChildren }): ComponentChildren {
  const [error, retry] = useErrorBoundary((cause) => reportError(cause));
  if (error === undefined) return children;
  return (
    <p class="notice bad row spread" role="alert">
      This view failed: {messageOf(error)}. If the cluster was upgraded, reload the page.
      <button onClick={retry}>Try again</button>
    </p>
  );
}
