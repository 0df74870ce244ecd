// Uses node-redis's json and bf through a plain URL: node json_bloom_client.js <url> <key prefix> <protocol>
//
// It counts with pipelines of ARRAPPEND, NUMINCRBY and BF.ADD, and prints each number on a line. Meanwhile it keeps calling the rest
// of both interfaces. It never reconnects, and exits at the first error or unexpected reply.
'use strict';
const { deepStrictEqual: expect, ok, rejects } = require('assert');
const { setTimeout: sleep } = require('timers/promises');
const { createClient, RESP_TYPES } = require('redis');

const [url, prefix, protocol] = process.argv.slice(2);
const RESP = Number(protocol);
const SHOP = { name: 'Café', open: true, visits: 1, sizes: [1, 2], owner: { name: 'Ann' }, price: 19.875, note: null };
const client = createClient({ url, RESP, socket: { reconnectStrategy: false, connectTimeout: 60000 } });
const { json, bf } = client;

function fail(error) {
  console.log(error);
  process.exit(1);
}

// `root` is '$' for JSONPaths, and empty for legacy paths.
async function checkPaths(key, root) {
  const match = (value) => (root ? [value] : value);
  const [name, visits, sizes, owner] = ['name', 'visits', 'sizes', 'owner'].map((member) => `${root}.${member}`);
  expect(await json.set(key, root || '.', SHOP), 'OK');
  expect(await json.get(key, { path: [name, visits] }), { [name]: match('Café'), [visits]: match(1) });
  expect(await json.mGet([key, `${key}:missing`], sizes), [match([1, 2]), null]);
  expect(await json.type(key, { path: sizes }), match('array'));
  expect(await json.toggle(key, `${root}.open`), root ? [0] : 'false');
  expect(await json.numIncrBy(key, visits, 2), RESP === 3 ? [3] : match(3));
  expect(await json.numMultBy(key, visits, 1.5), RESP === 3 ? [4.5] : match(4.5));
  expect(await json.strAppend(key, 's', { path: name }), match(6));
  expect(await json.strLen(key, { path: name }), match(6));
  expect(await json.arrAppend(key, sizes, 3, 4), match(4));
  expect(await json.arrInsert(key, sizes, 1, 'x'), match(5));
  expect(await json.arrIndex(key, sizes, 2, { range: { start: 1, stop: 4 } }), match(2));
  expect(await json.arrPop(key, { path: sizes }), match(4));
  expect(await json.arrTrim(key, sizes, 1, 2), match(2));
  expect(await json.arrLen(key, { path: sizes }), match(2));
  expect(await json.objKeys(key, { path: owner }), match(['name']));
  expect(await json.objLen(key, { path: owner }), match(1));
  expect(await json.clear(key, { path: owner }), 1);
  expect(await json.del(key, { path: `${root}.note` }), 1);
  expect(await json.get(key), { name: 'Cafés', open: false, visits: 4.5, sizes: ['x', 2], owner: {}, price: 19.875 });
  expect(await json.forget(key), 1);
}

async function checkDocuments(key) {
  expect(await json.get(key), null);
  expect(await json.set(key, '$', SHOP, { condition: 'XX' }), null);
  expect(await json.set(key, '$', SHOP, { condition: 'NX' }), 'OK');
  expect(await json.get(key, { path: '$..name' }), ['Café', 'Ann']);
  expect(await json.get(key, { path: '$.sizes[?(@ > 1)]' }), [2]);
  await rejects(json.get(key, { path: '.missing' }), /does not exist/);
  ok((await json.debugMemory(key)) > 0);
  expect(await client.multi().json.set(key, '$.visits', 7).json.get(key, { path: '$.visits' }).exec(), ['OK', [7]]);
  expect(await json.mSet([{ key, path: '$', value: { a: 1, b: 2 } }, { key: `${key}:other`, path: '$', value: [] }]), 'OK');
  expect(await json.merge(key, '$', { a: null, c: 3 }), 'OK');
  expect(await json.mGet([key, `${key}:other`], '.'), [{ b: 2, c: 3 }, []]);
}

async function checkFilters(key, copy, fixed) {
  expect(await bf.reserve(key, 0.0001, 2, { EXPANSION: 4 }), 'OK');
  expect([await bf.add(key, 'a'), await bf.add(key, 'a')], [true, false]);
  expect(await bf.mAdd(key, ['a', 'b', 'c']), [false, true, true]);
  expect([await bf.exists(key, 'c'), await bf.exists(key, 'd')], [true, false]);
  const info = await bf.info(key);
  expect([info.Capacity, info['Number of filters']], [10, 2]);
  await rejects(bf.insert(fixed, 'a', { NOCREATE: true }), /not found/);
  expect(await bf.insert(fixed, ['a', 'b'], { CAPACITY: 2, ERROR: 0.0001, NONSCALING: true }), [true, true]);
  await rejects(bf.add(fixed, 'c'), /full/);
  const binary = client.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer }).bf;
  for (let part = await binary.scanDump(key, 0); part.iterator; part = await binary.scanDump(key, part.iterator)) {
    expect(await bf.loadChunk(copy, part.iterator, part.chunk), 'OK');
  }
  expect(await bf.mExists(copy, ['a', 'c', 'd']), [true, true, false]);
  expect(await bf.card(copy), 3);
}

async function checkInterfaces() {
  const [document, ...filters] = ['document', 'filter', 'copy', 'fixed'].map((name) => `${prefix}:${name}`);
  for (const root of ['', '$']) await checkPaths(document, root);
  await checkDocuments(document);
  await checkFilters(...filters);
  expect(await client.del([document, ...filters]), 4);
}

async function count() {
  const [counted, seen] = [`${prefix}:counted`, `${prefix}:seen`];
  await json.set(counted, '$', { count: 0, numbers: [] });
  await bf.reserve(seen, 1e-9, 100000); // This filter has no false positive for the numbers up to its capacity.
  for (let number = 1; ; number++) {
    const replies = [json.arrAppend(counted, '.numbers', number), json.numIncrBy(counted, '$.count', 1), bf.add(seen, `${number}`)];
    expect(await Promise.all(replies), [number, [number], true]);
    console.log(`${number}`);
    await sleep(5);
  }
}

async function main() {
  await client.on('error', fail).connect();
  await checkInterfaces();
  count().catch(fail);
  for (;;) {
    await checkInterfaces();
    await sleep(50);
  }
}

main().catch(fail);
