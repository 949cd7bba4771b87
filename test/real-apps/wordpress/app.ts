// WordPress on MariaDB. It gets posts, uploads and a tagline through its REST API.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { contentOf, type Data, digestOf, overwrite, type RealApp, type Site } from '../app.ts';
import { curl, inTemporaryDirectory, json, locate, type Location, request, requestJson } from '../clients.ts';
import { images } from './images.ts';

const login = { user: 'ada', password: 'password-of-ada' };

const urlOf = (site: Site, path: string): Location => locate(site, 8_080, path);
const routeOf = (site: Site, route: string): Location => urlOf(site, `/?rest_route=${route}`);
const form = (fields: Record<string, string>): readonly string[] =>
  Object.entries(fields).flatMap((field) => ['--data-urlencode', field.join('=')]);

const uploadOf = (batch: string): string => `upload ${batch}`;

/** Logs in as a browser does. Returns the options of curl for that session. */
async function logIn(site: Site, directory: string): Promise<readonly string[]> {
  const cookies = ['--cookie', join(directory, 'cookies'), '--cookie-jar', join(directory, 'cookies')];
  await request(...cookies, ...form({ log: login.user, pwd: login.password }), urlOf(site, '/wp-login.php'));
  const nonce = await request(...cookies, urlOf(site, '/wp-admin/admin-ajax.php?action=rest-nonce'));
  return [...cookies, '--header', `X-WP-Nonce: ${nonce}`];
}

const write = (site: Site, batch: string): Promise<Data> =>
  inTemporaryDirectory(async (directory) => {
    const session = await logIn(site, directory);
    const content = contentOf(`post ${batch}`, 40_000);
    const upload = contentOf(uploadOf(batch), 500_000);
    const file = join(directory, `${batch}.txt`);
    writeFileSync(file, upload);
    const post = { slug: batch, title: batch, content, status: 'publish' };
    await request(...session, ...json(post), routeOf(site, '/wp/v2/posts'));
    await request(...session, '-F', `file=@${file}`, '-F', `title=${batch}`, routeOf(site, '/wp/v2/media'));
    await request(...session, ...json({ description: batch }), routeOf(site, '/wp/v2/settings'));
    return { [`post ${batch}`]: digestOf(content), [uploadOf(batch)]: digestOf(upload), tagline: batch };
  });

interface Item {
  readonly title: { readonly rendered: string };
  readonly content: { readonly rendered: string };
  readonly source_url: string;
}

async function read(site: Site): Promise<Data> {
  const list = (type: string): Promise<Item[]> => requestJson(routeOf(site, `/wp/v2/${type}&per_page=100`));
  const { description } = await requestJson<{ description: string }>(routeOf(site, '/&_fields=description'));
  const data: Record<string, string> = { tagline: description };
  for (const { title, content } of await list('posts'))
    data[`post ${title.rendered}`] = digestOf(content.rendered.replaceAll(/<\/?p>|\n/g, ''));
  // A missing file has the digest of an error page.
  for (const { title, source_url: url } of await list('media'))
    data[uploadOf(title.rendered)] = digestOf(await curl(urlOf(site, new URL(url).pathname)));
  return data;
}

async function setUp(site: Site): Promise<void> {
  const fields = form({
    weblog_title: 'Blog',
    user_name: login.user,
    admin_password: login.password,
    admin_password2: login.password,
    admin_email: 'ada@blog.test',
    blog_public: '0',
  });
  assert.match(await request(...fields, urlOf(site, '/wp-admin/install.php?step=2')), /Success!/);
  await inTemporaryDirectory(async (directory) => {
    const samplePost = routeOf(site, '/wp/v2/posts/1&force=true');
    await request(...(await logIn(site, directory)), '--request', 'DELETE', samplePost);
  });
}

const asRoot = '-u root -p"$MARIADB_ROOT_PASSWORD"';

export const wordpress: RealApp = {
  name: 'wordpress',
  images,
  update: 'update.yaml',
  host: 'wordpress.home.test',
  // Without its database, it responds with status 500.
  probe: (site) => request(urlOf(site, '/wp-login.php')),
  setUp,
  write,
  read,
  checks: [
    {
      name: 'mariadb-check',
      // Its exit status is 0 even if a table is corrupt.
      async run(site) {
        const report = await site.exec('db', `mariadb-check ${asRoot} --all-databases --extended`);
        assert.match(report, /^wordpress\.wp_posts\b/m);
        assert.ok(
          report.split('\n').every((line) => line.endsWith(' OK')),
          report,
        );
      },
      damage: {
        service: 'db',
        // The export writes the table's pages, and so no later write repairs them. Page 3 is the root of its primary key.
        script: `mariadb ${asRoot} -e 'FLUSH TABLES wordpress.wp_postmeta FOR EXPORT'
          ${overwrite('/var/lib/mysql/wordpress/wp_postmeta.ibd', 3 * 16_384 + 200)}`,
        needsRestart: true,
        finding: /wp_postmeta\n.*corrupt/is,
      },
    },
  ],
};
