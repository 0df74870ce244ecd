// Locks and a rate limiter on ioredis, through Sentinel: node locks.js <primary> <sentinel port>...
//
// Each line on stdin is an order, answered by a line with its result in JSON: `lock OWNER`, `extend OWNER`, `unlock OWNER`,
// `spend COUNT` of 10 requests a minute (how many were allowed).
'use strict';
const readline = require('readline');
const Redis = require('ioredis');
const Redlock = require('redlock');
const { RateLimiterRedis } = require('rate-limiter-flexible');
const protocol = require('./protocol.js');

const [name, ...ports] = process.argv.slice(2);
const client = new Redis({
  name,
  sentinels: ports.map((port) => ({ host: '127.0.0.1', port: Number(port) })),
  sentinelRetryStrategy: () => 50,
  retryStrategy: () => 50,
  maxRetriesPerRequest: null,
  ...protocol.ioredis,
}).on('error', () => {});
const redlock = new Redlock([client], { retryCount: 0 });
const limiter = new RateLimiterRedis({ storeClient: client, points: 10, duration: 60 });
const held = {};

const orders = {
  lock: async (owner) => (held[owner] = await redlock.lock('door', 60000)),
  extend: async (owner) => (held[owner] = await held[owner].extend(60000)),
  unlock: (owner) => held[owner].unlock(),
  async spend(count) {
    let allowed = 0;
    for (let i = 0; i < Number(count); i += 1) {
      allowed += await limiter.consume('visitor').then(() => 1, (refused) => (refused instanceof Error ? Promise.reject(refused) : 0));
    }
    return allowed;
  },
};

async function serve() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [order, word] = line.split(' ');
    const answer = await orders[order](word).then((result) => (order === 'spend' ? result : true), (error) => {
      if (error.name !== 'LockError') throw error;
      return false;
    });
    process.stdout.write(`${JSON.stringify(answer)}\n`);
  }
  process.exit(0);
}

serve();
