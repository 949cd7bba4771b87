// The dashboard of an open cluster, in Chromium. The cluster starts with one voter and one learner.

import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { Cluster } from '../e2e/cluster.ts';
import { journey } from '../journey.ts';
import { button, hasChromium, launchBrowser, openTab, see, visit } from './browser.ts';
import { readsFrom, startSite } from './other-site.ts';

journey(
  'the dashboard of an open cluster',
  (step) => {
    let cluster: Cluster;
    let browser: Browser;
    let client: OrionClient;
    let page: Page;
    let errors: readonly string[];
    let home: string;

    async function confirm(action: string, effect: string, title: string): Promise<void> {
      await button(page, action).click();
      await see(page.getByRole('dialog'), effect);
      await button(page.getByRole('dialog'), title).click();
    }

    beforeAll(async () => {
      await Promise.all([
        Cluster.start({ peers: 1, agents: 0 }).then((one) => (cluster = one)),
        launchBrowser().then((one) => (browser = one)),
      ]);
      home = cluster.peer('peer-1').api;
      const learner = await cluster.addPeer();
      learner.start();
      client = new OrionClient({ peers: cluster.peerUrls(), deadlineMs: 60_000 });
      const { id, api, raft } = learner;
      await cluster.until('the learner is added', () => client.addPeer({ id, api, raft, as: 'learner' }));
      await client.putSetting('motd', 'hello');
      await cluster.ready();
      ({ page, errors } = await openTab(browser));
    });

    afterEach(() => expect(errors).toEqual([]));

    afterAll(async () => {
      await browser?.close();
      await cluster?.stop();
    });

    step('a page on another port of the same host can neither read nor write', async () => {
      await page.goto(await startSite());
      expect(await readsFrom(page, home)).toEqual([false, false]);
      await page.evaluate(
        `fetch('${home}/api/cluster/peers/peer-2/promote', { method: 'POST', mode: 'no-cors' })`,
      );
      expect((await client.cluster()).quorum.voters).toBe(1);
    });

    step('the page needs no login, and leaves no data in the cache of the browser', async () => {
      const list = page.waitForRequest((request) => request.url().includes('/api/objects'));
      await page.goto(`${home}/settings/motd`);
      await see(page, 'hello');
      const isCached = (url: string): Promise<boolean> =>
        page.evaluate(
          `fetch('${url}', { cache: 'only-if-cached', mode: 'same-origin' }).then(() => true, () => false)`,
        );
      expect([await isCached(page.url()), await isCached((await list).url())]).toEqual([true, false]);
      expect(await readsFrom(page, home)).toEqual([true, true]);
    });

    step('a learner is promoted, and becomes the leader', async () => {
      await visit(page, '/cluster/peer-2');
      await confirm('Promote', 'peer/peer-2 becomes a voter', 'Promote peer');
      await confirm('Transfer leadership', 'peer-1 hands leadership to peer-2', 'Transfer leadership');
      await see(page, 'Transfer leadership: peer-2 leads');
      expect((await client.cluster()).quorum.voters).toBe(2);
    });

    step('the page moves to the other peer when its own is killed', async () => {
      await cluster.peer('peer-1').kill();
      await see(page, 'NO LEADER: peer-2 cannot reach one');
      expect(new URL(page.url()).origin).toBe(home);
      cluster.peer('peer-1').start();
      await cluster.ready();
    });

    step('a peer is removed', async () => {
      await page.reload();
      await confirm('Remove', 'voters 2 to 1', 'Remove peer');
      await see(page, 'There is no peer/peer-2');
      expect((await cluster.clusterView(cluster.peer('peer-1'))).quorum.voters).toBe(1);
    });
  },
  { skip: !hasChromium },
);
