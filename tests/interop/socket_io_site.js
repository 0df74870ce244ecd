// Runs one site's Socket.IO server with the Redis adapter and default options: node socket_io_site.js <name> <url>
//
// The server broadcasts a number ten times a second. Its one user prints each broadcast that it receives as an event of jobs.py, which
// is named after the sender.
'use strict';

const { once } = require('node:events');
const http = require('node:http');
const { createAdapter } = require('@socket.io/redis-adapter');
const { createClient } = require('redis');
const { Server } = require('socket.io');
const { io: connectUser } = require('socket.io-client');
const protocol = require('./protocol.js');

function print(event, id) {
  console.log(JSON.stringify({ event, id }));
}

function report(error) {
  print('error', String(error));
}

async function serve(name, url) {
  const connect = () => createClient({ url, ...protocol.nodeRedis }).on('error', report).connect();
  const listener = http.createServer();
  const io = new Server(listener, { adapter: createAdapter(await connect(), await connect()) });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  connectUser(`http://127.0.0.1:${listener.address().port}`, { transports: ['websocket'] }).on('number', print);
  let number = 0;
  setInterval(() => io.emit('number', name, ++number), 100);
}

process.on('unhandledRejection', report);
serve(...process.argv.slice(2));
