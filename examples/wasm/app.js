// A wasi:http component in JavaScript. Each request runs in a new instance.

addEventListener('fetch', (event) => event.respondWith(respond(event.request)));

async function respond(request) {
  const { pathname } = new URL(request.url);
  if (pathname === '/loop') for (;;); // ends with status 504
  if (request.method === 'POST') return new Response((await request.text()).toUpperCase());
  return new Response('Hello from WebAssembly\n');
}
