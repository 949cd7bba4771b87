import { nextId, pageSize, removeFrom, type Serve, type StoredRecord } from './provider-server.ts';

const base = '/v2/domains/example.org/records';
const relative = (name: string): string =>
  name === 'example.org' ? '@' : name.replace(/\.example\.org$/, '');

const shown = ({ id, type, name, value, ttl }: StoredRecord): object => ({
  id: Number(id),
  type,
  name: relative(name),
  data: value,
  priority: null,
  port: null,
  ttl,
  weight: null,
  flags: null,
  tag: null,
});

export const digitalocean: Serve = ({ method, url, headers, body }, records) => {
  if (headers.authorization !== 'Bearer good') {
    return { status: 401, body: { id: 'Unauthorized', message: 'Unable to authenticate you' } };
  }
  if (!url.pathname.startsWith(base)) {
    return {
      status: 404,
      body: { id: 'not_found', message: 'The resource you were accessing could not be found.' },
    };
  }
  const id = url.pathname.slice(base.length + 1);
  const known = records.find((record) => record.id === id);
  if (id !== '' && known === undefined) return { status: 404, body: { id: 'not_found', message: 'gone' } };
  if (method === 'GET') {
    const { name, type, page = '1' } = Object.fromEntries(url.searchParams);
    const fitting = records.filter(
      (record) =>
        (name === undefined || record.name === name) && (type === undefined || record.type === type),
    );
    const end = Number(page) * pageSize;
    const next =
      end < fitting.length ? { pages: { next: `${url.origin}${base}?page=${Number(page) + 1}` } } : {};
    const body = {
      domain_records: fitting.slice(end - pageSize, end).map(shown),
      links: next,
      meta: { total: fitting.length },
    };
    return { status: 200, body };
  }
  if (method === 'DELETE') {
    removeFrom(records, (record) => record === known);
    return { status: 204, body: '' };
  }
  const { type, name, data, ttl } = JSON.parse(body);
  if (known !== undefined) {
    known.ttl = ttl;
    return { status: 200, body: { domain_record: shown(known) } };
  }
  if (type === 'CNAME' && !data.endsWith('.')) {
    const message = 'Data needs to end with a dot (.)';
    return { status: 422, body: { id: 'unprocessable_entity', message } };
  }
  const whole = name === '@' ? 'example.org' : `${name}.example.org`;
  const record = { id: nextId(), type, name: whole, value: data.replace(/\.$/, ''), ttl };
  records.push(record);
  return { status: 201, body: { domain_record: shown(record) } };
};
