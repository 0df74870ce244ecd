// Runs two socket.io servers with the Redis adapter and default options: node socket_io_counter.js <url> <url>
//
// One server uses node-redis and the other ioredis, and each has one user. In every round, both servers broadcast its number and
// call fetchSockets(). Rounds overlap, so that some begin during a failover. The script prints the number of each completed round,
// and exits if a user is missing or if a broadcast is lost, repeated or out of order.
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');
const { createAdapter } = require('@socket.io/redis-adapter');
const Ioredis = require('ioredis');
const { createClient } = require('redis');
const { Server } = require('socket.io');
const { io: connectUser } = require('socket.io-client');
const protocol = require('./protocol.js');

const MAX_OPEN_ROUNDS = 50;

function fail(error) {
  console.log(String(error));
  process.exit(1);
}

async function startServer(name, connect) {
  const [publisher, subscriber] = await Promise.all([connect(), connect()]);
  for (const client of [publisher, subscriber]) {
    client.on('error', fail).on('reconnecting', () => fail(`${name} was disconnected`));
  }
  const listener = http.createServer();
  const io = new Server(listener, { adapter: createAdapter(publisher, subscriber) });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  await subscriber.ping(); // Its reply follows those of the adapter's subscriptions.

  const user = connectUser(`http://127.0.0.1:${listener.address().port}`);
  const received = {};
  user.on('round', (sender, round) => {
    if (round !== (received[sender] ?? 0) + 1) fail(`the user of ${name} got ${round} after ${received[sender]} from ${sender}`);
    received[sender] = round;
  });
  await once(user, 'connect');
  return { name, io, user, received };
}

// The adapter gives up after 5 s, which a failover on a busy machine can exceed. That is a failure only if time limits apply.
async function fetchUsers(io) {
  try {
    return (await io.fetchSockets()).map((socket) => socket.id).sort();
  } catch (error) {
    if (process.env.HOLDFAST_TIME_LIMITS || !error.message.startsWith('timeout reached')) throw error;
    return fetchUsers(io);
  }
}

async function playRound(servers, round) {
  const users = servers.map(({ user }) => user.id).sort();
  await Promise.all(servers.map(async ({ name, io }) => {
    io.emit('round', name, round);
    assert.deepEqual(await fetchUsers(io), users, `fetchSockets() on ${name} missed a user in round ${round}`);
    while (!servers.every(({ received }) => received[name] >= round)) await sleep(5);
  }));
}

async function count(firstUrl, secondUrl) {
  const servers = [
    await startServer('node-redis', () => createClient({ url: firstUrl, ...protocol.nodeRedis }).connect()),
    await startServer('ioredis', () => new Ioredis(secondUrl, protocol.ioredis)),
  ];
  const printed = [];
  for (let round = 1; ; round++) {
    printed.push(Promise.all([printed.at(-1), playRound(servers, round)]).then(() => console.log(String(round)), fail));
    if (printed.length === MAX_OPEN_ROUNDS) await printed.shift();
    await sleep(20);
  }
}

count(...process.argv.slice(2)).catch(fail);
