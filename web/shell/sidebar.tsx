// Navigation, theme and account. On a phone it is the menu.

import type { VNode } from 'preact';
import type { Area } from '../../src/views/kinds/kind-view.ts';
import { printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import logo from '../logo.svg';
import { logOut, useSession } from '../session/session.ts';
import { useSignal } from '../signal.ts';
import type { IconName } from '../ui/icon-paths.ts';
import { Icon } from '../ui/icon.tsx';
import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';
import { theme } from '../ui/theme.ts';
import { openHelp } from './open-help.tsx';
import { sectionsIn } from './sections.ts';

const PhoneLogin = lazy(async () => (await import('../session/phone.tsx')).PhoneLogin, {
  isPreloaded: false,
});

/** The entries of the sidebar. Each groups the sections of one task, which are its tabs. */
const areas: readonly { readonly area: Area; readonly icon: IconName }[] = [
  { area: 'Overview', icon: 'overview' },
  { area: 'Apps', icon: 'box' },
  { area: 'Jobs', icon: 'clock' },
  { area: 'Network', icon: 'route' },
  { area: 'Data', icon: 'disk' },
  { area: 'Machines', icon: 'server' },
  { area: 'Activity', icon: 'pulse' },
  { area: 'Settings', icon: 'sliders' },
];

export function Sidebar({
  current,
  isOpen,
}: {
  readonly current: Area | undefined;
  readonly isOpen: boolean;
}): VNode {
  const { name, role, isLocked, isDelegated } = useSession();
  return (
    <aside class={isOpen ? 'sidebar open' : 'sidebar'}>
      <p class="brand row">
        <img src={logo} alt="" width={24} height={24} />
        <strong>orion</strong>
        <span class="dim">{printable(store.clusterName ?? store.world.cluster?.name ?? '')}</span>
      </p>
      <nav aria-label="Sections">
        {areas.map(({ area, icon }) => (
          <a href={`/${sectionsIn(area)[0]?.id}`} aria-current={area === current && 'page'}>
            <Icon name={icon} />
            {area}
          </a>
        ))}
      </nav>
      <footer class="small">
        <select
          aria-label="Theme"
          value={useSignal(theme)}
          onChange={(event) => theme.set(event.currentTarget.value)}
        >
          <option value="system">Auto theme</option>
          <option value="light">Light</option>
          <option value="dark">Dark</option>
        </select>
        <button class="quiet" onClick={openHelp}>
          Shortcuts
        </button>
        {isLocked && (
          <p>
            <span class="strong">{printable(name)}</span> <span class="dim">{role}</span>
          </p>
        )}
        {isLocked && (
          <button class="quiet" onClick={() => void logOut()}>
            Log out
          </button>
        )}
        {isLocked && !isDelegated && (
          <button class="quiet phone" onClick={() => openDialog('Log in a phone', () => <PhoneLogin />)}>
            Log in a phone
          </button>
        )}
      </footer>
    </aside>
  );
}
