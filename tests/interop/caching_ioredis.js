// A cache as users of ioredis build it: RESP2, two connections, the second of which hears what the first has read and somebody changed.
//
// Replies and invalidations come on different connections, so either may overtake the other. An entry therefore exists from the moment
// its request is sent, and an invalidation removes it even before the reply has come: that reply is not kept. When either connection
// breaks, invalidations may be lost: the cache is emptied, and reads wait until the server tracks the new connections.
'use strict';

const CHANNEL = '__redis__:invalidate';

class CacheOnIoredis {
  // `connect(options)` gives an ioredis client. `mode`: words for CLIENT TRACKING, such as BCAST PREFIX a:. `caches(key)`: whether to keep it.
  constructor(connect, mode = [], caches = () => true) {
    this.mode = mode;
    this.caches = caches;
    this.entries = new Map(); // key: { reply: a promise, value: once it has come }
    this.hits = 0;
    this.invalidated = () => {}; // called with a key and the value that was kept, if one was
    this.data = connect({ protocol: 2 }); // With RESP3, which is its default, ioredis discards invalidations.
    this.signals = connect({ protocol: 2, autoResubscribe: false, autoResendUnfulfilledCommands: false });
    this.signals.on('messageBuffer', (channel, keys) => this.hear(keys));
    this.signals.on('ready', () => this.listen());
    this.data.on('ready', () => this.track());
    this.signals.on('close', () => { this.listener = null; });
    for (const connection of [this.data, this.signals]) connection.on('close', () => this.forget());
    this.forget();
  }

  forget() {
    this.entries.clear();
    this.era = {};
    if (this.tracked === false) return;
    this.tracked = false;
    this.ready = new Promise((resolve) => { this.resume = resolve; });
  }

  async listen() {
    try {
      const id = await this.signals.client('ID');
      await this.signals.subscribe(CHANNEL);
      this.listener = id;
      await this.track();
    } catch {
      this.signals.disconnect(true); // and begin again
    }
  }

  async track() {
    const { era, listener } = this;
    if (!listener || this.data.status !== 'ready') return;
    // Ids are small numbers, so on another server the same one may be anybody.
    if (this.data.stream.remotePort !== this.signals.stream.remotePort) return this.data.disconnect(true);
    try {
      await this.data.client('TRACKING', 'ON', 'REDIRECT', listener, ...this.mode);
      if (era !== this.era) return;
      this.tracked = true;
      this.resume();
    } catch {
      this.data.disconnect(true);
    }
  }

  hear(keys) {
    if (keys === null) this.entries.clear();
    for (const key of keys || []) {
      const name = key.toString();
      const entry = this.entries.get(name);
      this.entries.delete(name);
      this.invalidated(name, entry && entry.value);
    }
  }

  async get(key) {
    while (!this.tracked) await this.ready;
    if (!this.caches(key)) return this.data.get(key);
    const kept = this.entries.get(key);
    if (kept) {
      this.hits += 1;
      return kept.reply;
    }
    if (this.mode.includes('OPTIN')) this.data.client('CACHING', 'YES').catch(() => {});
    const entry = { reply: this.data.get(key) };
    this.entries.set(key, entry);
    entry.reply.then((value) => { entry.value = value; }, () => this.entries.get(key) === entry && this.entries.delete(key));
    return entry.reply;
  }

  // With NOLOOP nobody tells this client of its own writes, and the key is not tracked any more.
  set(key, value) {
    const done = this.data.set(key, value);
    this.entries.delete(key);
    return done;
  }

  // After it, all invalidations that the server sent before have come.
  roundTrip() {
    return this.signals.ping();
  }
}

module.exports = CacheOnIoredis;
