// Each role uses all that the dashboard offers to it, and no peer refuses it. Also what all dialogs have in common.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Locator, Page, Request, Response } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Role } from '../../../src/model/security/roles.ts';
import { selfSigned } from '../../proxy/http/self-signed.ts';
import { notesService } from '../../volumes/rig.ts';
import { button, hasChromium, openTab, screenDefects, see, visit } from '../browser.ts';
import { logIn } from '../shop.ts';
import { startRig, type TaskRig } from './rig.ts';

/** These are clicked after all others, which need the objects. */
const removing = /^(Delete|Remove|Revoke|Stop|Drain)\b/;
/** A run may end between the click and the request. */
const racing = 'Cancel';
/** The cluster has any number of these. */
const generated = /^\/(events|replicas|alerts|silences|runs|backups|tokens)\/[^/]+/;

/** Marks a response that the test has sent in place of the cluster. */
const mockHeader = 'x-mock';

function isRefusal(response: Response): boolean {
  const status = response.status();
  // An undo first asks whether the data could go back, too. After this response, it does not offer that.
  const isDryRun = response.request().method() === 'GET' && response.url().includes('/undo-with-data');
  if (status === 409 && isDryRun) return false;
  return status >= 400 && status < 500 && !(mockHeader in response.headers());
}

/** Valid input for the required fields of all forms, by their names. */
type Samples = Readonly<Record<string, string>>;

let formsFilled = 0;

class Visitor {
  readonly refusals: string[] = [];
  /** `PATH LABEL` */
  readonly clicked: string[] = [];
  readonly paths = new Set(['/']);
  readonly #page: Page;
  readonly #samples: Samples;
  readonly #writes = new Set<Request>();

  constructor(page: Page, samples: Samples) {
    this.#page = page;
    this.#samples = samples;
    page.on('request', (request) => request.method() !== 'GET' && this.#writes.add(request));
    page.on('requestfailed', (request) => this.#writes.delete(request));
    page.on('response', (response) => {
      this.#writes.delete(response.request());
      if (isRefusal(response))
        this.refusals.push(`${this.clicked.at(-1)}: ${response.status()} from ${response.url()}`);
    });
  }

  async useEverything(): Promise<void> {
    const last: (readonly [path: string, label: string])[] = [];
    const seen = new Set<string>();
    for (const path of this.paths) {
      await visit(this.#page, path);
      await this.#settle();
      await this.#collectLinks();
      const labels = await this.#page
        .locator('main button:visible:not(th *, [aria-pressed], [aria-label])')
        .allInnerTexts();
      for (const label of labels.filter((one) => one !== '' && one !== racing)) {
        // All tabs of an object have the buttons of its heading.
        const key = [...path.split('/', 3), label].join(' ');
        if (seen.has(key)) continue;
        seen.add(key);
        if (removing.test(label)) last.push([path, label]);
        else await this.#click(path, label);
      }
    }
    // An app goes after its parts.
    for (const [path, label] of last.toReversed()) await this.#click(path, label);
  }

  async #collectLinks(): Promise<void> {
    const links = await this.#page.evaluate<string[]>(
      `[...document.querySelectorAll('a[href^="/"]:not([download])')].map((a) => a.pathname + (a.search.includes('at=live') ? '?at=live' : ''))`,
    );
    for (const link of links) {
      const [object, kind] = generated.exec(link) ?? [];
      const first = [...this.paths].find((one) => one.startsWith(`/${kind}/`));
      if (object === undefined || first === undefined || first.startsWith(object)) this.paths.add(link);
    }
  }

  async #click(path: string, label: string): Promise<void> {
    const page = this.#page;
    await visit(page, path);
    if (!(await press(button(page.locator('main'), label)))) return; // An earlier click has made it pointless.
    this.clicked.push(`${path} ${label}`);
    const dialog = page.locator('dialog[open]');
    for (let step = 0; step < 3; step++) {
      await this.#settle();
      await this.#fill();
      const confirmation = dialog.locator('.primary, .danger').or(dialog.locator('p.row button'));
      if (!(await press(confirmation))) break;
    }
    await this.#settle();
    await page.keyboard.press('Escape');
  }

  /** One field at a time, since a form renders each input before it takes the next. */
  async #fill(): Promise<void> {
    const name = `sample-${++formsFilled}`;
    const samples = JSON.stringify({ ...this.#samples, name, host: `${name}.localhost` });
    await this.#page.evaluate(`(async () => {
      for (const one of document.querySelectorAll('dialog [required]')) {
        if (one.matches('[type=radio], [type=checkbox]')) one.checked = true;
        else one.value ||= ${samples}[one.name] ?? 'sample';
        await one.dispatchEvent(new Event('input', { bubbles: true }));
      }
    })()`);
  }

  /** Until the page has reacted, and its writes have their responses. */
  async #settle(): Promise<void> {
    do {
      await this.#page
        .locator('[aria-busy], fieldset.form-fields:disabled')
        .first()
        .waitFor({ state: 'detached' });
      await this.#page.evaluate(
        'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
      );
    } while (this.#writes.size > 0);
  }
}

/** In one step, since a live page may remove the button at any time. False if there is none. */
const press = (buttons: Locator): Promise<boolean> =>
  buttons.evaluateAll(([first]: { click(): void }[]) => (first?.click(), first !== undefined));

describe.skipIf(!hasChromium)('on a secure cluster', () => {
  let rig: TaskRig;
  let api: string;
  let samples: Samples;
  /** Receives the test message of a channel, and is a registry without images. */
  const receiver = createServer(({ method }, response) =>
    response.writeHead(method === 'POST' ? 200 : 404).end(),
  );

  /** `vault` is privileged, because it has the password of a backup target. */
  async function deployScene(): Promise<void> {
    const { orion } = rig;
    for (const name of ['notes-key', 'report-key', 'nas-password', 'spare'])
      await orion.client.putSecret(name, 'sesame');
    await orion.client.putSetting('greeting', 'hello');
    const withSecret = (name: string, secret: string): ReturnType<typeof notesService> => {
      const service = notesService(name);
      return { ...service, env: { ...service.env, KEY: `\${secrets.${secret}}` } };
    };
    const job = (name: string, secret: string): object => ({
      name,
      path: '/',
      command: ['true'],
      env: { KEY: `\${secrets.${secret}}` },
    });
    await orion.apply('vault', [withSecret('vault', 'nas-password')], {
      jobs: [job('vault-check', 'nas-password')],
      backupTargets: [
        { name: 'nas', repository: `${orion.cluster.directory}/nas`, password: 'nas-password' },
      ],
    });
    await orion.apply('notes', [withSecret('notes', 'notes-key')], {
      jobs: [job('report', 'report-key')],
      routes: [{ name: 'notes', host: 'notes.localhost', service: 'notes', tls: 'off' }],
    });
    for (const name of ['notes', 'vault']) await orion.client.startApp(name);
    for (const name of ['notes', 'vault']) await orion.cluster.untilRuns(name, 1);
  }

  async function pageOf(role: Role, name: string = role): Promise<Page> {
    const { token } = await rig.orion.client.createToken({ name, role });
    const { page, errors } = await logIn(
      rig.browser,
      { api, token },
      { permissions: ['clipboard-read', 'clipboard-write'] },
    );
    onTestFinished(async () => {
      await page.context().close();
      expect(errors).toEqual([]);
    });
    return page;
  }

  beforeAll(async () => {
    rig = await startRig();
    api = (await rig.orion.cluster.leader()).api;
    await rig.page.close();
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    const own = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    const { chain, privateKey: key } = selfSigned('sample.localhost');
    const repository = `${rig.orion.cluster.directory}/offsite`;
    samples = {
      chain,
      key,
      repository,
      url: `http://${own}/alerts`,
      image: `${own}/sample:1`,
      command: 'true',
    };
  });
  afterEach(() => expect(rig.errors).toEqual([]));
  afterAll(async () => {
    receiver.close();
    await rig?.stop();
  });

  test('readonly uses all that it is offered, and gets no logs with secrets', async () => {
    await deployScene();
    const visitor = new Visitor(await pageOf('readonly'), samples);
    await visitor.useEverything();
    expect(visitor.refusals).toEqual([]);
    expect(visitor.paths).toContain('/services/notes/history');
    expect(visitor.paths).not.toContain('/services/notes/logs');
    expect(visitor.paths).not.toContain('/apps/notes/logs');
  }, 600_000);

  test('a developer uses all that it is offered, and nothing of a privileged app', async () => {
    await deployScene();
    const visitor = new Visitor(await pageOf('developer'), samples);
    await visitor.useEverything();
    expect(visitor.refusals).toEqual([]);
    expect(visitor.clicked).toEqual(expect.arrayContaining(['/apps/notes Restart', '/jobs/vault-check Run']));
    expect(visitor.clicked.filter((one) => /^\/apps\/vault (Restart|Add a)/.test(one))).toEqual([]);
  }, 600_000);

  test("an admin's phone uses all that it is offered, and creates no token", async () => {
    await deployScene();
    const desk = await pageOf('admin', 'desk');
    const offered = desk.waitForResponse(/\/api\/session\/links$/);
    await button(desk, 'Log in a phone').click();
    const { path } = (await (await offered).json()) as { path: string };
    const { page } = await openTab(rig.browser);
    await page.goto(new URL(desk.url()).origin + path);
    await desk.close();
    await see(page, /^Live$/);
    const visitor = new Visitor(page, samples);
    // It must not revoke itself or the token of the tests, leave the only node drained, or give this machine an address.
    await page.route(/\/api\/(tokens\/|session\/devices\/|addresses\/|nodes\/.*\/(drain|cordon))/, (route) =>
      route.fulfill({ status: 409, headers: { [mockHeader]: 'yes' } }),
    );
    await visitor.useEverything();
    await page.context().close();
    expect(visitor.refusals).toEqual([]);
    expect(visitor.clicked).toContain('/apps/vault Restart');
    expect(visitor.clicked).not.toContain('/tokens New token');
  }, 600_000);

  test('a secret names the job that uses it', async () => {
    await deployScene();
    const page = await pageOf('developer', 'dora');
    await visit(page, '/secrets');
    await expect
      .poll(() => page.getByRole('row', { name: /report-key/ }).innerText())
      .toContain('job/report');
    await see(page.getByRole('row', { name: /nas-password/ }), 'backup target nas');
  });

  test('a slow Save shows its progress, and cannot be cancelled', async () => {
    const page = await pageOf('developer', 'sam');
    let release = (): void => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.route('**/api/settings/slow', (route) => released.then(() => route.continue()));
    await visit(page, '/settings');
    await button(page, 'New setting').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Name').fill('slow');
    await page.keyboard.press('Enter');
    await see(dialog, 'Working…');
    expect(await button(dialog, 'Cancel').isDisabled()).toBe(true);
    for (const key of ['Escape', 'Escape', 'Escape', 'Control+k']) await page.keyboard.press(key);
    await see(dialog, 'Working…');
    release();
    await see(page, 'Saved setting/slow');
    await dialog.waitFor({ state: 'hidden' });
  });

  test('an error stands at its field, a token can be copied, and revoking your own says what stops', async () => {
    const page = await pageOf('admin', 'ada');
    await visit(page, '/tokens');
    await button(page, 'New token').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Name').fill('Not a name');
    await button(dialog, 'Create').click();
    await dialog.locator('label:has([name=name][aria-invalid]:focus) + [role=alert]').waitFor();
    expect(await screenDefects(page, 'field-problem')).toEqual([]);
    await dialog.getByLabel('Name').fill('ci');
    await button(dialog, 'Create').click();
    await button(dialog, 'Copy').click();
    await see(dialog, 'Copied');
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe(
      await dialog.getByRole('textbox').inputValue(),
    );
    expect(await screenDefects(page, 'copy')).toEqual([]);
    await button(dialog, 'Done').click();
    await visit(page, '/tokens/ada');
    await button(page, 'Revoke').click();
    await see(dialog, 'You are logged in with it');
  });
});
