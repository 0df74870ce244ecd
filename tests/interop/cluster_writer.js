// Keeps writing to a cluster through a library with its defaults: node cluster_writer.js ioredis|node-redis <key prefix> <port>...
//
// Prints what cluster_writer.py prints. Ends on SIGTERM.
'use strict';
const protocol = require('./protocol.js');

const LANES = 4;
const [library, prefix, ...ports] = process.argv.slice(2);
const places = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const told = { acknowledged: Array(LANES).fill(0), longest: 0, errors: {} };

async function connect() {
  if (library === 'ioredis') {
    const { Cluster } = require('ioredis');
    return new Cluster(places, { redisOptions: protocol.ioredis }).on('error', () => {});
  }
  const { createCluster } = require('redis');
  return createCluster({ rootNodes: places.map((socket) => ({ socket })), ...protocol.nodeRedis }).on('error', () => {}).connect();
}

async function write(client, lane) {
  for (let number = 0; ; number += 1) {
    const begun = Date.now();
    for (let done = false; !done; await pause(5)) {
      try {
        await client.set(`${prefix}:${lane}:${number}`, String(number));
        done = true;
      } catch (error) {
        const text = String(error.message).replace(/[0-9.:]+/g, '#');
        told.errors[text] = (told.errors[text] || 0) + 1;
      }
    }
    told.acknowledged[lane] = number + 1;
    told.longest = Math.max(told.longest, Date.now() - begun);
  }
}

function tell() {
  process.stdout.write(JSON.stringify(told) + '\n');
  told.longest = 0;
  told.errors = {};
}

process.on('SIGTERM', () => {
  tell();
  process.exit(0);
});
setInterval(tell, 100);
connect().then((client) => told.acknowledged.forEach((_, lane) => write(client, lane)));
