// BullMQ as applications use it, through Sentinel: node jobs_bullmq.js add|work|look <count> <primary> <sentinel port>...
//
// `add` gives a queue <count> jobs and a repeated one, and ends. Some are delayed, some fail at first, some belong to a
// flow. Each has an id, so that adding one again changes nothing: a batch that no replica has yet is added again. `work`
// runs jobs until SIGTERM. `look` says what monitoring would show. One JSON line for each event (see jobs.py).
// With HOLDFAST_URL, it connects to that address instead and never reconnects.
'use strict';
const Redis = require('ioredis');
const { FlowProducer, Queue, Worker } = require('bullmq');
const protocol = require('./protocol.js');

const [role, count, name, ...ports] = process.argv.slice(2);
const QUEUE = 'mail';
const BATCH = 100;
const say = (event, id, more) => process.stdout.write(JSON.stringify({ event, id, at: Date.now(), ...more }) + '\n');
const complain = (error) => say('error', String(error));
const url = process.env.HOLDFAST_URL;
const throughSentinel = {
  name,
  sentinels: ports.map((port) => ({ host: '127.0.0.1', port: Number(port) })),
  sentinelRetryStrategy: () => 50,
  retryStrategy: () => 50,
  maxRetriesPerRequest: null,
  ...protocol.ioredis,
};
const connect = () => (url ? new Redis(url, { retryStrategy: null, maxRetriesPerRequest: null, ...protocol.ioredis }) : new Redis(throughSentinel));
const connection = () => (url ? connect().on('error', complain) : throughSentinel);
const lockDuration = url ? 120000 : 5000; // Behind the proxy no job needs to be recovered, so no lock should expire.

function job(n) {
  const jobId = `job-${n}`;
  if (n % 10 === 1) return { name: 'delayed', data: { n }, opts: { jobId, delay: 200 + (n % 1000) } };
  if (n % 10 === 2) return { name: 'fails twice', data: { n }, opts: { jobId, attempts: 3, backoff: { type: 'fixed', delay: 100 } } };
  if (n % 10 === 3) return { name: 'urgent', data: { n }, opts: { jobId, priority: 1 + (n % 7) } };
  return { name: 'plain', data: { n }, opts: { jobId } };
}

// Adds a batch until one replica at least has acknowledged it. WAIT speaks of its own connection's writes only, so a batch
// that saw a reconnection is added again. In strict mode an answer is enough.
async function add(client, batch) {
  for (;;) {
    try {
      const before = client.connections;
      await batch();
      if (process.env.HOLDFAST_STRICT) return;
      if ((await client.wait(1, 1000)) >= 1 && client.connections === before) return;
    } catch (error) {
      complain(error);
    }
  }
}

async function produce() {
  const client = connect();
  client.connections = 0;
  client.on('error', complain).on('close', () => (client.connections += 1));
  const queue = new Queue(QUEUE, { connection: client });
  const flows = new FlowProducer({ connection: client });
  queue.on('error', complain);
  flows.on('error', complain);
  await add(client, () => queue.upsertJobScheduler('tick', { every: 100, limit: 40 }, { name: 'tick' }));
  for (let first = 0; first < count; first += BATCH) {
    const numbers = Array.from({ length: Math.min(BATCH, count - first) }, (_, i) => first + i);
    const children = numbers.slice(-5).map(job).map((one) => ({ ...one, queueName: QUEUE }));
    await add(client, () => queue.addBulk(numbers.slice(0, -5).map(job)));
    await add(client, () => flows.add({ name: 'flow', queueName: QUEUE, opts: { jobId: `flow-${first}` }, children }));
    for (const n of numbers) say('added', `job-${n}/${n % 10 === 2 ? 2 : 0}`);
    say('added', `flow-${first}/0`);
  }
  process.exit(0);
}

function work() {
  const worker = new Worker(
    QUEUE,
    async (task) => {
      say('run', `${task.id}/${task.attemptsMade}`);
      if (task.name === 'fails twice' && task.attemptsMade < 2) throw new Error('try again');
      if (task.name === 'flow') return Object.keys(await task.getChildrenValues()).length;
      return task.data.n;
    },
    { connection: connection(), concurrency: 50, lockDuration, stalledInterval: 1000, maxStalledCount: 10, metrics: { maxDataPoints: 60 } },
  );
  worker.on('error', complain);
  worker.on('completed', (task) => say('done', `${task.id}/${task.attemptsMade - 1}`));
  process.on('SIGTERM', () => worker.close().then(() => process.exit(0)));
}

async function look() {
  const queue = new Queue(QUEUE, { connection: connection() });
  const unfinished = ['wait', 'active', 'delayed', 'prioritized', 'waiting-children', 'paused'];
  while ((await queue.getJobCountByTypes(...unfinished)) > 0) await new Promise((resolve) => setTimeout(resolve, 50));
  say('look', {
    counts: await queue.getJobCounts('completed', 'failed'),
    workers: (await queue.getWorkers()).length,
    metrics: (await queue.getMetrics('completed')).meta.count,
    flow: (await queue.getJob('flow-0')).returnvalue,
  });
  process.exit(0);
}

process.on('unhandledRejection', complain);
({ add: produce, work, look })[role]();
