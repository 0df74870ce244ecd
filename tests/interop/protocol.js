// Each library's options for the protocol. They are empty unless HOLDFAST_RESP2 is set, so the library uses its default, which is RESP3.
'use strict';

module.exports = process.env.HOLDFAST_RESP2 ? { ioredis: { protocol: 2 }, nodeRedis: { RESP: 2 } } : { ioredis: {}, nodeRedis: {} };
