// Random writers, and readers with caches: node caching_model.js <seed> <port> | <seed> <primary's name> <sentinel port>...
//
// Every value is a version, higher than all before it. The rule: a read gives no version older than one that its client has read, nor
// than a write of which it has seen the invalidation, or made a round trip to the server since the write was acknowledged.
//
// Orders on stdin, each answered by a JSON line: "write" (200 times, and go on), "hold" (write no more; reads go on), "end" (every cache
// must have exactly what was written last). {"broken": ...} says that the rule was.
'use strict';
const readline = require('readline');
const Redis = require('ioredis');
const { createClient, createSentinel, BasicClientSideCache, BasicPooledClientSideCache } = require('redis');
const CacheOnIoredis = require('./caching_ioredis.js');

const [seed, name, ...sentinels] = process.argv.slice(2);
const KEYS = ['a:0', 'a:1', 'a:2', 'a:3', 'b:0', 'b:1', 'b:2', 'b:3'];
const say = (line) => process.stdout.write(JSON.stringify(line) + '\n');
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

let state = Number(seed);
function random(below) {
  state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
  return (state >>> 8) % below;
}

const places = sentinels.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const where = places.length ? { name, sentinels: places, sentinelRetryStrategy: () => 50 } : { port: Number(name) };
const connect = (options) => new Redis({
  ...where,
  retryStrategy: () => 50,
  reconnectOnError: (error) => (error.message.startsWith('READONLY') ? 2 : false),
  maxRetriesPerRequest: null,
  ...options,
}).on('error', () => {});

class Reader {
  constructor(title, cache) {
    this.title = title;
    this.cache = cache;
    this.least = Object.fromEntries(KEYS.map((key) => [key, 0])); // the oldest version that a read may give from now on
    this.reads = 0;
    this.last = { ...this.least }; // what has been read
    this.invalidations = 0;
  }

  knows(key, version) {
    this.least[key] = Math.max(this.least[key], version);
  }

  async read(key) {
    const least = this.least[key];
    const version = Number(await this.cache.get(key));
    this.reads += 1;
    if (version < least) say({ broken: `${this.title} read version ${version} of ${key} and knows of ${least}` });
    this.last[key] = version;
    this.knows(key, version);
    return version;
  }
}

function onIoredis(title, mode, caches) {
  const cache = new CacheOnIoredis(connect, mode, caches);
  const reader = new Reader(title, cache);
  cache.invalidated = (key, value) => {
    reader.invalidations += 1;
    // With BCAST it may tell of the very write that was read.
    if (value !== undefined && !mode.includes('BCAST')) reader.knows(key, Number(value) + 1);
  };
  return reader;
}

async function onNodeRedis() {
  const socket = { reconnectStrategy: () => 50 };
  const clientSideCache = places.length ? new BasicPooledClientSideCache() : new BasicClientSideCache();
  const client = places.length
    ? createSentinel({ name, sentinelRootNodes: places, clientSideCache, nodeClientOptions: { socket }, sentinelClientOptions: { socket } })
    : createClient({ clientSideCache, socket: { ...socket, port: Number(name) } });
  await client.on('error', () => {}).connect();
  const reader = new Reader('node-redis', {
    get: (key) => client.get(key),
    set: (key, value) => client.set(key, String(value)),
    roundTrip: () => client.ping(),
    get hits() { return clientSideCache.stats().hitCount; },
  });
  clientSideCache.on('invalidate', (key) => {
    reader.invalidations += 1;
    if (key !== null) reader.knows(key.toString(), reader.last[key.toString()] + 1);
  });
  return reader;
}

async function again(action) {
  for (;;) {
    try {
      return await action();
    } catch {
      await pause(20);
    }
  }
}

const written = Object.fromEntries(KEYS.map((key) => [key, 0])); // the last versions
let version = 0;
let writing = 0; // how many writers are at it
let holding = true;
let ended = false;

// The only one to write these keys, so that a higher version is a later one.
async function write(cache, keys) {
  while (!ended) {
    if (!holding) {
      writing += 1;
      const key = keys[random(keys.length)];
      version += 1;
      const mine = version;
      await again(() => cache.set(key, mine));
      written[key] = mine;
      await Promise.all(readers.map((reader) => again(() => reader.cache.roundTrip()).then(() => reader.knows(key, mine))));
      writing -= 1;
    }
    await pause(random(4));
  }
}

async function read(reader) {
  while (!ended) {
    for (let i = random(20); i >= 0; i -= 1) await again(() => reader.read(KEYS[random(KEYS.length)]));
    await pause(random(3));
  }
}

const readers = [];
const plain = connect({});

async function hold() {
  holding = true;
  while (writing) await pause(1);
}

const orders = {
  async write() {
    holding = false;
    const enough = version + 200;
    while (version < enough) await pause(5);
    return { written: version };
  },
  async hold() {
    await hold();
    return { held: version };
  },
  async end() {
    await hold();
    for (const reader of readers) {
      await reader.cache.roundTrip();
      for (const key of KEYS) {
        const found = await reader.read(key);
        if (found !== written[key]) say({ broken: `${reader.title} ends with version ${found} of ${key}, not ${written[key]}` });
      }
    }
    ended = true;
    return Object.fromEntries(readers.map(({ title, reads, invalidations, cache }) => [title, { reads, invalidations, hits: cache.hits }]));
  },
};

async function run() {
  readers.push(
    onIoredis('ioredis', []),
    onIoredis('ioredis with BCAST', ['BCAST', 'PREFIX', 'a:'], (key) => key.startsWith('a:')),
    onIoredis('ioredis with OPTIN', ['OPTIN'], (key) => key.startsWith('b:')),
    onIoredis('ioredis with NOLOOP', ['NOLOOP']),
    await onNodeRedis(),
  );
  for (const key of KEYS) await plain.set(key, 0);
  readers.forEach((reader) => { read(reader); read(reader); });
  write(plain, ['a:0', 'a:1', 'b:0']);
  write(readers[3].cache, ['a:2', 'b:1']);
  write(readers[4].cache, ['a:3', 'b:2', 'b:3']);
  for await (const order of readline.createInterface({ input: process.stdin })) say(await orders[order]());
  process.exit(0);
}

process.on('unhandledRejection', (error) => say({ error: String(error) })); // node-redis has some of its own in a failover
run();
