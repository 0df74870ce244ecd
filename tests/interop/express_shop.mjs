// An Express application with connect-redis sessions and rate-limiter-flexible: node express_shop.mjs <Redis URL> <HTTP port>
// It is an ES module because connect-redis cannot be loaded with require().
import express from 'express';
import session from 'express-session';
import { RedisStore } from 'connect-redis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import protocol from './protocol.js';

const [url, port] = process.argv.slice(2);
const client = createClient({ url, ...protocol.nodeRedis }).on('error', () => {});
const limiter = new RateLimiterRedis({ storeClient: client, useRedisPackage: true, points: 10, duration: 3600 });
const app = express();

app.use(session({ store: new RedisStore({ client }), secret: 'shop', resave: false, saveUninitialized: false }));
app.get('/login/:user', (request, response) => response.json((request.session.user = request.params.user)));
app.get('/logout', (request, response, next) => request.session.destroy((error) => (error ? next(error) : response.json(null))));
app.get('/user', (request, response) => response.json(request.session.user ?? null));
app.get('/hit/fixed-window', (request, response, next) =>
  limiter.consume('visitor').then(() => response.json(true), (refused) => (refused instanceof Error ? next(refused) : response.json(false))));

client.connect().then(() => app.listen(Number(port), '127.0.0.1'));
