// Increments a counter through a plain URL: node url_counter.js ioredis|node-redis <url> <key>
//
// Keeps a few requests in flight, and prints each reply on a line. It never reconnects, and exits at the first error.
'use strict';
const protocol = require('./protocol.js');

const [library, url, key] = process.argv.slice(2);
const IN_FLIGHT = 4;

function fail(error) {
  console.log(String(error));
  process.exit(1);
}

const connect = {
  ioredis: () => new (require('ioredis'))(url, { retryStrategy: null, connectTimeout: 60000, ...protocol.ioredis }).on('error', fail),
  'node-redis': () =>
    require('redis')
      .createClient({ url, socket: { reconnectStrategy: false, connectTimeout: 60000 }, ...protocol.nodeRedis })
      .on('error', fail)
      .connect(),
};

async function count() {
  const client = await connect[library]();
  for (;;) {
    const replies = await Promise.all(Array.from({ length: IN_FLIGHT }, () => client.incr(key)));
    console.log(replies.join('\n'));
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

count().catch(fail);
