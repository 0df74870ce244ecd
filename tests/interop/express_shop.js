// An Express application with connect-redis sessions and rate-limiter-flexible: node express_shop.js <Redis URL> <HTTP port>
'use strict';
const express = require('express');
const session = require('express-session');
const { RedisStore } = require('connect-redis');
const { RateLimiterRedis } = require('rate-limiter-flexible');
const { createClient } = require('redis');

const [url, port] = process.argv.slice(2);
const client = createClient({ url }).on('error', () => {});
const limiter = new RateLimiterRedis({ storeClient: client, useRedisPackage: true, points: 10, duration: 3600 });
const app = express();

app.use(session({ store: new RedisStore({ client }), secret: 'shop', resave: false, saveUninitialized: false }));
app.get('/login/:user', (request, response) => response.json((request.session.user = request.params.user)));
app.get('/logout', (request, response, next) => request.session.destroy((error) => (error ? next(error) : response.json(null))));
app.get('/user', (request, response) => response.json(request.session.user ?? null));
app.get('/hit/fixed-window', (request, response, next) =>
  limiter.consume('visitor').then(() => response.json(true), (refused) => (refused instanceof Error ? next(refused) : response.json(false))));

client.connect().then(() => app.listen(Number(port), '127.0.0.1'));
